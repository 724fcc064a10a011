package transfer

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/internal/platform/test/virtualtime"
)

func TestInterruptJustAfterEndOfInput(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(20*time.Millisecond, cancel)
		r, stop := readStream(ctx, func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("partial")), nil })
		defer stop()
		if _, err := io.ReadAll(r); !errors.Is(err, context.Canceled) {
			t.Errorf("the input ended with %v", err)
		}
		time.Sleep(settleSteps * settleStep)
	})
}

func TestInterruptRemovesTemporaryFile(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		err := publish(ctx, location{dir, "file"}, "create", func(temp localName) error {
			f, err := temp.open(unix.O_WRONLY | unix.O_CREAT)
			if err != nil {
				return err
			}
			cancel()
			synctest.Wait()
			if left, _ := os.ReadDir(dir); len(left) > 0 {
				t.Errorf("%v is left while the write is blocked", left)
			}
			return f.Close()
		})
		if left, _ := os.ReadDir(dir); len(left) > 0 || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, and %v is left", err, left)
		}
	})
}

func TestTimeoutsStopTheCopy(t *testing.T) {
	const files = 200
	for name, c := range map[string]struct {
		probe         error
		othersSucceed bool
		running       int32
		want          int
	}{
		"no chain, with small files": {running: smallFilesAtOnce, want: 2 * smallFilesAtOnce},

		"no metadata server": {probe: ark.ErrUnknown, want: 1},
		"no chain":           {want: maxTimeouts},
		"some chains":        {othersSucceed: true, want: files},
	} {
		ctx, stop := context.WithCancel(t.Context())
		r := &report{stop: stop, probe: func(context.Context) error { return c.probe }}
		r.running.Store(c.running)
		for range files {
			if r.fail(ctx, "file", ark.ErrUnknown); c.othersSucceed {
				r.dataCopied()
			}
		}
		if err := r.result(ctx); !errors.Is(err, ark.ErrUnknown) || r.outcome.Failures != c.want {
			t.Errorf("%s: %v after %d timeouts, want %d", name, err, r.outcome.Failures, c.want)
		}
	}
}
