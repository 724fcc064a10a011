//go:build !linux

package sock

import (
	"net"
	"syscall"
	"time"
)

// HasHungUp is not known here.
func HasHungUp(uintptr) bool { return false }

// GiveUpAfter does nothing here.
func GiveUpAfter(syscall.Conn, time.Duration) error { return nil }

// Traffic is not known here.
func Traffic(net.Conn) (sent, received uint64, ok bool) { return 0, 0, false }

// Nothing is known here of how long a process keeps a processor, so none is given away.
func processorNs() int64 { return 0 }
func yield()             {}
