package arkcmd

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/transfer"
	"gopherwood/internal/virtualtime"
)

func TestCopyDisplay(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var out strings.Builder
		d, p := &copyDisplay{out: &out}, &transfer.Progress{}
		p.Bytes.Store(100)
		p.TotalBytes.Store(200)
		stop := d.showProgress(p)
		time.Sleep(progressInterval * 3 / 2)
		d.print("", errors.New("a\x1b\n"))
		stop()
		if want := "[======      ]  50%  100 B of 200 B  500 B/s\r\x1b[Kgopherwood: a\\x1b\\n\n"; out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	})
}
