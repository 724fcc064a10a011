//go:build unix

package sock

import "syscall"

// HasUnread reports whether a non-blocking socket has received bytes that have not been read.
func HasUnread(fd uintptr) bool {
	var b [1]byte
	n, _, _ := syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK)
	return n > 0
}
