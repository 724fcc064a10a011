package masters

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

func TestExpiryIsLoggedOnceWhenItTakesEffect(t *testing.T) {
	var log strings.Builder
	h, l := withLogTime(t, 0)
	h.cluster.Level, h.sessionExpired = topology.MaxLevel, l.m.logExpiry
	l.m.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	open := func() *wire.Result { return h.do(&wire.Command{Op: wire.OpOpenSession}) }
	expire := func(s *wire.Result, lease int64) bool {
		return h.do(&wire.Command{Op: wire.OpCloseSession, ID: s.Session, Until: lease}).More
	}
	expect := func(lines int, after string) {
		t.Helper()
		if strings.Count(log.String(), "\n") != lines {
			t.Fatalf("after %s, the log has %q, want %d lines", after, &log, lines)
		}
	}
	s := open()
	expire(s, s.Lease)
	expect(0, "an expiry on a follower")

	l.m.activeLeader.Store(l)
	s = open()
	h.do(&wire.Command{Op: wire.OpCloseSession, Session: s.Session, ID: s.Session, Seq: 1})
	expect(0, "a client's own close")

	s = open()
	for i := range uint64(closeBatch + 1) {
		h.do(&wire.Command{Op: wire.OpCreate, Session: s.Session, Seq: i + 1, Path: fmt.Sprint("/", i)})
	}
	lease := h.sessions[s.Session].Lease
	expire(s, lease-1)
	expect(0, "an expiry that a renewal has overtaken")
	if !expire(s, lease) || expire(s, lease) || expire(s, lease) {
		t.Fatal("the session was not closed in two batches")
	}
	expect(1, "two batches and a repetition")
}
