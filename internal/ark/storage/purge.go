package storage

import (
	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/lists"
)

// purge removes the chunks of files, as the head of their chain.
func (s *Server) purge(r *wire.Request, p *wire.PurgeRequest) error {
	if s.foreign(p.FileSystem) {
		return wire.ErrForeign
	}
	t := s.targets.forClients(p.Chain)
	if t == nil || !t.current() {
		return wire.Refused(wire.NotReady, "chain %d is not on this server", p.Chain)
	}
	s.tasks.Go(func() {
		prefixes := lists.Map(p.Inodes, wire.ChunkPrefix)
		writes := t.newOwnWrites()
		for _, chunk := range t.disk.Chunks(t.id, prefixes...) {
			writes.start(chain.Write{Chunk: chunk, Change: chain.Change{Remove: true}}, func() {})
		}
		writes.reply(r, nil)
	})
	return nil
}

// ownWrites are the writes that the head of a chain makes for a purge or a trim.
type ownWrites struct {
	t       *target
	running concurrent.Semaphore
	failed  bool // guarded by t.mu
}

func (t *target) newOwnWrites() *ownWrites {
	return &ownWrites{t: t, running: make(concurrent.Semaphore, purgesAtOnce)}
}

// start begins a write once there is room for it. committed is called with the target's lock held.
func (o *ownWrites) start(w chain.Write, committed func()) {
	t := o.t
	o.running.Lock()
	t.request(w.Chunk, func(a chain.Answer) {
		o.failed = o.failed || a.Outcome != chain.OK
		if !o.failed {
			committed()
		}
		o.running.Unlock()
	}, func(now int64, c *call) {
		w.Request = chain.Request{Client: 1<<63 | t.disk.number, Seq: t.s.seq.Add(1), IssuedAt: t.clusterTime}
		w.Chain, w.From = t.chain.Version, c
		t.core.Write(now, w)
	})
}

// reply waits for all writes, and answers the request that they were for.
func (o *ownWrites) reply(r *wire.Request, response any) {
	for range purgesAtOnce {
		o.running.Lock()
	}
	if o.failed || o.t.broken() {
		r.Refuse(wire.Refused(wire.NotReady, "chain %d has changed", o.t.id.Chain()))
		return
	}
	r.Reply(response, nil, nil)
}
