package client

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

// A truncation backs off without retry.attempt, and without a chain.
func TestBackoffLogsOnlyALongWait(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var log strings.Builder
		c, err := New(Config{
			Servers: []string{"127.0.0.1:1"},
			Logger:  slog.New(slog.NewTextHandler(&log, nil)),
			Dial:    func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer c.shut()
		changed := make(chan struct{})
		close(changed)
		r := retry{c: c}
		if err := r.backoff(t.Context(), changed, errNoReplica); err != nil || log.Len() > 0 {
			t.Fatalf("the first failure returns %v and logs %q", err, &log)
		}
		time.Sleep(6 * time.Second)
		const want = `for="the servers of a file" since=6s`
		if err := r.backoff(t.Context(), changed, errNoReplica); err != nil || !strings.Contains(log.String(), want) {
			t.Errorf("a later failure returns %v and logs %q, want %s", err, &log, want)
		}
	})
}
