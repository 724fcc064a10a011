//go:build unix

package sock

import (
	"time"

	"golang.org/x/sys/unix"
)

// Flow is what the kernel knows about a TCP connection's progress. It is zero where the system does not report that.
type Flow struct {
	Sent, Received uint64        // as those of Traffic
	WindowOpen     bool          // the peer has room for more, so any delay is the network's
	RoundTrip      time.Duration // the shortest that was measured
}

// IsWritable reports whether a socket has room for more output, or has failed, which the next write reports.
func IsWritable(fd uintptr) bool {
	fds := [1]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
	for {
		if n, err := unix.Poll(fds[:], 0); err != unix.EINTR {
			return n != 0
		}
	}
}

// LimitReceived stops a socket's receive buffer from growing beyond about n bytes, if the system allows that.
func LimitReceived(fd uintptr, n int) {
	_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, n)
}
