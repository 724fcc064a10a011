package storage

import (
	"cmp"
	"slices"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/buffer"
)

// inspect runs do on another goroutine. It serves the requests of fsck and of repairs, which address one replica and
// not its chain.
func (s *Server) inspect(id topology.TargetID, do func(*target)) error {
	t := s.targets.usable(id)
	if t == nil {
		return errNoReplica(id)
	}
	s.tasks.Go(func() { do(t) })
	return nil
}

func errNoReplica(id topology.TargetID) error {
	return wire.Refused(wire.NotReady, "this server has no working replica of chain %d", id.Chain())
}

func (s *Server) serveList(r *wire.Request, q *wire.ListRequest) error {
	return s.inspect(q.Target, func(t *target) {
		limit := listChunks
		if q.Verify {
			limit = verifyChunks
		}
		version := t.knownChain().Version
		a := &wire.Inventory{Current: t.current(), ServedAt: t.disk.SummaryOf(t.id).ServedAt}
		a.Chunks = t.disk.List(t.id, q.From, q.To, limit)
		a.Current = a.Current && t.knownChain().Version == version // otherwise a resync may have removed some
		more := len(a.Chunks) == limit
		if q.Verify {
			n := t.verifyInventory(a)
			a.Chunks, more = a.Chunks[:n], more || n < len(a.Chunks)
		}
		if more {
			a.Next = after(a.Chunks[len(a.Chunks)-1].Chunk)
		}
		quarantined := t.disk.Quarantine(t.id).List(q.From, cmp.Or(a.Next, q.To), listChunks)
		if len(quarantined) == listChunks {
			a.Next = after(quarantined[listChunks-1].Chunk)
			a.Chunks = slices.DeleteFunc(a.Chunks, func(l chain.Listed) bool { return l.Chunk > a.Next })
		}
		if a.Chunks = append(a.Chunks, quarantined...); t.broken() {
			r.Refuse(errNoReplica(t.id))
			return
		}
		r.Reply(a, nil, nil)
	})
}

// after returns a key that sorts after a chunk and its quarantined versions, and before the next chunk.
func after(id chain.ChunkID) chain.ChunkID { return id + "\xff" }

// verifyInventory reads and repairs the first chunks of an inventory, for about verifyTime. It returns how many.
func (t *target) verifyInventory(a *wire.Inventory) int {
	if t.disk.checks.Acquire(t.s.ctx, 1) != nil {
		a.Current = false
		return len(a.Chunks)
	}
	defer t.disk.checks.Release(1)
	began := time.Now()
	for i, l := range a.Chunks {
		if l.Corrupt || !t.verify(l.Chunk) {
			_ = (&repair{t: t, id: l.Chunk, pause: true}).run() // the table shows whether this or another repair has succeeded
			now := t.disk.Describe(t.id, l.Chunk)
			if a.Chunks[i].Corrupt = now.Corrupt; !now.Corrupt {
				a.Chunks[i] = now
				a.Repaired++
			}
		}
		if time.Since(began) > verifyTime {
			return i + 1
		}
	}
	return len(a.Chunks)
}

func (s *Server) serveFetch(r *wire.Request, q *wire.FetchRequest) error {
	return s.inspect(q.Target, func(t *target) {
		if err := check(q.Chunk, q.Offset, max(q.Bytes, 0)); err != nil {
			r.Refuse(err)
			return
		}
		a, data := t.fetch(q)
		r.Reply(&a, data, func() { buffer.Put(data) })
	})
}

// fetch reads a version of a chunk from the replica or from its quarantine. The data come from package buffer.
func (t *target) fetch(q *wire.FetchRequest) (a wire.FetchResponse, data []byte) {
	if q.Pause {
		t.mu.Lock()
		t.paused[q.Chunk] = time.Now().Add(pauseWrites)
		t.mu.Unlock()
	}
	copies := t.disk.Quarantine(t.id).Versions(q.Chunk, q.Version)
	if c := t.disk.Version(t.id, q.Chunk, q.Version); c != nil {
		copies = append(copies, c)
	}
	for _, c := range slices.Backward(copies) {
		if !a.OK {
			if got, err := c.Read(q.Offset, q.Bytes); err == nil {
				a, data = wire.FetchResponse{OK: true, Length: c.Length(), Sum: got.Sum}, got.Bytes
			}
		}
		c.Release()
	}
	return a, data
}

func (s *Server) serveRelease(r *wire.Request, q *wire.ReleaseRequest) error {
	return s.inspect(q.Target, func(t *target) {
		for _, l := range q.Chunks {
			t.disk.Quarantine(t.id).Delete(l)
		}
		r.Reply(nil, nil, nil)
	})
}
