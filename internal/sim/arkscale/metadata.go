package arkscale

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"runtime/pprof"
	"sync"
	"sync/atomic"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/masters"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// metadataServer is a real one, on the host with its ID. Its disk and its counters outlast a restart.
type metadataServer struct {
	id   uint16
	disk *vfstest.Mem

	cpu processor

	requests       atomic.Int64 // served, without those of Raft
	received, sent atomic.Int64 // bytes, with those of Raft

	master *masters.Master // nil while it is stopped
	stop   func()
}

func metadataAddress(id uint16) string { return fmt.Sprintf("metadata%d:7400", id) }
func raftAddress(id uint16) string     { return fmt.Sprintf("metadata%d:7401", id) }

// label is the profiler's for the server's goroutines.
func (m *metadataServer) label() string { return fmt.Sprint("metadata", m.id) }

// start starts the server under its label.
func (m *metadataServer) start(network *bubble.Network, servers int) (err error) {
	pprof.Do(context.Background(), pprof.Labels("server", m.label()), func(context.Context) {
		err = m.open(network.Endpoint(m.id, nil), servers)
	})
	return err
}

func (m *metadataServer) open(sockets *bubble.Endpoint, servers int) error {
	log := slog.New(slog.DiscardHandler)
	dial := func(ctx context.Context, addr string) (net.Conn, error) { return m.count(sockets.Dial(ctx, addr)) }
	raft := replica.Config{
		Dir: "/master", ServerID: m.id, Peers: map[uint16]string{}, ManualMembership: true, Logger: log,
		Listen: raftAddress(m.id), Listener: countedListener{sockets.Listen(raftAddress(m.id)), m}, Dial: dial,
	}
	for id := uint16(1); id <= metadataServers; id++ {
		raft.Peers[id] = raftAddress(id)
	}
	master, err := masters.Start(masters.Config{Replica: raft, FS: m.disk, Servers: servers, Dialer: &wire.Dialer{Dial: dial}, Logger: log})
	if err != nil {
		return err
	}
	stopServing := serve(chargedListener{countedListener{sockets.Listen(metadataAddress(m.id)), m}, &m.cpu},
		func(r *wire.Request) {
			m.requests.Add(1)
			master.Serve(r)
		})
	m.master, m.stop = master, func() {
		sockets.Close()
		stopServing()
		_ = master.Close() // as in a crash, nobody is left to tell
		m.master, m.stop = nil, func() {}
	}
	return nil
}

// serve answers requests until stop is called.
func serve(l net.Listener, handle func(*wire.Request)) (stop func()) {
	server := &wire.Server{Serve: handle, Logger: slog.New(slog.DiscardHandler)}
	var accepting sync.WaitGroup
	accepting.Go(func() { _ = server.Listen(l) }) // it ends when the listener is closed
	return func() {
		l.Close()
		accepting.Wait()
		server.Close()
	}
}

// count wraps a new connection.
func (m *metadataServer) count(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return countedConn{c, m}, nil
}

type countedListener struct {
	net.Listener
	owner *metadataServer
}

// Accept implements net.Listener.
func (l countedListener) Accept() (net.Conn, error) { return l.owner.count(l.Listener.Accept()) }

type countedConn struct {
	net.Conn
	owner *metadataServer
}

// Read implements net.Conn.
func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.owner.received.Add(int64(n))
	return n, err
}

// Write implements net.Conn.
func (c countedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.owner.sent.Add(int64(n))
	return n, err
}
