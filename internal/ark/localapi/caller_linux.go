package localapi

import (
	"cmp"
	"net"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/unixmode"
)

// caller has the credentials with which a process connected.
type caller struct {
	unixmode.User
	pid   uint32
	owner *unixmode.Owner // see Config
}

func callerOf(socket *net.UnixConn) (c caller, err error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return c, err
	}
	failed := raw.Control(func(fd uintptr) {
		var cred *unix.Ucred
		if cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			c.UID, c.GID, c.pid = cred.Uid, cred.Gid, uint32(cred.Pid)
			c.Groups, err = peerGroups(fd)
		}
	})
	return c, cmp.Or(failed, err)
}

func peerGroups(fd uintptr) ([]uint32, error) {
	const gidBytes = 4
	for size := uint32(gidBytes); ; { // the kernel sets the size that it needs
		groups := make([]uint32, size/gidBytes)
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_PEERGROUPS, uintptr(unsafe.Pointer(&groups[0])), uintptr(unsafe.Pointer(&size)), 0)
		if errno == 0 {
			return groups[:size/gidBytes], nil
		} else if errno != unix.ERANGE {
			return nil, errno
		}
	}
}

// owns is also true for root.
func (c *caller) owns(a *namespace.Attr) bool {
	uid, _ := c.owner.Of(a.UID, a.GID)
	return c.UID == 0 || c.UID == uid
}

func (c *caller) checkMode(mode, uid, gid, need uint32) error {
	if uid, gid = c.owner.Of(uid, gid); !c.May(need, mode, uid, gid) {
		return syscall.EACCES
	}
	return nil
}

func (c *caller) check(a *namespace.Attr, need uint32) error {
	return c.checkMode(a.Mode, a.UID, a.GID, need)
}

// checkLookup returns the error of a lookup with guards, or EACCES if the caller may not know it or lacks a permission for
// the result.
func (c *caller) checkLookup(l *client.Lookup, need uint32) error {
	if l.Result == nil {
		return l.Err
	}
	for _, g := range l.Result.Guards {
		if err := c.checkMode(g.Mode, g.UID, g.GID, unixmode.Search); err != nil {
			return err
		}
	}
	if l.Err != nil {
		return l.Err
	}
	return c.check(&l.Result.Attr, need)
}

// describe returns attributes as callers see them.
func (c *caller) describe(a *namespace.Attr) *attributes {
	out := &attributes{Ino: uint64(a.ID), Mode: a.Kind.TypeBits() | a.Mode&namespace.ModeBits, Nlink: a.Nlink, Size: a.Length, MtimeNs: a.Modified*1e6 + int64(a.ModifiedNs)}
	switch out.UID, out.GID = c.owner.Of(a.UID, a.GID); a.Kind {
	case namespace.Link:
		out.Size = int64(len(a.Target))
	case namespace.Dir:
		out.Nlink = 2 + a.Subdirs
	}
	return out
}
