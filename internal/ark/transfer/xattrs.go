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

// copyXattrs calls copyOne for the user's extended attributes of a file, and warns of each that is lost.
func (r *report) copyXattrs(ctx context.Context, e *entry, names []string, copyOne func(name string) error) error {
	for _, name := range names {
		err := errNotUserXattr
		switch {
		case name == "security.selinux": // every file has a label, which the destination assigns
			continue
		case name == aclName:
			r.warn(withPath(e.from, errLostACL))
			continue
		case isUserXattr(name):
			err = copyOne(name)
		}
		if timedOut(err) || ctx.Err() != nil {
			return err
		} else if err != nil {
			r.warn(fmt.Errorf("%s: the extended attribute %q is not copied: %w", e.from, name, err))
		}
	}
	return nil
}

func isUserXattr(name string) bool { return strings.HasPrefix(name, "user.") }

// putXattrs copies extended attributes to a file in Ark that has all its other attributes. file is the source.
func (d *arkDestination) putXattrs(ctx context.Context, e *entry, file xattrFile, m metadata) (err error) {
	chmod := func(mode fs.FileMode) error {
		return d.client.LsetAttributes(ctx, e.to.path(), ark.Attributes{Mode: &mode})
	}
	if len(m.xattrNames) > 0 && m.mode&0o200 == 0 && d.user.UID != 0 && !d.dataOnly { // they need write permission
		mode := *d.attributes(m, e.to).Mode
		if err := chmod(mode | 0o200); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, chmod(mode)) }()
	}
	return d.report.copyXattrs(ctx, e, m.xattrNames, func(name string) error {
		value, err := file.get(name)
		if err != nil {
			return err
		}
		return d.client.Setxattr(ctx, e.to.path(), name, value, ark.XattrAny)
	})
}

// getXattrs copies extended attributes from Ark. It also removes the ACL that a local file may have inherited, whose
// entries its new group bits would enable.
func (d *localDestination) getXattrs(ctx context.Context, e *entry, file xattrFile, m metadata) error {
	if m.mode.Type() == fs.ModeSymlink {
		return nil
	}
	if err := file.removeACL(); err != nil || !m.hasXattrs {
		return err
	}
	names, err := d.client.Listxattr(ctx, e.from)
	if err != nil {
		return err
	}
	return d.report.copyXattrs(ctx, e, names, func(name string) error {
		value, err := d.client.Getxattr(ctx, e.from, name)
		if err != nil {
			return err
		}
		return file.set(name, value)
	})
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
	if m.xattrNames, err = f.list(); err != nil {
		return m, fmt.Errorf("list the extended attributes: %w", err)
	}
	m.hasXattrs = slices.ContainsFunc(m.xattrNames, isUserXattr)
	if !slices.Contains(m.xattrNames, aclName) {
		return m, nil
	}
	acl, err := f.get(aclName)
	m.mode = withoutACL(m.mode, acl)
	return m, err
}
