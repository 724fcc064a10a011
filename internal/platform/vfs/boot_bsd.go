//go:build darwin || dragonfly || freebsd || netbsd || openbsd

package vfs

import "golang.org/x/sys/unix"

// bootID differs for each boot of each machine.
func bootID() ([]byte, error) { return unix.SysctlRaw("kern.boottime") }
