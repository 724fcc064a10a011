// Package masterstest starts standalone metadata servers for tests.
package masterstest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/masters"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/vfs"
)

// Dir is the data directory of StartOn.
const Dir = "/metadata"

// ReplicaConfig returns the replica's settings of StartOn.
func ReplicaConfig() replica.Config {
	return replica.Config{Dir: Dir, ServerID: 1, Logger: slog.New(slog.DiscardHandler)}
}

// StartOn starts a standalone metadata server, and waits until it has applied its log.
func StartOn(fsys vfs.FS) (*masters.Master, error) {
	cfg := ReplicaConfig()
	m, err := masters.Start(masters.Config{
		Replica: cfg, FS: fsys, Trash: -1, Dialer: &wire.Dialer{}, Logger: cfg.Logger,
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout())
	defer cancel()
	if err := m.Replica().Sync(ctx); err != nil {
		return nil, errors.Join(err, m.Err(), m.Close())
	}
	return m, nil
}

// Start starts a standalone metadata server, and returns it with a link to it.
func Start(t *testing.T) (*masters.Master, *wire.Link) {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	m, err := masters.Start(masters.Config{
		Replica: replica.Config{Dir: t.TempDir(), ServerID: 1, Logger: log}, Dialer: &wire.Dialer{}, Logger: log,
	})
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
	poll.Until(t, "the file system is created", func() bool { return m.Status() != nil && m.State().Cluster().ID != 0 })
	return m, link
}

// Code returns the refusal code of a request, or 99 if it succeeds.
func Code(t *testing.T, link *wire.Link, k wire.Kind, v any) wire.Code {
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
