//go:build unix && !(darwin || dragonfly || freebsd || netbsd || openbsd)

package vfs

import "os"

// bootID differs for each boot of each machine.
func bootID() ([]byte, error) { return os.ReadFile("/proc/sys/kernel/random/boot_id") }
