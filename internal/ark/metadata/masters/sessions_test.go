package masters

import (
	"log/slog"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs/vfstest"
)

func TestExpiryIsLoggedOnceWhenItTakesEffect(t *testing.T) {
	var log strings.Builder
	m := &Master{cfg: Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	db := database.Config{FS: vfstest.NewMem(1), Dir: "/metadata", Logger: slog.New(slog.DiscardHandler)}
	m.state = state.New(state.Config{Database: db, SessionExpired: m.logExpiry})
	defer m.state.Close()
	if _, err := m.state.Open(); err != nil {
		t.Fatal(err)
	}
	do := func(c *wire.Command) *wire.Result {
		m.state.BeginBatch()
		defer m.state.EndBatch()
		return m.state.Apply(replica.Command{Term: 2, TimeMs: 1000, Data: codec.Append(nil, c)}).(*wire.Result)
	}
	do(&wire.Command{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 1, Disks: []uint64{0}}})
	do(&wire.Command{Op: wire.OpCreateTables, Chains: [][]topology.Slot{{topology.SlotOf(1, 0)}}})
	do(&wire.Command{Op: wire.OpUpgrade, Level: topology.MaxLevel})
	open := func() *wire.Result { return do(&wire.Command{Op: wire.OpOpenSession}) }
	expire := func(s *wire.Result, lease int64) bool {
		return do(&wire.Command{Op: wire.OpCloseSession, ID: s.Session, Until: lease}).More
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

	m.activeLeader.Store(&leader.Leader{})
	s = open()
	do(&wire.Command{Op: wire.OpCloseSession, Session: s.Session, ID: s.Session, Seq: 1})
	expect(0, "a client's own close")

	s = open()
	do(&wire.Command{Op: wire.OpCreateTemp, Session: s.Session, Seq: 1, Count: state.MaxTempFiles}) // over one batch
	lease := s.Lease
	expire(s, lease-1)
	expect(0, "an expiry that a renewal has overtaken")
	if !expire(s, lease) || expire(s, lease) || expire(s, lease) {
		t.Fatal("the session was not closed in two batches")
	}
	expect(1, "two batches and a repetition")
}
