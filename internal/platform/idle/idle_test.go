package idle

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestOnlyPausesCount(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx, timer := WithTimeout(t.Context(), time.Second)
		defer timer.Stop()
		body := timer.Body(io.NopCloser(strings.NewReader("0123456789")))
		for range 10 {
			time.Sleep(900 * time.Millisecond)
			if _, err := body.Read(make([]byte, 1)); err != nil || ctx.Err() != nil {
				t.Fatal(err, ctx.Err())
			}
		}
		paused := time.Now()
		if <-ctx.Done(); time.Since(paused) != time.Second || !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			t.Errorf("ended after %v with %v", time.Since(paused), context.Cause(ctx))
		}
	})
}
