package chain

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// A target keeps a chunk in memory only while it is dirty, is being resynced, or was used since the last Tick. The host has
// all others.

// find returns a chunk, or nil if there is none.
func (t *Target) find(id ChunkID) *chunk {
	if c := t.chunks[id]; c != nil {
		return c
	}
	s := t.host.Lookup(id)
	if s.Committed.Version == (Version{}) {
		return nil
	}
	c := t.add(id)
	c.committed, c.lost, c.verifiedIn = s.Committed, s.Lost, s.VerifiedIn
	if _, ok := t.verifiedRange(id); ok {
		c.verifiedIn = t.chain.Version
	}
	if t.resync != nil && t.resync.hasPassed(id) {
		c.syncedIn = t.chain.Version
	}
	return c
}

// chunk is like find, but returns an empty chunk if there is none.
func (t *Target) chunk(id ChunkID) *chunk {
	if c := t.find(id); c != nil {
		return c
	}
	return t.add(id)
}

func (t *Target) add(id ChunkID) *chunk {
	c := &chunk{id: id, listIndex: len(t.list)}
	t.chunks[id], t.list = c, append(t.list, c)
	return c
}

// unlink removes a chunk from the target's memory only.
func (t *Target) unlink(c *chunk) {
	t.resync.done(c)
	n := len(t.list) - 1
	t.list[c.listIndex], t.list[n].listIndex = t.list[n], c.listIndex
	t.list[n] = nil
	t.list = t.list[:n]
	delete(t.chunks, c.id)
}

// unlinkIdle drops the chunks that the host can supply again.
func (t *Target) unlinkIdle() {
	for _, c := range slices.Backward(t.list) { // as removing a chunk moves the last one into its place
		if c.pending == nil && c.resyncIndex == 0 && len(c.writes)+len(c.reads) == 0 {
			t.unlink(c)
		}
	}
}

// tombstone is a removal that is to be forgotten after Times.Retention.
type tombstone struct {
	id      ChunkID
	version Version
	at      int64
}

// expireTombstones removes the tombstones that are older than Times.Retention, a page at a time.
func (t *Target) expireTombstones() {
	var ids []ChunkID
	for _, g := range t.tombstones {
		if t.expiring || len(ids) == pageChunks || t.now-g.at <= t.times.Retention {
			break
		}
		ids = append(ids, g.id)
	}
	if len(ids) == 0 {
		return
	}
	t.expiring = true
	t.host.Load(ids, func(now int64) {
		if t.now, t.expiring = now, false; !t.canServe(t.chain.Version) {
			return
		}
		for _, g := range t.tombstones[:len(ids)] {
			t.expire(g)
		}
		t.tombstones = t.tombstones[len(ids):]
		t.expireTombstones()
	})
}

func (t *Target) expire(g tombstone) {
	c := t.find(g.id)
	if c == nil || c.pending != nil || c.committed.Version != g.version {
		return
	}
	t.since = max(t.since, c.committed.At+1)
	t.host.Barrier(0, t.since)
	t.remove(c)
}

// listPage has visit called with the chunks from a name on, unless the chain has changed by then. next is where the following
// page starts; "" after the last.
func (t *Target) listPage(from ChunkID, visit func(ids []ChunkID, next ChunkID)) {
	version := t.chain.Version
	t.host.List(from, pageChunks, func(now int64, ids []ChunkID, next ChunkID) {
		if t.now = now; t.chain.Version == version && t.state <= topology.Syncing {
			visit(ids, next)
		}
	})
}
