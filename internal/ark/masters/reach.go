package masters

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// reachability finds out whether servers without replicas can be reached at the address that they advertise. Their
// heartbeats don't show that, and a member that can't be reached delays the writes of its chain.
type reachability struct {
	l     *leader
	tasks sync.WaitGroup

	mu     sync.Mutex
	probes map[uint16]probe // guarded by mu
}

type probe struct {
	addr    string
	at      time.Time
	running bool
	ok      bool
	err     error
}

// check says whether a server has responded, and asks it again if it has not.
func (r *reachability) check(s topology.Server) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.probes[s.ID]
	if p.addr != s.Addr && !p.running {
		p = probe{addr: s.Addr}
	}
	if !p.ok && !p.running && time.Since(p.at) > probeEvery {
		p.running = true
		r.tasks.Go(func() { r.probe(s) })
	}
	r.probes[s.ID] = p
	return p.ok
}

// forget has a server asked again.
func (r *reachability) forget(id uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.probes[id].ok {
		delete(r.probes, id)
	}
}

func (r *reachability) probe(s topology.Server) {
	ctx, cancel := context.WithTimeout(r.l.term.Context(), answerWait)
	defer cancel()
	_, err := r.l.peers.links.Link(s.Addr).Call(ctx, wire.List, &wire.ListRequest{}, nil, nil, nil)
	if _, refused := errors.AsType[*wire.Refusal](err); refused { // there is no such target
		err = nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.probes[s.ID] = probe{addr: s.Addr, at: time.Now(), ok: err == nil, err: err}
}

// explain returns the disks of a server, as failed if it can't be reached.
func (r *reachability) explain(s topology.Server, disks []wire.Room) []wire.Room {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.probes[s.ID]
	if p.err == nil || p.addr != s.Addr {
		return disks
	}
	failed := make([]wire.Room, len(disks))
	for i := range failed {
		failed[i].Bad = fmt.Sprintf("the metadata leader can't connect to its server; check --address, --listen and the firewall (%v)", p.err)
	}
	return failed
}
