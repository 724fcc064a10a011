package sock

import (
	"errors"
	"net"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxCall bounds the bytes of one call: copying that much takes some tens of microseconds.
const maxCall = 256 << 10

// Read makes one read of a socket in non-blocking mode, of at most some 100 KB. No bytes and no error mean the end; syscall.EAGAIN, that nothing is
// there yet.
func Read(fd uintptr, b []byte) (int, error) { return call(syscall.SYS_READ, fd, b) }

// Write makes one write to a socket in non-blocking mode, which may take less than all. syscall.EAGAIN says that it takes nothing now.
func Write(fd uintptr, b []byte) (int, error) { return call(syscall.SYS_WRITE, fd, b) }

func call(trap, fd uintptr, b []byte) (int, error) {
	for {
		n, _, errno := syscall.RawSyscall(trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(min(len(b), maxCall)))
		switch errno {
		case 0:
			return int(n), nil
		case syscall.EINTR:
		default:
			return 0, errno
		}
	}
}

// HasHungUp says whether the other end of a TCP connection has closed it, whatever is still to be read.
func HasHungUp(fd uintptr) bool {
	const established = 1 // TCP_ESTABLISHED of linux/tcp_states.h
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	return err == nil && info.State != established
}

// GiveUpAfter ends a connection when the other side has taken nothing of what was sent for d: it is out of reach, or it is
// alive and does not read.
func GiveUpAfter(c syscall.Conn, d time.Duration) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	failed := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
	})
	return errors.Join(failed, err)
}

// Traffic returns two counters: sent grows by a little more than the bytes that the peer acknowledges, and received
// changes when data arrive, in order or not. ok is false if the system does not report them for c.
func Traffic(c net.Conn) (sent, received uint64, ok bool) {
	tcp, isTCP := c.(*net.TCPConn)
	if !isTCP {
		return 0, 0, false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return 0, 0, false
	}
	_ = raw.Control(func(fd uintptr) { // ok stays false if c is closed
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			sent, received, ok = info.Bytes_acked+uint64(info.Delivered), uint64(info.Data_segs_in), info.Segs_out > 0
		}
	})
	return sent, received, ok
}

// processorNs is the processor time that this process has used.
func processorNs() int64 {
	const processClock = 2 // CLOCK_PROCESS_CPUTIME_ID
	var t syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, processClock, uintptr(unsafe.Pointer(&t)), 0)
	return t.Nano()
}

// yield lets another process have this thread's processor, if one waits for it.
func yield() { syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) }
