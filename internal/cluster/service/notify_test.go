package service

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/test/testenv"
)

// TestStartedWithoutTheOthers sees that loading may take its time, and looking for the others not for ever.
func TestStartedWithoutTheOthers(t *testing.T) {
	socket := testenv.SocketPath(t)
	news := clitest.ListenAsSystemd(t, socket)
	t.Setenv("NOTIFY_SOCKET", socket)
	const wait = 200 * time.Millisecond
	var looks atomic.Int32
	var loaded atomic.Int64
	m := startNotifier(wait, slog.New(slog.DiscardHandler), func() condition {
		if looks.Add(1) < 10 {
			loaded.Store(time.Now().UnixNano())
			return condition{loading: true, text: "loading"}
		}
		return condition{text: "no leader is known"}
	})
	all := news.Until("READY=1")
	if want := []string{"STATUS=loading", "STATUS=no leader is known", "READY=1"}; !slices.Equal(all, want) {
		t.Errorf("told %q, want %q", all, want)
	}
	if waited := time.Since(time.Unix(0, loaded.Load())); waited < wait {
		t.Errorf("counts as started %v after loading, want %v", waited, wait)
	}
	m.Close()
}
