package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// reachability checks who answers at a server's advertised address: before the server gets its first replica, and when
// its heartbeats have stopped. It evicts nobody; that is up to the failure detector.
type reachability struct {
	*registry
	tasks sync.WaitGroup

	mu     sync.Mutex
	probes map[uint16]probe // of servers without replicas; guarded by mu
	silent map[uint16]probe // of those without heartbeats; likewise
}

type probe struct {
	addr    string
	at      time.Time
	running bool
	ok      bool
	err     error
}

// check reports whether a server has responded, and probes it again if it has not.
func (r *reachability) check(s topology.Server) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.probes[s.ID]
	if p.addr != s.Addr && !p.running {
		p = probe{addr: s.Addr}
	}
	if !p.ok && !p.running && time.Since(p.at) > probeEvery {
		p.running = true
		r.tasks.Go(func() { r.probe(s, r.probes) })
	}
	r.probes[s.ID] = p
	return p.ok
}

// watch keeps probing a server that sends no heartbeats.
func (r *reachability) watch(s topology.Server) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.silent[s.ID]; !p.running && time.Since(p.at) > probeEvery && s.Addr != "" {
		r.silent[s.ID] = probe{ok: p.ok, at: p.at, running: true}
		r.tasks.Go(func() { r.probe(s, r.silent) })
	}
}

// isRunning reports whether a server without heartbeats has just responded.
func (r *reachability) isRunning(id uint16) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.silent[id].ok && time.Since(r.silent[id].at) < 2*probeEvery
}

// forget drops a server's result, so that it is probed again if it ever runs without replicas.
func (r *reachability) forget(id uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.probes[id].running {
		delete(r.probes, id)
	}
}

func (r *reachability) probe(s topology.Server, results map[uint16]probe) {
	ctx, cancel := context.WithTimeout(r.ctx, requestTimeout)
	defer cancel()
	var id wire.Identity
	_, err := r.cfg.Storage.Link(s.Addr).Call(ctx, wire.KindIdentify, nil, nil, &id, nil)
	refusal, _ := errors.AsType[*wire.Refusal](err)
	starting := refusal != nil && refusal.Code == wire.NotReady
	switch f := r.state.Cluster(); {
	case err != nil:
	case id.FileSystem != f.ID:
		err = wire.ErrForeign
	case id.Server != s.ID:
		err = fmt.Errorf("that is the address of server %d", id.Server)
	}
	p := probe{addr: s.Addr, at: time.Now(), ok: err == nil, err: err}
	if starting {
		p.at, p.err = time.Time{}, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	results[s.ID] = p
}

// explain returns a server's disks, with the unreachable ones marked as failed. The registry's mu is held.
func (r *reachability) explain(s topology.Server, disks []wire.DiskState) []wire.DiskState {
	r.mu.Lock()
	p := r.probes[s.ID]
	r.mu.Unlock()
	disks = slices.Clone(disks)
	for i := range disks {
		switch d := &disks[i]; {
		case d.Bad != "":
		case p.err != nil && p.addr == s.Addr:
			d.Bad, d.Unreachable = fmt.Sprintf("the metadata leader can't reach its server at %s: %v", s.Addr, p.err), true
		case r.registry.faults.isDown(topology.SlotOf(s.ID, uint8(i))) &&
			r.registry.coordinator.Excludes(topology.Exclusion{Server: s.ID, Disk: i}):
			d.Bad, d.Unreachable = "its heartbeats arrive, but it does not respond to others", true
		}
	}
	return disks
}
