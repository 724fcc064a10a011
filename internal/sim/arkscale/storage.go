package arkscale

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/storage/heartbeat"
	"gopherwood/internal/sim/bubble"
)

// storageServer is a simulated one: the control traffic of package storage without its data.
type storageServer struct {
	cluster  *cluster
	id       uint16
	sockets  *bubble.Endpoint
	router   *routing.Router // finds the leader; the topology is in cluster.router
	loop     *heartbeat.Loop
	replicas *replicas

	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup
}

// newStorageServer returns a process that is not started yet. disks are those of an earlier one, or nil.
func newStorageServer(c *cluster, id uint16, disks *replicas) *storageServer {
	s := &storageServer{cluster: c, id: id, sockets: c.network.Endpoint(bubble.ClientHost, nil), replicas: disks}
	s.router = routing.New(metadataAddresses(), &wire.Dialer{Dial: s.sockets.Dial})
	s.ctx, s.cancel = context.WithCancel(c.ctx)
	began, process := time.Now(), rand.Uint64()
	s.loop = heartbeat.NewLoop(heartbeat.Config{
		Router: s.router, Now: func() int64 { return time.Since(began).Milliseconds() }, Lease: lease,
		MaxLease: leader.MaxLease,
		Collect:  func() (*wire.Heartbeat, [][]topology.Report, heartbeat.Handler) { return s.collect(process) },
	})
	return s
}

// start registers the server and has it run until it is killed.
func (s *storageServer) start(fileSystem uint64) error {
	me := topology.Server{ID: s.id, Addr: fmt.Sprintf("storage%d:7400", s.id), Level: topology.MaxLevel, Disks: make([]uint64, s.cluster.Disks)}
	if s.replicas != nil {
		me.Disks = s.replicas.reopen()
	}
	done := &wire.Result{}
	if err := s.router.Call(s.ctx, wire.KindCommand, &wire.Command{Op: wire.OpRegisterServer, Server: &me}, done); err != nil {
		return err
	}
	if done.Text != "" {
		return errors.New(done.Text)
	}
	if s.replicas == nil {
		s.replicas = newReplicas(done.Disks)
	}
	stopServing := serve(s.sockets.Listen(me.Addr), s.serve)
	s.tasks.Go(func() {
		defer stopServing()
		s.loop.Run(s.ctx)
	})
	for first := range 2 {
		s.tasks.Go(func() { s.poll(fileSystem, first) })
	}
	return nil
}

func (s *storageServer) kill() {
	s.sockets.Close()
	s.cancel()
	s.router.Close()
	s.tasks.Wait()
}

// serve answers the leader's background check: there are no chunks.
func (s *storageServer) serve(r *wire.Request) {
	if r.Kind == wire.KindIdentify {
		f, _ := s.cluster.router.Cluster()
		r.Reply(&wire.Identity{FileSystem: f.ID, Server: s.id}, nil, nil)
		return
	}
	if r.Kind != wire.KindList {
		r.Refuse(wire.Refused(wire.Unknown, "request %d is not simulated", r.Kind))
		return
	}
	s.cluster.inventories.Add(1)
	r.Reply(&wire.Inventory{Current: true}, nil, nil)
}

// poll asks for routing updates as routing.Router does, but keeps only their revision: a topology for each server would
// take most of the simulation's time and memory.
func (s *storageServer) poll(fileSystem uint64, at int) {
	addresses := metadataAddresses()
	for rev := uint64(0); s.ctx.Err() == nil; {
		var update struct {
			Rev    uint64     `cbor:"2,keyasint"`
			Chains []struct{} `cbor:"6,keyasint"`
		}
		ctx := wire.WithIdleTimeout(s.ctx, pollTime+pollGrace)
		err := s.router.Link(addresses[at]).Poll(ctx, wire.KindWatch, &wire.WatchRequest{FileSystem: fileSystem, Rev: rev, WaitMs: pollTime.Milliseconds()}, &update, pollTime)
		if ctx.Cancel(); err != nil {
			at = (at + 2) % len(addresses)
			bubble.Sleep(s.ctx, pollPause)
			continue
		}
		s.cluster.routedChains.Add(int64(len(update.Chains)))
		rev = max(rev, update.Rev)
	}
}

func (s *storageServer) collect(process uint64) (*wire.Heartbeat, [][]topology.Report, heartbeat.Handler) {
	disks, reports := s.replicas.report(s.cluster.writing.Load())
	p := &wire.Heartbeat{
		Server: s.id, FileSystem: s.cluster.topology().ID, Level: topology.MaxLevel, Disks: disks,
		Vitals: detector.Vitals{Process: process, SyncMs: make([]int64, len(disks))},
	}
	return p, reports, func(_ int64, _ *wire.HeartbeatResponse, grants []heartbeat.Grant) {
		s.cluster.reports.Add(int64(len(p.Reports)))
		s.replicas.take(grants)
	}
}
