package fusefs

import (
	"context"
	"strings"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// xattrs serves the requests about extended attributes.
type xattrs struct{ m *mount }

// capability is not stored: it would grant privileges, and every write would have to remove it.
const capability = "security.capability"

// stored reports whether Ark keeps attributes of a name. POSIX ACLs would be kept and not enforced.
func stored(name string) bool {
	space, _, _ := strings.Cut(name, ".")
	return space == "user" || space == "trusted" || space == "security" && name != capability
}

// deliver copies a value to the kernel's buffer, or reports the required size.
func deliver(value string, dest []byte, size *uint32) error {
	if *size = uint32(len(value)); copy(dest, value) < len(value) {
		return syscall.ERANGE
	}
	return nil
}

func (x xattrs) GetXAttr(cancel <-chan struct{}, in *fuse.InHeader, name string, dest []byte) (size uint32, status fuse.Status) {
	switch {
	case name == capability:
		return 0, fuse.ENOATTR
	case !stored(name):
		return 0, fuse.ENOTSUP
	case node(in) == namespace.Root && !x.m.isConnected() && strings.HasPrefix(name, "security."):
		return 0, fuse.ENOATTR
	}
	status = x.m.serve(cancel, in, func(ctx context.Context) error {
		if strings.HasPrefix(name, "security.") { // ls -l asks for each file's label
			if a, _, err := x.m.stat(ctx, node(in)); err == nil && a.Xattrs == 0 {
				return client.ErrNoAttribute
			}
		}
		a, err := x.m.client.Ask(ctx, &wire.Query{Inode: node(in), Xattr: name})
		if err != nil {
			return err
		}
		return deliver(a.Value, dest, &size)
	})
	return size, status
}

func (x xattrs) ListXAttr(cancel <-chan struct{}, in *fuse.InHeader, dest []byte) (size uint32, status fuse.Status) {
	status = x.m.serve(cancel, in, func(ctx context.Context) error {
		a, err := x.m.client.Ask(ctx, &wire.Query{Inode: node(in), Xattrs: true})
		if err != nil {
			return err
		}
		var list strings.Builder
		for _, name := range a.Names {
			if stored(name) && (in.Uid == 0 || !strings.HasPrefix(name, "trusted.")) {
				list.WriteString(name + "\x00")
			}
		}
		return deliver(list.String(), dest, &size)
	})
	return size, status
}

func (x xattrs) SetXAttr(cancel <-chan struct{}, in *fuse.SetXAttrIn, name string, value []byte) fuse.Status {
	if !stored(name) {
		return fuse.ENOTSUP
	}
	cmd := &wire.Command{Op: wire.OpSetXattr, Inode: node(&in.InHeader), Name: name, Value: string(value)}
	if in.Flags&unix.XATTR_CREATE != 0 {
		cmd.Flags |= wire.NoReplace
	}
	if in.Flags&unix.XATTR_REPLACE != 0 {
		cmd.Flags |= wire.MustExist
	}
	return x.m.do(cancel, &in.InHeader, cmd)
}

func (x xattrs) RemoveXAttr(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	if !stored(name) && name != capability {
		return fuse.ENOTSUP
	}
	return x.m.do(cancel, in, &wire.Command{Op: wire.OpRemoveXattr, Inode: node(in), Name: name})
}
