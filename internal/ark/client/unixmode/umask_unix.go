//go:build unix

package unixmode

import "syscall"

// initialUmask is read before the program's own goroutines can create files.
var initialUmask = func() uint32 {
	mask := syscall.Umask(0o077)
	syscall.Umask(mask)
	return uint32(mask)
}()
