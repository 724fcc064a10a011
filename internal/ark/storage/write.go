package storage

import (
	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
)

// clientWrite is a write at the head of its chain.
type clientWrite struct {
	*wire.WriteRequest
	call     *call
	release  func() // its row, while it is parked
	response wire.WriteResponse
}

// write submits a client's write. The reply is sent through host.Answer, when the write commits or is refused.
func (t *target) write(r *wire.Request, q *wire.WriteRequest) {
	w := &clientWrite{WriteRequest: q}
	t.request(q.Chunk, func(a chain.Answer) {
		switch w.response.Answer = a; {
		case t.broken():
			w.response = wire.WriteResponse{Answer: moved}
		case a.Outcome == chain.NoSpace && t.s.reclaimable.Load():
			t.s.starved.Store(true)
			w.response = wire.WriteResponse{Answer: chain.Answer{Outcome: chain.Busy}}
		case a.Outcome == chain.NoSpace:
			w.response = wire.WriteResponse{NoSpace: true}
		}
		r.Reply(&w.response, nil, nil)
	}, func(now int64, c *call) {
		w.call = c
		t.submit(now, w)
	})
}

// submit passes a write to the chain. Its data may have taken long to arrive, so it is not refused merely because the
// chain has a new version with the same head, or because the next lease is late. t.mu is held.
func (t *target) submit(now int64, w *clientWrite) {
	current := t.core.Current(now)
	early := w.Version > t.chain.Version || !current && t.chain.Head() == t.id
	if early && wire.IsBulk(len(w.Change.Data)) && now-w.call.at < parkTime {
		w.release = t.disk.Hold(t.id, w.Chunk) // unpark must not wait for the disk
		t.parked = append(t.parked, w)
		return
	}
	if me, _ := t.chain.Member(t.id); current && !me.Fenced && !w.Change.Remove && !w.Change.Whole {
		if w.response = t.refusePartial(w.WriteRequest); w.response != (wire.WriteResponse{}) {
			t.reply(w.call, w.response.Answer)
			return
		}
	}
	t.core.Write(now, chain.Write{ // its Chain is a chain version, whereas w.Chain is an ID
		Request: w.Request, Chain: max(w.Version, t.chain.Version), Chunk: w.Chunk, Change: w.Change, IfVersion: w.IfVersion, From: w.call,
		Truncations: w.Truncations, Expires: w.Expires, Full: !w.Change.Remove && t.full.Load(),
	})
}

// unpark resubmits the writes that wait for a chain version or a lease. t.mu is held.
func (t *target) unpark() {
	parked := t.parked
	t.parked = nil
	for _, w := range parked {
		release := w.release
		t.submit(t.s.now(), w)
		release()
	}
}

// refusePartial returns why a write that builds on a chunk's current data must be refused now, or zero. t.mu is held.
func (t *target) refusePartial(w *wire.WriteRequest) wire.WriteResponse {
	c := t.disk.Describe(t.id, w.Chunk)
	_, paused := t.paused[w.Chunk]
	switch {
	case c.Corrupt && t.irreparable[w.Chunk] == c.Version:
		return wire.WriteResponse{Lost: true}
	case c.Corrupt || paused:
		return wire.WriteResponse{Answer: chain.Answer{Outcome: chain.Busy}}
	}
	return wire.WriteResponse{Short: max(c.Length, c.Pending) < w.MinLength}
}
