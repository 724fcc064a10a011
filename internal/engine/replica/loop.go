package replica

import (
	"runtime"
	"time"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
)

// loop steps the node. Everything that happened since the last round is taken at once: batches form by themselves.
func (r *Replica) loop() {
	pacer := newPacer(r.cfg.Tick)
	defer pacer.Stop()
	defer r.echo.disarm()
	var alarm alarm
	var work batchOfEvents
	var chunks []*node.Chunk
	var passes []pass
	for r.ctx.Err() == nil {
		select {
		case <-r.inbox.wake:
		case <-pacer.C:
		case <-alarm.rings:
			alarm.atMs = 0
		case <-r.ctx.Done():
			return
		}
		r.echo.disarm()
		r.freshness.lease.Store(nil) // what follows may commit entries
		runtime.Gosched()            // whoever woke the loop made it run next; let those who are ready too put their commands into the same batch
		takeTicks(r, pacer.due())
		r.inbox.take(&work)
		ticket := r.freshness.startRound()
		r.readClock() // after take, so that no message seems to have arrived before it was sent
		for _, m := range work.messages {
			if body, ok := m.Notice(peer.TopicList); ok {
				r.lists.receive(m.From, body)
			}
			if r.following.Wants(m) && r.node.Leadership().Leader == r.dir.ID.RaftID {
				r.following.Received(m, r.node.Leadership().Term, r.timing.Now)
			}
			r.node.Deliver(m)
		}
		for _, rec := range work.persisted {
			if r.cfg.Observer != nil {
				r.timing.Persisted(rec)
			}
			r.node.Persisted(rec)
		}
		r.calls = work.calls
		for len(r.calls) > 0 {
			f := r.calls[0]
			r.calls = r.calls[1:]
			f.run()
		}
		if r.stopsOnFault() {
			return
		}
		chunks, passes = r.takeChunks(chunks, passes)
		for _, b := range passes { // before the commands that come behind them
			if err := r.node.BarrierAfter(b.after, b.w); err != nil {
				b.w.Done(nil, err)
			}
		}
		for _, c := range chunks {
			r.node.Submit(c)
		}
		interval := r.freshness.interval(&r.cfg, r.timing.Now.Sub(r.published.base))
		r.node.Refresh(interval.Milliseconds(), ticket)
		alarm.set(r.node.Flush(), r.published.base)
		if r.stopsOnFault() {
			return
		}
		r.writer.kick()
		pacer.sleep(r.node.IdleTicks())
		r.freshness.update(r.node, r.timing.Now)
		r.echo.arm(&work, r.node.Leadership)
	}
}

// alarm wakes the loop between two ticks.
type alarm struct {
	rings <-chan time.Time
	atMs  int64 // 0: it is not set
}

// set makes the alarm ring no later than atMs after base, unless atMs is 0.
func (a *alarm) set(atMs int64, base time.Time) {
	if atMs == 0 || a.atMs != 0 && a.atMs <= atMs {
		return
	}
	a.atMs, a.rings = atMs, time.After(time.Until(base.Add(duration(atMs))))
}

// stopsOnFault stops the replica if the node has found a fault, and reports whether it has.
func (r *Replica) stopsOnFault() bool {
	fault := r.node.Fault()
	if fault != nil {
		r.fatal(r.dir.Faulted(fault))
	}
	return fault != nil
}

func (r *Replica) readClock() {
	r.timing.Now = time.Now()
	r.node.Now(r.timing.Now.UnixMilli(), r.timing.Now.Sub(r.published.base).Milliseconds())
}

// takeChunks takes what Propose and Barrier have collected. What it returned last is used again.
func (r *Replica) takeChunks(chunks []*node.Chunk, passes []pass) ([]*node.Chunk, []pass) {
	clear(chunks)
	clear(passes)
	chunks, passes = chunks[:0], passes[:0]
	p := &r.proposals
	p.mu.Lock()
	chunks = append(chunks, p.full...)
	clear(p.full)
	p.full = p.full[:0]
	if p.open != nil {
		chunks = append(chunks, p.open)
		p.open = nil
	}
	p.passes, passes = passes, p.passes
	p.mu.Unlock()
	if r.cfg.Observer != nil && len(chunks) > 0 {
		r.observeTaken(chunks)
	}
	return chunks, passes
}

// observeTaken notes that chunks were taken.
func (r *Replica) observeTaken(chunks []*node.Chunk) {
	count, taken := 0, r.timing.Now.Sub(r.published.base)
	for _, c := range chunks {
		count += len(c.Waiters)
		c.TakenNs = int64(taken)
	}
	r.cfg.Observer.Taken(count, taken-time.Duration(chunks[0].BeganNs))
}
