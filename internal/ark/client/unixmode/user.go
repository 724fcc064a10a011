package unixmode

import "slices"

// The permission bits of one class of users.
const (
	Read   = 4
	Write  = 2
	Search = 1
)

// User has the credentials that decide which class of a mode applies.
type User struct {
	UID, GID uint32
	Groups   []uint32 // supplementary
}

// InGroup reports whether gid is the user's primary group or a supplementary one.
func (u *User) InGroup(gid uint32) bool { return gid == u.GID || slices.Contains(u.Groups, gid) }

// May reports whether a file with the given mode, owner and group grants the user all permissions in need.
func (u *User) May(need, mode, uid, gid uint32) bool {
	switch {
	case u.UID == 0:
		return true
	case u.UID == uid:
		mode >>= 6
	case u.InGroup(gid):
		mode >>= 3
	}
	return mode&need == need
}
