//go:build !linux

package governor

import "context"

// park returns at once: this system is not asked for a timer of CPU time.
func park(context.Context) {}
