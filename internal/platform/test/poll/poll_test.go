package poll

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

// recorder is a TB that records a failure.
type recorder struct{ failure string }

func (*recorder) Helper()             {}
func (r *recorder) Fatal(args ...any) { r.failure = fmt.Sprint(args...) }

func TestUntilStopsAtSuccess(t *testing.T) {
	calls := 0
	Until(t, "the third call", func() bool { calls++; return calls >= 3 })
	if calls != 3 {
		t.Errorf("%d calls, want 3", calls)
	}
}

func TestTimeoutReportsLastState(t *testing.T) {
	t.Setenv(scaleVariable, "2")
	virtualtime.Test(t, func(t *testing.T) {
		var r recorder
		calls := 0
		options := Options{Timeout: 5 * time.Second, Interval: time.Second}
		options.NoError(&r, "a leader", func() error { calls++; return Expect(false, "state %d", calls) })
		if want := `timed out after 10s waiting for "a leader": state 11`; r.failure != want {
			t.Errorf("got %q, want %q", r.failure, want)
		}
		Until(&r, "a quorum", func() bool { return false })
		if !strings.Contains(r.failure, `2m0s waiting for "a quorum"`) {
			t.Errorf("with the default timeout: %q", r.failure)
		}
		if err := options.Wait("data", func() error { return io.EOF }); !errors.Is(err, io.EOF) {
			t.Errorf("%v does not wrap the last error", err)
		}
	})
}

func TestChecksAgainAfterPause(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		calls := 0
		Until(t, "the second call", func() bool {
			time.Sleep(2 * Timeout())
			calls++
			return calls == 2
		})
	})
}

func TestScale(t *testing.T) {
	valid := map[string]time.Duration{"": time.Second, "3": 3 * time.Second, "0.5": time.Second / 2, "1e30": maxTimeout}
	for text, want := range valid {
		t.Setenv(scaleVariable, text)
		if got := Scale(time.Second); got != want {
			t.Errorf("scale %q: got %v, want %v", text, got, want)
		}
	}
	for _, text := range []string{"0", "-1", "2x", "NaN", "Inf"} {
		t.Run(text, func(t *testing.T) {
			t.Setenv(scaleVariable, text)
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, scaleVariable) {
					t.Errorf("got %s, want a panic that names the variable", got)
				}
			}()
			Scale(time.Second)
		})
	}
}
