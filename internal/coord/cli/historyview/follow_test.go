package historyview

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/platform/test/virtualtime"
)

func TestCursorLines(t *testing.T) {
	const interval = 5 * time.Second
	pages := []struct {
		pause           time.Duration
		change, through int64 // zxids; change is 0 if only other znodes have changed
	}{
		{0, 0, 1},
		{interval - 1, 0, 2}, // too soon
		{1, 0, 3},
		{interval, 0, 3}, // nothing is new
		{interval, 4, 5}, // the change is recent enough
		{interval, 0, 5},
		{interval, 6, 6},
		{interval, 0, 6},
	}
	for heartbeat, want := range map[time.Duration][]string{
		0:        {"0x4 changed", "0x6 changed"},
		interval: {"0x1", "0x3", "0x4 changed", "0x5", "0x6 changed"},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			var out strings.Builder
			v := &View{cfg: Config{Out: &out, Err: t.Output(), JSON: true}}
			f := &follower{View: v, table: table{view: v}, heartbeat: heartbeat}
			for _, p := range pages {
				time.Sleep(p.pause)
				page := change.Page{After: f.cursor, Through: p.through}
				if p.change != 0 {
					create := change.Change{Op: change.OpCreate, Path: "/a", After: &change.Node{Kind: change.Persistent}}
					page.Transactions = []change.Transaction{{Zxid: p.change, Cause: change.CauseClient, Changes: []change.Change{create}}}
				}
				if err := f.print(page); err != nil {
					t.Fatal(err)
				}
			}
			var got []string
			for line := range strings.Lines(out.String()) {
				var tx change.Transaction // a consumer reads both kinds of line alike
				if err := json.Unmarshal([]byte(line), &tx); err != nil {
					t.Fatalf("%q: %v", line, err)
				}
				got = append(got, change.Hex(tx.Zxid).String()+strings.Repeat(" changed", len(tx.Changes)))
			}
			if !slices.Equal(got, want) {
				t.Errorf("with an interval of %v: %q, want %q", heartbeat, got, want)
			}
		})
	}
}
