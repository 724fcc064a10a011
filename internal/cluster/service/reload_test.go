package service

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/test/poll"
)

type logLines chan string

func (l logLines) Write(b []byte) (int, error) {
	l <- string(b)
	return len(b), nil
}

// A signal during startup is not lost, and one part's error does not keep the next from being reloaded.
func TestHangupDuringStartup(t *testing.T) {
	h := CatchHangups()
	defer h.Release()
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		err = self.Signal(syscall.SIGHUP)
	}
	if err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the signal arrives", func() bool { return len(h.signals) > 0 })
	lines := make(logLines, 2)
	defer h.Serve([]Reloadable{
		{Name: "users", Reload: func() error { return errors.New("line 3 is invalid") }},
		{Name: "keys", Reload: func() error { return nil }},
	}, slog.New(slog.NewTextHandler(lines, nil)))()
	for _, want := range []string{`cannot reload the users; keeping the previous ones" error="line 3 is invalid"`, "reloaded=keys failed=users"} {
		select {
		case line := <-lines:
			if !strings.Contains(line, want) {
				t.Errorf("logged %q, want %q", line, want)
			}
		case <-time.After(clitest.Patience):
			t.Fatalf("%q was not logged", want)
		}
	}
}

func TestOnlyChangedPartsAreReloaded(t *testing.T) {
	var log strings.Builder
	yes, no := func() bool { return true }, func() bool { return false }
	never := func() error { t.Error("an unchanged part was reloaded"); return nil }
	reloadChanged([]Reloadable{
		{Name: "unwatched", Reload: never},
		{Name: "unchanged", Reload: never, Changed: no},
		{Name: "users", Reload: func() error { return errors.New("line 3 is invalid") }, Changed: yes},
		{Name: "keys", Reload: func() error { return nil }, Changed: yes},
	}, slog.New(slog.NewTextHandler(&log, nil)))
	for _, want := range []string{`the users cannot be used; keeping the previous ones" error="line 3 is invalid"`, "reloaded the keys"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("logged %q, want %q", &log, want)
		}
	}
}
