package arkcmd

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/client/transfer"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/virtualtime"
)

func TestCopyDisplay(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var out strings.Builder
		d, p := &cliutil.Progress{Out: &out, Terminal: true}, &transfer.Progress{}
		p.Bytes.Store(100)
		p.TotalBytes.Store(200)
		stop := showCopyProgress(d, p)
		time.Sleep(progressInterval * 3 / 2)
		printCopyMessage(d, "", errors.New("a\x1b\n"))
		stop()
		if want := "[======      ]  50%  100 B of 200 B  500 B/s\r\x1b[Kgopherwood: a\\x1b\\n\n"; out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	})
}
