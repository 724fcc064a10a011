package arkcmd

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/virtualtime"
)

// scripted answers each poll with the next word, and then repeats the last one. A word is the modes of the disks of
// server 4, "gone" for a status without that server, or "silent" for no answer.
func scripted(script string) func(context.Context) (*ark.Status, error) {
	words := strings.Fields(script)
	return func(ctx context.Context) (*ark.Status, error) {
		word := words[0]
		if len(words) > 1 {
			words = words[1:]
		}
		s := &ark.Status{Servers: []ark.ServerStatus{{ID: 1, Disks: []ark.DiskStatus{{Mode: "active"}}}}}
		switch word {
		case "silent":
			<-ctx.Done()
			return nil, ctx.Err()
		case "gone":
			return s, nil
		}
		s.Servers = append(s.Servers, ark.ServerStatus{ID: 4})
		for mode := range strings.SplitSeq(word, ",") {
			s.Servers[1].Disks = append(s.Servers[1].Disks, ark.DiskStatus{Mode: mode})
		}
		return s, nil
	}
}

func TestWaitForDrain(t *testing.T) {
	const success, forever = "0 <nil>", "8 context deadline exceeded"
	for _, c := range []struct{ command, script, want string }{
		{"drain 4", "draining drained", success},
		{"drain 4", "drained,draining", forever},
		{"drain 4:0", "drained,active", success},
		{"drain 4", "draining removing removed", success},
		{"drain 4", "active draining drained", success}, // a status from before the request
		{"drain 4", "drained draining", forever},
		{"drain 4", "draining active", "1 the drain was canceled: disk 4:0"},
		{"remove 4", "removing gone", success},
		{"remove 4", "removing drained", "1 the removal was canceled"},
		{"remove 4", "removing" + strings.Repeat(" silent silent silent silent removing", 3) + " removed", success},
		{"remove 4", "removing silent", "8 no metadata leader has responded for 1m"},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			verb, target, _ := strings.Cut(c.command, " ")
			d := &arkDrain{options: ark.DrainOptions{Remove: verb == "remove"}}
			if err := d.parse(nil, []string{target}); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			w := &moveWaiter{status: scripted(c.script), patience: time.Minute, display: newMoveDisplay(&strings.Builder{})}
			_, err := w.until(ctx, d.reached)
			if got := fmt.Sprint(cliutil.ExitCode(err), " ", err); !strings.HasPrefix(got, c.want) {
				t.Errorf("%s with %s: %s, want %s", c.command, c.script, got, c.want)
			}
		})
	}
}

func TestMoveDisplay(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var out strings.Builder
		d := newMoveDisplay(&out)
		s := &ark.Status{Movement: ark.Movement{Running: make([]ark.Move, 2), Queued: 5, DoneBytes: 1 << 30, LeftBytes: 3 << 30, Rate: 50 << 20, LeftMs: 61_000}}
		d.show(s)
		s.Movement = ark.Movement{Blocked: []ark.Blocked{{Cause: "no_space", Chains: 7}}}
		for range 3 {
			d.show(s)
			time.Sleep(reportInterval)
		}
		want := `25% of 4.0 GiB, about 1m1s left, 50.0 MiB/s; 2 moves running, 5 queued
warning: moves of 7 chains are blocked: the other disks have too little space
    add a server or a disk, or remove files
waiting
`
		if out.String() != want {
			t.Errorf("got\n%swant\n%s", &out, want)
		}
	})
}
