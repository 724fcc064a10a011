package masters

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/poll"
)

// startMaster starts a standalone metadata server, and returns it with a link to it.
func startMaster(t *testing.T) (*Master, *wire.Link) {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	m, err := Start(Config{Replica: replica.Config{Dir: t.TempDir(), ServerID: 1, Logger: log}, Dialer: &wire.Dialer{}, Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &wire.Server{Serve: m.Serve, Logger: log}
	go func() { _ = s.Listen(l) }()
	link := wire.NewLink(l.Addr().String(), &wire.Dialer{})
	t.Cleanup(func() {
		link.Close()
		l.Close()
		s.Close()
	})
	poll.Until(t, "the file system is created", func() bool { return m.requireOwn(0) == nil })
	return m, link
}

// code returns the refusal code of a request, or 99 if it succeeds.
func code(t *testing.T, link *wire.Link, k wire.Kind, v any) wire.Code {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout())
	defer cancel()
	_, err := link.Call(ctx, k, v, nil, nil, nil)
	var r *wire.Refusal
	switch {
	case errors.As(err, &r):
		return r.Code
	case err != nil:
		t.Errorf("request %d: %v", k, err)
	}
	return 99
}

// TestRequests: invalid requests never reach the log, and a server that is stopping sends clients to another one.
func TestRequests(t *testing.T) {
	m, link := startMaster(t)
	openSession := &wire.Command{Op: wire.OpOpenSession, Client: &wire.ClientInfo{}}
	long := "/" + string(make([]byte, wire.MaxPath))
	for _, tt := range []struct {
		k    wire.Kind
		v    any
		want wire.Code
	}{
		{wire.KindCommand, openSession, 99},
		{wire.KindCommand, &wire.Command{Op: wire.OpReserveTime, Session: 1, Until: 1 << 60}, wire.Unknown},
		{wire.KindCommand, &wire.Command{Op: wire.OpClaimMapped + 1, Session: 1}, wire.Unknown},
		{wire.KindCommand, &wire.Command{Op: wire.OpRegisterServer}, wire.Unknown},
		{wire.KindCommand, &wire.Command{Op: wire.OpMkdir, Path: "/a"}, wire.Unknown},
		{wire.KindCommand, &wire.Command{Op: wire.OpMkdir, Session: 1, Path: "a"}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpMkdir, Session: 1, Path: "/a/../b"}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpMkdir, Session: 1, Path: long}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpRename, Session: 1, Path: "/a", To: ""}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpCreateTemp, Session: 1, Count: MaxTempFiles + 1}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpSync, Session: 1, Length: -1}, wire.Invalid},
		{wire.KindCommand, &wire.Command{Op: wire.OpKeepAlive, Session: 1, Channel: MaxChannels}, wire.Invalid},
		{wire.KindQuery, &wire.Query{Path: "/", POSIX: true}, 99},
		{wire.KindQuery, &wire.Query{Path: "//", POSIX: true}, wire.Invalid},
		{wire.KindQuery, "no record", wire.Unknown},
		{wire.KindWrite - 1, nil, wire.Unknown},
	} {
		if got := code(t, link, tt.k, tt.v); got != tt.want {
			t.Errorf("%d %+v: code %d, want %d", tt.k, tt.v, got, tt.want)
		}
	}
	if a := m.state.runQuery(&wire.Query{Path: "/", List: true, Count: 9}); a.Error != 0 || len(a.Names) != 0 || a.Attr.ID != namespace.Root {
		t.Errorf("%+v", a)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
	for _, one := range []struct {
		k wire.Kind
		v any
	}{{wire.KindCommand, openSession}, {wire.KindQuery, &wire.Query{Path: "/", POSIX: true}}, {wire.KindWatch, &wire.WatchRequest{}}} {
		if got := code(t, link, one.k, one.v); got != wire.NotReady {
			t.Errorf("request %d to a master that has stopped: code %d", one.k, got)
		}
	}
	if got := code(t, link, wire.KindHeartbeat, &wire.Heartbeat{Server: 1}); got != wire.NotLeader {
		t.Errorf("a report to a master that has stopped: code %d", got)
	}
}

func TestOldClientsAreRefused(t *testing.T) {
	_, link := startMaster(t)
	for _, tt := range []struct {
		k wire.Kind
		v any
	}{
		{wire.KindQuery, &wire.Query{Path: "/"}},
		{wire.KindCommand, &wire.Command{Op: wire.OpOpenSession}},
		{wire.KindCommand, &wire.Command{Op: wire.OpExtend, Session: 1}},
		{wire.KindStatFS, nil},
	} {
		_, err := link.Call(t.Context(), tt.k, tt.v, nil, nil, nil)
		if err == nil || err.Error() != errOldClient.Error() {
			t.Errorf("%d %+v: %v", tt.k, tt.v, err)
		}
	}
}
