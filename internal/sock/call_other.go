//go:build unix && !linux

package sock

import (
	"net"
	"syscall"
	"time"
)

// Read makes one read of a socket in non-blocking mode. No bytes and no error mean the end; syscall.EAGAIN, that nothing is there yet.
func Read(fd uintptr, b []byte) (int, error) { return call(syscall.Read, fd, b) }

// Write makes one write to a socket in non-blocking mode, which may take less than all. syscall.EAGAIN says that it takes nothing now.
func Write(fd uintptr, b []byte) (int, error) { return call(syscall.Write, fd, b) }

func call(f func(int, []byte) (int, error), fd uintptr, b []byte) (int, error) {
	for {
		n, err := f(int(fd), b)
		if err == syscall.EINTR {
			continue
		}
		return max(n, 0), err
	}
}

// HasHungUp is not known here.
func HasHungUp(uintptr) bool { return false }

// GiveUpAfter does nothing here.
func GiveUpAfter(*net.TCPConn, time.Duration) error { return nil }

// Traffic is not known here.
func Traffic(net.Conn) (sent, received uint64, ok bool) { return 0, 0, false }

// Nothing is known here of how long a process keeps a processor, so none is given away.
func processorNs() int64 { return 0 }
func yield()             {}
