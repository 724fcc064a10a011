package client

import (
	"testing"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/test/virtualtime"
)

func TestWindow(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const size = 1 << 20
		var w window
		acquire := func(wait time.Duration) *permit {
			ctx := wire.WithIdleTimeout(t.Context(), wait)
			defer ctx.Cancel()
			p, _ := w.acquire(ctx, size)
			return p
		}
		// round fills the window and completes all transfers after a time.
		round := func(took time.Duration) int {
			var all []*permit
			for p := acquire(1); p != nil; p = acquire(1) {
				all = append(all, p)
			}
			time.Sleep(took)
			for _, p := range all {
				w.release(p, size)
			}
			return len(all)
		}
		if first, fast, slow := round(time.Millisecond), round(time.Minute), round(time.Minute); first != 1 || fast < 8 || slow != 1 {
			t.Errorf("transfers in flight: %d at first, %d on a fast link, %d on a slow one", first, fast, slow)
		}
		acquire(1)
		if acquire(windowTime+1) == nil {
			t.Error("a transfer that moves no data blocks the window")
		}
	})
}
