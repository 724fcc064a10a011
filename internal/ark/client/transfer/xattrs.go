package transfer

import (
	"context"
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
