package transfer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"gopherwood/ark"
)

var (
	errLostACL = errors.New("the POSIX ACL is not copied, because Ark has none; " +
		"the mode of the copy gives nobody more than it did")
	errNotUserXattr = errors.New(`only those that begin with "user." are`)
)

// systemXattrs begin the names of labels and layouts that a system gives to all its files. A copy gets its own.
var systemXattrs = []string{
	"security.selinux", "security.SMACK64", "security.ima", "security.evm", "system.nfs4_", "com.apple.", "btrfs.",
	"bcachefs", "ceph.", "lustre.", "trusted.lov", "trusted.lma", "trusted.lmv", "trusted.link", "trusted.som",
	"trusted.overlay.", "trusted.gfid", "trusted.glusterfs.", "user.ark.",
}

func isSystemXattr(name string) bool {
	return slices.ContainsFunc(systemXattrs, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func isUserXattr(name string) bool { return strings.HasPrefix(name, "user.") }

// xattrStore is the extended attributes of one file.
type xattrStore interface {
	list() ([]string, error)
	get(name string) ([]byte, error)
	set(name string, value []byte) error
	remove(name string) error
}

// copyXattrs copies the user's extended attributes, and records a failure for each attribute that is lost. If exact, it
// removes the user's attributes that only the copy has. to is nil in a dry run.
func (r *report) copyXattrs(ctx context.Context, e *entry, from, to xattrStore, exact bool) (err error) {
	var names, old []string
	if e.hasXattrs {
		names, err = from.list()
	}
	if exact && err == nil {
		old, err = to.list()
	}
	for _, name := range old {
		if err == nil && isUserXattr(name) && !isSystemXattr(name) && !slices.Contains(names, name) {
			err = to.remove(name)
		}
	}
	if err != nil {
		return err
	}
	for _, name := range slices.DeleteFunc(names, isSystemXattr) {
		var value []byte
		if !isUserXattr(name) {
			err = errNotUserXattr
		} else if value, err = from.get(name); err == nil && to != nil {
			err = to.set(name, value)
		}
		switch {
		case timedOut(err) || ctx.Err() != nil:
			return err
		case name == aclName:
			r.fail(ctx, e.from, errLostACL)
		case err != nil:
			r.fail(ctx, e.from, fmt.Errorf("the extended attribute %q is not copied: %w", name, err))
		}
	}
	return nil
}

// arkXattrs is the xattrStore of a file in Ark.
type arkXattrs struct {
	ctx    context.Context
	client *ark.Client
	path   string
}

func (a arkXattrs) list() ([]string, error)         { return a.client.Listxattr(a.ctx, a.path) }
func (a arkXattrs) get(name string) ([]byte, error) { return a.client.Getxattr(a.ctx, a.path, name) }
func (a arkXattrs) remove(name string) error        { return a.client.Removexattr(a.ctx, a.path, name) }

func (a arkXattrs) set(name string, value []byte) error {
	return a.client.Setxattr(a.ctx, a.path, name, value, ark.XattrAny)
}

// xattrFile is a local file: an open one, or else a path.
type xattrFile struct {
	open   *os.File
	path   string
	follow bool // a symbolic link at the end of path, when reading
}

// describe adds the file's extended attributes to its metadata, and narrows the mode to what its ACL allows.
func (f xattrFile) describe(m metadata, err error) (metadata, error) {
	if err != nil || m.mode.Type() == fs.ModeSymlink {
		return m, err
	}
	names, err := f.list()
	if err != nil {
		return m, fmt.Errorf("list the extended attributes: %w", err)
	}
	names = slices.DeleteFunc(names, isSystemXattr)
	if m.hasXattrs = len(names) > 0; !slices.Contains(names, aclName) {
		return m, nil
	}
	acl, err := f.get(aclName)
	m.mode = withoutACL(m.mode, acl)
	return m, err
}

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
