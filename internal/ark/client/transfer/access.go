package transfer

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"slices"
)

// The extended attribute in which Linux shows a POSIX ACL: a header, and entries of tag, permissions and ID.
const (
	aclName        = "system.posix_acl_access"
	aclHeaderBytes = 4
	aclEntryBytes  = 8

	aclNamedUser   = 0x02
	aclOwningGroup = 0x04
	aclNamedGroup  = 0x08
)

// withoutACL returns the widest mode that gives nobody more than a file's ACL does. The group bits of its present mode
// are the ACL's mask. In the copy, a named user falls under the group or the others, and a named group under the
// others.
func withoutACL(mode fs.FileMode, acl []byte) fs.FileMode {
	mask := mode >> 3 & 7
	group, others := mask, mode&7
	for entry := range slices.Chunk(acl[min(aclHeaderBytes, len(acl)):], aclEntryBytes) {
		if len(entry) < aclEntryBytes {
			break
		}
		switch allowed := fs.FileMode(binary.LittleEndian.Uint16(entry[2:])) & mask; binary.LittleEndian.Uint16(entry) {
		case aclOwningGroup:
			group &= allowed
		case aclNamedUser:
			group, others = group&allowed, others&allowed
		case aclNamedGroup:
			others &= allowed
		}
	}
	return mode&^0o077 | group<<3 | others
}

// inOtherGroup returns the mode of a copy that can't keep its group. Users may move between the group and the others in
// either direction, so each gets what both had.
func inOtherGroup(mode fs.FileMode) fs.FileMode {
	both := mode >> 3 & mode & 7
	return mode&^0o077 | both<<3 | both
}

// loseGroup is inOtherGroup with a warning. Only the first file gets one, as most of a tree is usually alike.
func (r *report) loseGroup(mode fs.FileMode, gid uint32, l location) fs.FileMode {
	narrowed := inOtherGroup(mode)
	if narrowed != mode && !r.lostGroup.Swap(true) {
		r.warn(fmt.Errorf("%s: has mode %04o instead of %04o, because the group cannot be set to %d; "+
			"further files like it are not listed", l.path(), narrowed.Perm(), mode.Perm(), gid))
	}
	return narrowed
}
