package storage

import (
	"context"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestPacer(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, began, rate := newPacer(), time.Now(), func() float64 { return 1000 }
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if p.wait(ctx, 4000, rate) || !p.wait(t.Context(), 4000, rate) {
			t.Error("the wrong wait has ended")
		}
		time.Sleep(time.Hour) // accumulates no tokens
		for range 100 {
			p.wait(t.Context(), 10, rate)
		}
		if took := time.Since(began) - time.Hour; took < 5*time.Second || took > 5200*time.Millisecond {
			t.Errorf("5,000 bytes took %v of virtual time", took)
		}
	})
}
