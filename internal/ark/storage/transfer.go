package storage

import (
	"context"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/buffer"
)

// transfer identifies a version of a chunk in flight to the successor. It includes the chain version, as the successor
// refuses messages of an older one.
type transfer struct {
	chain     uint64
	chunk     chain.ChunkID
	version   chain.Version
	delegated bool // it is for another replica's successor
}

// transfer runs send in the background, unless the same version is already in flight. send returns when the message has
// arrived or the link has failed; the chain resends what is lost. ctx is that of the data's first pieces, or nil.
// t.mu is held.
func (t *target) transfer(m *chain.Message, ctx *wire.IdleContext, send func(context.Context)) {
	k := transfer{m.Chain, m.Chunk, m.Record.Version, false}
	if _, ok := t.sending[k]; ok || t.s.ctx.Err() != nil {
		return
	}
	if ctx == nil {
		ctx = wire.WithIdleTimeout(t.s.ctx, callTimeout)
	}
	t.sending[k] = ctx
	t.s.tasks.Go(func() {
		defer ctx.Cancel()
		send(ctx)
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.sending, k)
	})
}

// track has a later version of the chain cancel a transfer that another replica has asked for, until stop is called.
func (t *target) track(m *chain.Message, ctx *wire.IdleContext) (stop func()) {
	k := transfer{m.Chain, m.Chunk, m.Record.Version, true}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sending[k] = ctx
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.sending[k] == ctx {
			delete(t.sending, k)
		}
	}
}

// noteTransfers tells the chain which transfers are still running. t.mu is held.
func (t *target) noteTransfers(now int64) {
	if now-t.noted < times.Resend/2 {
		return
	}
	t.noted = now
	for k, ctx := range t.sending {
		if k.chain != t.chain.Version || k.delegated {
			continue
		}
		moving := ctx.MovedWithin(transitWindow)
		if moving {
			t.lastTransit = now
		}
		t.core.InTransit(now, k.chunk, k.version, moving)
	}
}

// sendStored sends a message with the whole data of a version. Corrupt data are sent as lost: both targets then repair
// the chunk from any replica that has it.
func (t *target) sendStored(ctx context.Context, link *wire.Link, m *chain.Message) {
	deadline := time.Now().Add(callTimeout)
	select {
	case <-t.disk.Written(t.id, m.Chunk):
	case <-ctx.Done():
		return
	}
	known := t.knownChain()
	next, _ := known.Member(m.To)
	one := stored{t: t, link: link, m: m, deadline: deadline, moves: m.Kind == chain.Copy && next.Joining != 0}
	one.healing = next.Joining == topology.Heal || known.Replicas() < known.ReplicationFactor()
	if one.moves {
		source, ok := t.sources.acquire(ctx, known.Sources())
		if !ok {
			return
		}
		defer t.sources.release(source)
		if source != t.id && one.delegate(source) {
			return
		}
	}
	one.send(ctx)
}

// stored is a message whose data are to be read from a target's disk.
type stored struct {
	t        *target
	link     *wire.Link
	m        *chain.Message
	deadline time.Time // for its turn; the successor would take an older message for a replay

	moves, healing bool // it is for a new replica; and that restores redundancy
}

// send reads the data within the rate and concurrency limits, and sends them. It returns false if another replica
// should try.
func (o stored) send(ctx context.Context) bool {
	t, m := o.t, o.m
	rate := func() float64 {
		return t.disk.yield.rate(t.s.now(), t.s.shares.between(t.s.cfg.Router, t.id.Slot(), m.To.Slot()), o.healing)
	}
	waiting, cancel := context.WithDeadline(ctx, o.deadline)
	defer cancel()
	if o.moves && !t.pace.wait(waiting, max(t.disk.Describe(t.id, m.Chunk).Length, minMoveBytes), rate) {
		return true // the chain resends it
	}
	room := t.disk.copies
	if m.Kind == chain.Update {
		room = t.disk.urgent
	}
	if room.Acquire(waiting, 1) != nil {
		return true
	}
	defer room.Release(1)
	if t.knownChain().Version > m.Chain {
		return true
	}
	c := t.disk.Version(t.id, m.Chunk, m.Record.Version)
	if c == nil {
		return false // it has been replaced
	}
	began := time.Now()
	data, err := c.Read(0, int(c.Length()))
	if c.Release(); err != nil && m.From != t.id {
		return false
	}
	defer buffer.Put(data.Bytes)
	p := &wire.ForwardRequest{Message: *m, Sum: data.Sum}
	if p.Message.Change.Lost = err != nil; o.moves {
		t.disk.counters.moved.Add(int64(len(data.Bytes)))
	}
	// A copy is answered once the successor has written it.
	if _, err = o.link.Call(ctx, wire.KindForward, p, data.Bytes, nil, nil); o.moves && err == nil {
		t.disk.yield.noteCopy(max(int64(len(data.Bytes)), minMoveBytes), time.Since(began))
	}
	return err == nil
}
