package storage

import (
	"context"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/buffer"
)

// host implements chain.Host. Its methods are called with the target's lock held.
type host struct{ *target }

// callback returns a disk completion callback that runs tell with the target's lock held.
func (h host) callback(tell func(now int64)) func() {
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		tell(h.s.now())
	}
}

func (h host) Lookup(id chain.ChunkID) chain.Stored { return h.disk.Lookup(h.id, id) }

func (h host) NoteVerified(id chain.ChunkID, version uint64) { h.disk.NoteVerified(h.id, id, version) }

func (h host) Load(ids []chain.ChunkID, then func(now int64)) {
	h.background(func() { h.withRows(ids, then) })
}

func (h host) List(from chain.ChunkID, limit int, then func(int64, []chain.ChunkID, chain.ChunkID)) {
	h.background(func() {
		ids, next := h.disk.Names(h.id, from, limit), chain.ChunkID("")
		if len(ids) == limit {
			next = after(ids[limit-1])
		}
		h.withRows(ids, func(now int64) { then(now, ids, next) })
	})
}

func (h host) Digest(from, to chain.ChunkID, limit int, then func(int64, chain.Digest, chain.ChunkID)) {
	h.background(func() {
		if h.disk.digests.Acquire(h.s.ctx, 1) != nil {
			return
		}
		began := time.Now()
		d, next := h.disk.Digest(h.id, from, to, limit)
		h.s.cfg.Clients.Rest(began)
		h.disk.digests.Release(1)
		h.withRows(nil, func(now int64) { then(now, d, next) })
	})
}

func (h host) background(do func()) {
	if h.s.ctx.Err() == nil {
		h.s.tasks.Go(do)
	}
}

// withRows loads the rows of some chunks, and then runs tell with the target's lock held, unless that has ended.
func (h host) withRows(ids []chain.ChunkID, tell func(now int64)) {
	defer h.disk.Hold(h.id, ids...)()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closed && !h.broken() {
		tell(h.s.now())
	}
}

func (h host) Persist(ticket uint64, id chain.ChunkID, r *chain.Record, c chain.Change) {
	if h.is(topology.Syncing) && (c.Lost || h.disk.Describe(h.id, id).Version.Compare(r.Version) > 0) {
		h.disk.Quarantine(h.id).Add(id, time.Now()) // what is here may be better than what replaces it
	}
	delete(h.received, id)
	if wire.IsBulk(len(c.Data)) { // the disk and the links may keep smaller data
		h.received[id] = c
	}
	h.disk.counters.written.Add(int64(len(c.Data)))
	h.disk.Persist(h.id, id, r, c, h.callback(func(now int64) { h.core.Persisted(now, ticket, id) }))
}

func (h host) Commit(id chain.ChunkID, v chain.Version) {
	h.disk.Commit(h.id, id, v)
	h.recycle(id)
}

// recycle returns the data of a committed version to the pool. The disk has written them, and the chain has dropped
// them, so only a transfer may still use them. In that case, and for a version that is never committed, they are left
// to the garbage collector.
func (h host) recycle(id chain.ChunkID) {
	c, ok := h.received[id]
	delete(h.received, id)
	u, _ := c.Upload.(*upload)
	if _, relaying := u.stop(0); !ok || relaying {
		return
	}
	for k := range h.sending {
		if k.chunk == id {
			return
		}
	}
	buffer.Put(c.Data)
}

func (h host) Drop(id chain.ChunkID) {
	delete(h.received, id)
	h.disk.Drop(h.id, id)
}

// Remove is called for an expired tombstone, and for a chunk that the source of a resync does not have. Only the
// namespace can tell whether that chunk was deleted or lost, so it is quarantined.
func (h host) Remove(id chain.ChunkID) {
	h.disk.Quarantine(h.id).Add(id, time.Now())
	delete(h.received, id)
	h.disk.Remove(h.id, id)
}

func (h host) Barrier(version uint64, since int64) {
	var done func()
	if version != 0 {
		done = h.callback(func(now int64) { h.core.BarrierDone(now, version) })
	}
	h.disk.Barrier(h.id, since, done)
}

func (h host) Answer(from any, a chain.Answer) { h.reply(from.(*call), a) }

// Send sends a message without waiting, and ignores errors, as the chain resends. A whole change without data, as for a
// syncing successor, is first read from disk.
func (h host) Send(m *chain.Message) {
	linkTo := h.s.cfg.Router.Server
	if m.Kind == chain.Copy {
		linkTo = h.s.cfg.Router.Background
	}
	link := linkTo(m.To.Slot().Server())
	if link == nil || h.broken() {
		return
	}
	p := &wire.ForwardRequest{Message: *m, Sum: sum.All(m.Change.Offset, len(m.Change.Data), m.Change.Sums)}
	switch {
	case m.Change.Whole && !m.Change.Remove && m.Change.Data == nil && (m.Kind == chain.Copy || m.Kind == chain.Update):
		h.transfer(m, nil, func(ctx context.Context) { h.sendStored(ctx, link, &p.Message) })
	case wire.IsBulk(len(m.Change.Data)):
		u, _ := m.Change.Upload.(*upload)
		relaying, _ := u.stop(m.To)
		h.transfer(m, relaying, func(ctx context.Context) {
			if relaying != nil {
				u.sending.Wait()
				p.Relayed = u.relayed
			}
			h.forward(ctx, link, p)
		})
	default:
		link.Post(wire.KindForward, p, m.Change.Data)
	}
}

// forward sends a message with the data that have not been relayed, and with all if the successor has dropped those.
func (h host) forward(ctx context.Context, link *wire.Link, p *wire.ForwardRequest) {
	data := p.Message.Change.Data[p.Relayed.Bytes:]
	measured := h.s.cfg.Router.Uploads.Begin(p.Message.To.Slot().Server(), len(data))
	_, err := link.Call(ctx, wire.KindForward, p, data, nil, nil)
	measured.End(err == nil)
	if err != nil && p.Relayed.Bytes > 0 {
		p.Relayed = wire.Prefix{}
		h.forward(ctx, link, p)
	}
}
