//go:build !linux

package watchdog

import (
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	sharedClock   = unix.CLOCK_MONOTONIC
	ownExecutable = ""
)

func adoptOrphans(bool) bool { return false }

func nameProcess() {}

func dieWithParent(*syscall.SysProcAttr) {}

func processTable() (table []process, ok bool) { return nil, false }
