package fusefs

import (
	"context"
	"strings"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/wire"
)

// xattrs serves the requests about extended attributes.
type xattrs struct{ m *mount }

// capability would give privileges, and have to be removed by every write.
const capability = "security.capability"

// stored reports whether Ark keeps attributes of a name. POSIX ACLs would be kept and not enforced.
func stored(name string) bool {
	space, _, _ := strings.Cut(name, ".")
	return space == "user" || space == "trusted" || space == "security" && name != capability
}

// ask asks about the attributes of an inode; nil if it has none, which is common and needs no query.
func (x xattrs) ask(ctx context.Context, q *wire.Query) (*wire.Answer, error) {
	if a, _, err := x.m.stat(ctx, q.Inode); err != nil || a.Xattrs == 0 {
		return nil, err
	}
	return x.m.client.Ask(ctx, q)
}

// deliver copies a value to the kernel's buffer, or says how large that has to be.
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
	}
	status = x.m.serve(cancel, in, func(ctx context.Context) error {
		a, err := x.ask(ctx, &wire.Query{Inode: node(in), Xattr: name})
		switch {
		case err != nil:
			return err
		case a == nil:
			return client.ErrNoAttribute
		}
		return deliver(a.Value, dest, &size)
	})
	return size, status
}

func (x xattrs) ListXAttr(cancel <-chan struct{}, in *fuse.InHeader, dest []byte) (size uint32, status fuse.Status) {
	status = x.m.serve(cancel, in, func(ctx context.Context) error {
		a, err := x.ask(ctx, &wire.Query{Inode: node(in), Xattrs: true})
		if a == nil || err != nil {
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
	cmd := &wire.Command{Do: wire.SetXattr, Inode: node(&in.InHeader), Name: name, Value: string(value)}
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
	return x.m.do(cancel, in, &wire.Command{Do: wire.RemoveXattr, Inode: node(in), Name: name})
}
