package localapi

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/client/access"
)

// users has the connections. It bounds what those of each user hold, so that one user can't starve the others.
type users struct {
	mu      sync.Mutex
	conns   map[string]*conn // by the key of their handles
	byID    map[uint32]*user
	stopped bool
}

type user struct {
	id          uint32
	connections int // guarded by users.mu

	bufferBytes, handles, requests *semaphore.Weighted
}

// join registers a connection, and gives it its user's quotas. The caller must call leave.
func (s *users) join(c *conn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := c.caller.UID
	u := s.byID[id]
	switch {
	case s.stopped:
		return refuse(syscall.ESHUTDOWN, "the mount or agent is stopping")
	case u != nil && u.connections == userConnections:
		return refuse(syscall.EMFILE, "user %d has %d connections to the local API, which is the limit: "+
			"use fewer processes and threads", id, userConnections)
	case len(s.conns) == maxConnections:
		return refuse(syscall.ENFILE, "the local API has %d connections, which is the limit: "+
			"start another agent", maxConnections)
	case u == nil:
		u = &user{id, 0, semaphore.NewWeighted(userBufferBytes), semaphore.NewWeighted(userHandles), semaphore.NewWeighted(userRequests)}
	}
	if s.byID == nil {
		s.byID, s.conns = make(map[uint32]*user), make(map[string]*conn)
	}
	c.user, c.buffer.quota, c.handles, c.idle = u, u.bufferBytes, newHandles(u.handles), make(chan struct{})
	s.byID[id], s.conns[c.handles.key] = u, c
	u.connections++
	return nil
}

func (s *users) leave(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c.handles.key)
	if c.user.connections--; c.user.connections == 0 {
		delete(s.byID, c.user.id)
	}
}

// find returns the connection that has a key, or nil.
func (s *users) find(key string) *conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conns[key]
}

// stop refuses further connections, and returns the present ones.
func (s *users) stop() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
	return slices.Collect(maps.Values(s.conns))
}

func (s *users) isStopped() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stopped
}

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
