package sock

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// listener accepts TCP connections without announcing a system call. Package net announces two for each, and another
// when the connection is closed.
type listener struct {
	descriptor
	addr   net.Addr
	closer *closer
}

// WrapListener replaces l, which it closes, by a listener on the same socket that accepts, reads, writes and closes as
// this package does. Its connections have TCP_NODELAY and no keep-alive. They implement syscall.Conn and CloseWrite; at
// most one goroutine may read, and one write, at a time. What is no TCP listener is returned as it is.
func WrapListener(l net.Listener) (net.Listener, error) {
	tcp, ok := l.(*net.TCPListener)
	if !ok {
		return l, nil
	}
	defer l.Close()
	f, err := tcp.File() // the poller can be asked to wait for a file, but not for a listener
	if err != nil {
		return nil, err
	}
	w := &listener{addr: l.Addr()}
	if err = w.open(f); err == nil {
		err = w.control("setsockopt", func(fd uintptr) error { // connections inherit it
			return unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
		})
	}
	if err == nil {
		w.closer, err = newCloser()
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return w, nil
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	var (
		peer     unix.RawSockaddrAny
		fd       uintptr
		errno    syscall.Errno
		accepted bool
	)
	err := l.Read(func(listening uintptr) bool {
		for {
			size := uint32(unix.SizeofSockaddrAny)
			fd, _, errno = syscall.RawSyscall6(unix.SYS_ACCEPT4, listening, uintptr(unsafe.Pointer(&peer)),
				uintptr(unsafe.Pointer(&size)), unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0)
			if errno != syscall.EINTR && errno != syscall.ECONNABORTED {
				accepted = errno == 0
				return errno != syscall.EAGAIN
			}
		}
	})
	if err != nil && accepted { // the listener was closed meanwhile
		_ = unix.Close(int(fd))
	}
	if err == nil && errno != 0 {
		l.closer.flush() // it may be for lack of descriptors
		err = os.NewSyscallError("accept4", errno)
	}
	if err != nil {
		return nil, &net.OpError{Op: "accept", Net: l.addr.Network(), Addr: l.addr, Err: err}
	}
	return newAccepted(fd, tcpAddr(&peer), l)
}

// Close implements net.Listener. Accepted connections stay open.
func (l *listener) Close() error {
	if l.closed.Swap(true) {
		return net.ErrClosed
	}
	return errors.Join(l.file.Close(), l.closer.stop())
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return l.addr }

// tcpAddr decodes an IPv4 or IPv6 socket address. A zone is its interface's number.
func tcpAddr(raw *unix.RawSockaddrAny) *net.TCPAddr {
	v4, v6 := (*unix.RawSockaddrInet4)(unsafe.Pointer(raw)), (*unix.RawSockaddrInet6)(unsafe.Pointer(raw))
	ip := netip.AddrFrom4(v4.Addr)
	if raw.Addr.Family == unix.AF_INET6 {
		if ip = netip.AddrFrom16(v6.Addr); v6.Scope_id != 0 {
			ip = ip.WithZone(strconv.FormatUint(uint64(v6.Scope_id), 10))
		}
	}
	port := (*[2]byte)(unsafe.Pointer(&v4.Port)) // big-endian, and at the same place in both
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, uint16(port[0])<<8|uint16(port[1])))
}
