package storage

import (
	"context"

	"gopherwood/internal/ark/buffer"
	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/wire"
)

// transfer is a version of a chunk on its way to the next target, in a version of the chain: what is from an older one
// is not taken there.
type transfer struct {
	chain   uint64
	chunk   chain.ChunkID
	version chain.Version
}

// transfer runs send, which returns when a message has arrived or the link has failed, unless the same one is still on
// its way. What doesn't arrive is sent again by the chain. t.mu is held.
func (t *target) transfer(m *chain.Message, send func(context.Context)) {
	k := transfer{m.Chain, m.Chunk, m.Record.Version}
	if _, ok := t.sending[k]; ok || t.s.ctx.Err() != nil {
		return
	}
	ctx := wire.WithIdleTimeout(t.s.ctx, callTime)
	t.sending[k] = ctx
	t.s.tasks.Go(func() {
		defer ctx.Cancel()
		send(ctx)
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.sending, k)
	})
}

// noteTransfers tells the chain what is slow, and not lost. t.mu is held.
func (t *target) noteTransfers(now int64) {
	if now-t.noted < times.Resend/2 {
		return
	}
	t.noted = now
	for k, ctx := range t.sending {
		if k.chain == t.chain.Version && ctx.MovedWithin(movedLately) {
			t.moving = now
			t.core.InTransit(now, k.chunk, k.version)
		}
	}
}

// sendStored sends a message with all data of a version, once there is time to read them. Corrupt data are sent as
// lost: both targets then repair the chunk from whoever has it.
func (t *target) sendStored(ctx context.Context, link *wire.Link, p *wire.Passed) {
	m := &p.Message
	select {
	case <-t.disk.Written(t.id, m.Chunk):
	case <-ctx.Done():
		return
	}
	known := t.knownChain()
	next, _ := known.Member(m.To)
	moves := m.Kind == chain.Copy && next.Joining != 0
	rate := func() float64 { return t.s.shares.between(t.s.cfg.Chart, t.id.Slot().Server(), m.To.Slot().Server()) }
	if moves && !t.pace.wait(ctx, max(t.disk.Describe(t.id, m.Chunk).Length, minMoveBytes), rate) {
		return
	}
	room := t.disk.copies
	if m.Kind == chain.Update {
		room = t.disk.urgent
	}
	if room.Acquire(ctx, 1) != nil {
		return
	}
	defer room.Release(1)
	if t.knownChain().Version != m.Chain {
		return
	}
	c := t.disk.Version(t.id, m.Chunk, m.Record.Version)
	if c == nil {
		return // it has been replaced
	}
	data, err := c.Read(0, int(c.Length()))
	c.Release()
	m.Change.Lost, p.Sum = err != nil, data.Sum
	if moves {
		t.disk.counters.moved.Add(int64(len(data.Bytes)))
	}
	_, _ = link.Call(ctx, wire.Pass, p, data.Bytes, nil, nil) // a copy is answered when it is written there
	buffer.Put(data.Bytes)
}
