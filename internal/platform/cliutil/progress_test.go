package cliutil

import (
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestProgress(t *testing.T) {
	long := strings.Repeat("µ", 100)
	for name, c := range map[string]struct {
		terminal bool
		interval time.Duration
		want     string
	}{
		"terminal": {true, 0, "1\r\x1b[K2\r\x1b[Knote\n" + long[:2*79] + "\r\x1b[K"},
		"log":      {false, 2 * time.Second, "1\nnote\n" + long + "\n"},
		"quiet":    {false, 0, "note\n"},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			var out strings.Builder
			p := &Progress{Out: &out, Terminal: c.terminal, Interval: c.interval}
			p.Show("1")
			time.Sleep(time.Second)
			p.Show("2")
			p.Print("note\n")
			time.Sleep(time.Second)
			p.Show(long)
			p.Clear()
			p.Clear()
			if out.String() != c.want {
				t.Errorf("%s: got %q, want %q", name, &out, c.want)
			}
		})
	}
}
