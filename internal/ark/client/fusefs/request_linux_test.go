package fusefs

import (
	"context"
	"os"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

// Hundreds of calls may wait out an outage, and each poll reads two files.
func TestWaitingCallerIsPolledOnlyIfNeeded(t *testing.T) {
	const opLookup, polls = 1, 100
	for _, tc := range []struct {
		opcode           uint32
		signaled, polled bool
	}{{opLookup, false, false}, {opLookup, true, true}, {opRead, false, true}, {opWrite, false, true}} {
		virtualtime.Test(t, func(t *testing.T) {
			allocations := testing.AllocsPerRun(1, func() {
				ctx, cancel := context.WithTimeout(t.Context(), polls*watchEvery)
				defer cancel()
				signaled := make(chan struct{})
				if tc.signaled {
					time.AfterFunc(watchEvery, func() { close(signaled) })
				}
				if new(mount).watch(ctx, signaled, uint32(os.Getpid()), tc.opcode); ctx.Err() == nil {
					t.Errorf("%+v: a caller without a pending signal was interrupted", tc)
				}
			})
			if polled := allocations > 5*polls; polled != tc.polled {
				t.Errorf("%+v: %v allocations", tc, allocations)
			}
		})
	}
}
