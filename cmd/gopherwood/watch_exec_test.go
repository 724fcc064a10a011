package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// TestWatchExec: no change is missed, no two runs overlap, the last run comes after the last change, and each failure is told.
func TestWatchExec(t *testing.T) {
	const changes = 50
	const ended = "end\nsh exited with code 5; the next change runs it again\n"
	s := clitest.FakeServer(t)
	s.Do(zk.OpCreate, "/w", "")
	log, err := os.Create(filepath.Join(t.TempDir(), "log")) // of the command and of who runs it, in the order of what happens
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	text := func() string {
		b, err := os.ReadFile(log.Name())
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan int, 1)
	go func() {
		done <- runTo(ctx, log, log, "", "watch", "/w", "--exec", "--", "sh", "-c", "echo begin; cat; sleep 0.02; echo end; exit 5")
	}()
	poll.Until(t, "it runs at the start", func() bool { return text() == "begin\n"+ended })
	for range changes {
		s.Do(zk.OpSetData, "/w", "x")
		time.Sleep(time.Millisecond)
	}
	poll.Until(t, "it has run for all changes", func() bool {
		return strings.Count(text(), "NodeDataChanged /w") == changes && strings.HasSuffix(text(), ended)
	})
	runs := strings.Count(text(), "begin")
	if one := strings.Count(text(), ended+"begin"); one != runs-1 || runs > changes/2 {
		t.Errorf("%d runs, of which %d began after another's end", runs, one)
	}
	stop()
	if code := <-done; code != 0 || strings.Count(text(), ended) != runs {
		t.Errorf("code %d after %d runs:\n%s", code, runs, text())
	}
}

func TestWatchExecEnds(t *testing.T) {
	s := clitest.FakeServer(t)
	s.Do(zk.OpCreate, "/w", "")
	for args, want := range map[string]int{
		"watch /w --exec -- /nowhere": 127,
		"watch /w --exec":             2,
		"watch /w -- true":            2,
	} {
		if got := run(t.Context(), "", strings.Fields(args)...); got.code != want {
			t.Errorf("%s: %+v, want %d", args, got, want)
		}
	}
	done := make(chan outcome)
	go func() { done <- run(t.Context(), "", "watch", "/w", "-n", "2", "--exec", "--", "cat") }()
	poll.Until(t, "it watches", func() bool { return s.Connections() == 1 && len(s.Log()) > 0 })
	for i := 0; ; i++ {
		select {
		case got := <-done:
			if n := strings.Count(got.out, "NodeDataChanged"); n < 2 || got.code != 0 {
				t.Errorf("%+v", got)
			}
			return
		case <-time.After(10 * time.Millisecond):
			s.Do(zk.OpSetData, "/w", fmt.Sprint(i))
		}
	}
}
