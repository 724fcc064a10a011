// Package shutdown has the time limits for stopping a server, which the coordination server and Ark share.
package shutdown

import (
	"fmt"
	"time"

	"gopherwood/internal/platform/concurrent"
)

const (
	// HandoverTimeout bounds how long a leader that is told to stop waits for another to lead. If all are told to stop
	// at once there is none.
	HandoverTimeout = 2 * time.Second
	// DrainTimeout bounds how long a server that is told to stop waits until what is under way is answered.
	DrainTimeout = 10 * time.Second
)

// CloseTimeout is how long a server that can't go on may take to close: a write that hangs in the kernel would keep it
// for ever.
const CloseTimeout = 3 * time.Second

// CloseWithin runs f and does not wait for it any longer than d; the process ends then anyway.
func CloseWithin(d time.Duration, f func() error) error {
	return concurrent.CallWithin(d, fmt.Errorf("shutdown timed out after %v", d), f)
}
