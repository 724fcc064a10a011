package storage

import (
	"log/slog"
	"net"
	"slices"
	"testing"
	"time"

	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// A registration that is applied twice numbers a new disk twice. The server has to insist on the number that it was told.
func TestJoinAppliedTwice(t *testing.T) {
	const addr, told, kept = "192.0.2.1:7400", 5, 6
	log, joins := slog.New(slog.DiscardHandler), make(chan []uint64, 1)
	masters := &wire.Server{Logger: log, Serve: func(r *wire.Request) {
		if r.Kind == wire.KindWatch {
			r.Reply(&topology.Cluster{ID: 1, Rev: 1, Servers: []topology.Server{{ID: 1, Rev: 1, Addr: addr, Disks: []uint64{kept}}}}, nil, nil)
			return
		}
		var c wire.Command
		if r.Decode(&c) == nil && c.Op == wire.OpRegisterServer {
			joins <- c.Server.Disks
		}
		r.Reply(&wire.Result{}, nil, nil)
	}}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() { _ = masters.Listen(l) }() // until Close
	defer masters.Close()
	router := routing.New([]string{l.Addr().String()}, &wire.Dialer{})
	defer router.Close()
	if err := router.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	fs := vfstest.NewMem(1)
	s := newServer(Config{Server: 1, Addr: addr, Dirs: []string{"/d"}, FS: func(string) vfs.FS { return fs }, Logger: log, Router: router})
	if err := s.openDisks(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.disks[0].number = told
	s.tasks.Go((&registration{s: s}).renew)
	select {
	case disks := <-joins:
		if !slices.Equal(disks, []uint64{told}) {
			t.Errorf("it has registered the disks %v, want %d", disks, told)
		}
	case <-time.After(testTimeout):
		t.Error("it has not registered again")
	}
}
