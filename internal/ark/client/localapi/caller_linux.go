package localapi

import (
	"cmp"
	"net"
	"unsafe"

	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/metadata/namespace"
)

// caller has the credentials with which a process connected.
type caller struct {
	access.Caller
	pid uint32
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

// describe returns attributes as callers see them.
func describe(a *namespace.Attr) *attributes {
	out := &attributes{Ino: uint64(a.ID), Mode: a.Kind.TypeBits() | a.Mode&namespace.ModeBits, Nlink: a.Nlink, Size: a.Length, MtimeNs: a.Modified*1e6 + int64(a.ModifiedNs)}
	out.UID, out.GID, out.Xattrs = a.UID, a.GID, a.Xattrs
	switch a.Kind {
	case namespace.Link:
		out.Size = int64(len(a.Target))
	case namespace.Dir:
		out.Nlink = 2 + a.Subdirs
	}
	return out
}
