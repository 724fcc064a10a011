package wire

import (
	"slices"
	"strings"

	"gopherwood/zk"
)

// GetACLResponse answers getACL.
type GetACLResponse struct {
	ACL  []zk.ACL
	Stat zk.Stat
}

// Append appends the record to b.
func (r *GetACLResponse) Append(b []byte) []byte {
	b = AppendACLs(b, r.ACL)
	return AppendStat(b, &r.Stat)
}

// Decode reads the record; the slice's space is used again.
func (r *GetACLResponse) Decode(d *Decoder) {
	r.ACL = d.ACLs(r.ACL)
	d.Stat(&r.Stat)
}

// SetACLRequest asks for setACL. Version is compared with the node's Aversion; -1 matches any.
type SetACLRequest struct {
	Path    string
	ACL     []zk.ACL
	Version int32
}

// Append appends the record to b.
func (r *SetACLRequest) Append(b []byte) []byte {
	b = AppendString(b, r.Path)
	b = AppendACLs(b, r.ACL)
	return AppendInt32(b, r.Version)
}

// Decode reads the record; ACL's space is used again.
func (r *SetACLRequest) Decode(d *Decoder) {
	r.Path = d.String()
	r.ACL = d.ACLs(r.ACL)
	r.Version = d.Int32()
}

// PermLetters are the letters of the permissions, in the order in which ZooKeeper prints them.
const PermLetters = "cdrwa"

// PermOf returns the permission that a letter stands for, or 0.
func PermOf(letter byte) zk.Perms {
	if i := strings.IndexByte(PermLetters, letter); i >= 0 {
		return [...]zk.Perms{zk.PermCreate, zk.PermDelete, zk.PermRead, zk.PermWrite, zk.PermAdmin}[i]
	}
	return 0
}

// PermText formats permissions as letters, such as cdrwa.
func PermText(p zk.Perms) string {
	return string(slices.DeleteFunc([]byte(PermLetters), func(letter byte) bool { return p&PermOf(letter) == 0 }))
}
