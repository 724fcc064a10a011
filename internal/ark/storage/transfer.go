package storage

import (
	"context"
	"time"

	"gopherwood/internal/ark/buffer"
	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// transfer identifies a version of a chunk in flight to the successor. It includes the chain version, as the successor
// refuses messages of an older one.
type transfer struct {
	chain   uint64
	chunk   chain.ChunkID
	version chain.Version
}

// transfer runs send in the background, unless the same version is already in flight. send returns when the message has
// arrived or the link has failed; the chain resends what is lost. t.mu is held.
func (t *target) transfer(m *chain.Message, send func(context.Context)) {
	k := transfer{m.Chain, m.Chunk, m.Record.Version}
	if _, ok := t.sending[k]; ok || t.s.ctx.Err() != nil {
		return
	}
	ctx := wire.WithIdleTimeout(t.s.ctx, callTimeout)
	t.sending[k] = ctx
	t.s.tasks.Go(func() {
		defer ctx.Cancel()
		send(ctx)
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.sending, k)
	})
}

// noteTransfers tells the chain which transfers are slow but making progress. t.mu is held.
func (t *target) noteTransfers(now int64) {
	if now-t.noted < times.Resend/2 {
		return
	}
	t.noted = now
	for k, ctx := range t.sending {
		if k.chain != t.chain.Version {
			continue
		}
		moving := ctx.MovedWithin(transitWindow)
		if moving {
			t.lastTransit = now
		}
		t.core.InTransit(now, k.chunk, k.version, moving)
	}
}

// sendStored sends a message with the whole data of a version, read from disk within the rate and concurrency limits.
// Corrupt data are sent as lost: both targets then repair the chunk from any replica that has it.
func (t *target) sendStored(ctx context.Context, link *wire.Link, p *wire.ForwardRequest) {
	m := &p.Message
	select {
	case <-t.disk.Written(t.id, m.Chunk):
	case <-ctx.Done():
		return
	}
	known := t.knownChain()
	next, _ := known.Member(m.To)
	moves := m.Kind == chain.Copy && next.Joining != 0
	healing := next.Joining == topology.Heal || known.Replicas() < known.ReplicationFactor()
	rate := func() float64 {
		limit, sharing := t.s.shares.between(t.s.cfg.Router, t.id.Slot(), m.To.Slot())
		return t.disk.yield.rate(t.s.now(), limit, sharing, healing)
	}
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
	began := time.Now()
	data, err := c.Read(0, int(c.Length()))
	c.Release()
	m.Change.Lost, p.Sum = err != nil, data.Sum
	if moves {
		t.disk.counters.moved.Add(int64(len(data.Bytes)))
	}
	_, err = link.Call(ctx, wire.KindForward, p, data.Bytes, nil, nil) // a copy is answered once the successor has written it
	if moves && err == nil {
		t.disk.yield.noteCopy(max(int64(len(data.Bytes)), minMoveBytes), time.Since(began))
	}
	buffer.Put(data.Bytes)
}
