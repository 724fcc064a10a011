package mount

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestOnlyADeliberateSecondSignalGivesUp(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		received, calls := make(chan os.Signal), make(chan string, 1)
		defer close(received)
		go escalate(received, func() { calls <- "stop" }, func() { calls <- "give up" })
		for i, step := range []struct {
			after  time.Duration
			signal os.Signal
			want   string
		}{
			{0, syscall.SIGTERM, "stop"},
			{time.Millisecond, syscall.SIGTERM, ""},
			{time.Second, syscall.SIGHUP, ""},
			{0, syscall.SIGINT, "give up"},
		} {
			time.Sleep(step.after)
			received <- step.signal
			synctest.Wait()
			got := ""
			if len(calls) > 0 {
				got = <-calls
			}
			if got != step.want {
				t.Errorf("signal %d: got %q, want %q", i, got, step.want)
			}
		}
	})
}
