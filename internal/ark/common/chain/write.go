package chain

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// Write handles a client's write. Only the head accepts it.
func (t *Target) Write(now int64, w Write) {
	t.now = now
	if !t.canServe(w.Chain) || t.chain.Head() != t.id || !t.chain.Writable() || t.fenced {
		t.host.Answer(w.From, Answer{Outcome: Moved})
		return
	}
	c := t.chunk(w.Chunk)
	t.accept(c, w)
	t.unlinkIfEmpty(c)
}

// unlinkIfEmpty drops an entry that was created only by looking the chunk up.
func (t *Target) unlinkIfEmpty(c *chunk) {
	if c.pending == nil && c.committed.Version == (Version{}) && t.chunks[c.id] == c {
		t.unlink(c)
	}
}

// accept starts a write, answers it, or queues it behind the pending one.
func (t *Target) accept(c *chunk, w Write) {
	if w.Trim {
		t.trim(c, w)
		return
	}
	last := c.committed
	if last.Version == (Version{}) {
		last.Since = t.since
	}
	if last.has(w.Request) {
		t.replyCommitted(w.From, &last)
		return
	}
	if c.pending != nil {
		t.wait(c, w)
		return
	}
	if w.Expires != 0 && t.clusterTime > w.Expires {
		t.host.Answer(w.From, Answer{Outcome: Expired, Time: t.clusterTime})
		return
	}
	if w.IssuedAt < last.Since || last.Removed && w.IssuedAt <= last.At || w.IfVersion != nil && *w.IfVersion != last.base() {
		t.host.Answer(w.From, Answer{Outcome: Late, Time: max(t.clusterTime, last.Since, last.At+1)})
		return
	}
	if w.Full {
		t.host.Answer(w.From, Answer{Outcome: NoSpace})
		return
	}
	r := last.next(Version{t.chain.Version, t.seq + 1}, w.Request, w.Change.Remove, t.clusterTime, t.clusterTime-t.times.Retention*microseconds)
	t.start(c, r, w)
}

// start creates a chunk's pending version, at the head.
func (t *Target) start(c *chunk, r Record, w Write) {
	t.seq++
	r.Truncations = max(r.Truncations, w.Truncations)
	t.persist(c, &pendingVersion{Record: r, base: c.committed.base(), change: w.Change, safe: true, waiters: []any{w.From}})
	t.advance(c)
}

// trim is accept for Write.Trim.
func (t *Target) trim(c *chunk, w Write) {
	switch r := c.committed; {
	case c.pending != nil && len(c.writes) == maxWaiting:
		t.host.Answer(w.From, Answer{Outcome: Busy})
	case c.pending != nil:
		c.writes = append(c.writes, w)
	case r.gone() || r.Truncations >= w.Truncations:
		t.replyCommitted(w.From, &r)
	default:
		r.Version, r.At = Version{t.chain.Version, t.seq + 1}, max(t.clusterTime, r.At)
		t.start(c, r, w)
	}
}

// wait queues a write to a dirty chunk. A client that retries keeps a single place in the queue.
func (t *Target) wait(c *chunk, w Write) {
	if c.pending.has(w.Request) {
		c.pending.waiters = append(c.pending.waiters, w.From)
		return
	}
	if i := slices.IndexFunc(c.writes, func(o Write) bool { return o.Client == w.Client && !o.Trim }); i >= 0 {
		if c.writes[i].Seq <= w.Seq {
			c.writes[i] = w
		}
		return
	}
	if len(c.writes) == maxWaiting {
		t.host.Answer(w.From, Answer{Outcome: Busy})
		return
	}
	c.writes = append(c.writes, w)
}

// Read handles a client's read. If the chunk is dirty, the read waits for the commit.
func (t *Target) Read(now int64, r Read) {
	a := t.TryRead(now, r)
	if c := t.chunks[r.Chunk]; a.Outcome == Busy && len(c.reads) < maxWaiting {
		c.reads = append(c.reads, r)
		return
	}
	t.host.Answer(r.From, a)
}

// TryRead is Read without waiting: it returns the answer, which is Busy if the chunk is dirty.
func (t *Target) TryRead(now int64, r Read) Answer {
	t.now = now
	if !t.canServe(r.Chain) || t.state != topology.Serving || t.fenced {
		return Answer{Outcome: Moved}
	}
	switch c := t.find(r.Chunk); {
	case c == nil:
		return Answer{Time: t.clusterTime}
	case c.pending == nil:
		return t.committedAnswer(&c.committed)
	}
	return Answer{Outcome: Busy}
}

// replyCommitted answers a client with a committed version.
func (t *Target) replyCommitted(from any, r *Record) { t.host.Answer(from, t.committedAnswer(r)) }

func (t *Target) committedAnswer(r *Record) Answer {
	time := r.At
	if r.Removed {
		time++ // the client's next request must be issued after the removal
	}
	return Answer{Version: r.base(), Time: max(t.clusterTime, time)}
}

// advance takes the next step, if any, for a chunk's pending version: it forwards it, sends Safe, or commits.
func (t *Target) advance(c *chunk) {
	v := c.pending
	if v == nil || !t.canServe(t.chain.Version) || t.state == topology.Syncing && c.verifiedIn != t.chain.Version {
		return
	}
	next := t.chain.Successor(t.id)
	safe := v.durable && v.safe
	if safe && (v.copy || next.Target == 0 || v.acked) {
		if !v.copy && !t.chain.Writable() {
			t.hold(c)
			return
		}
		t.commit(c, next.State == topology.Syncing && v.acked)
		return
	}
	if next.Target == 0 || v.copy {
		return
	}
	if safe && v.waitingSince == 0 {
		v.waitingSince = t.now
	}
	switch {
	case v.sent == 0 || t.now-v.sent >= t.resendAfter(v.tries):
		m := &Message{Kind: Update, To: next.Target, Chunk: c.id, Record: v.Record, Base: v.base, Change: v.change, Safe: safe}
		if next.State == topology.Syncing {
			m.Change = t.changeForSyncing(c)
		}
		v.sent, v.notified = t.now, safe
		v.tries++
		t.send(m)
	case safe && !v.notified:
		v.notified = true
		t.send(&Message{Kind: Safe, To: next.Target, Chunk: c.id, Record: Record{Version: v.Version}})
	}
}

// resendAfter backs off, so as not to overload a slow successor.
func (t *Target) resendAfter(tries int) int64 {
	return min(t.times.Resend<<min(tries, 5), t.times.SuccessorTimeout/2)
}

// hold leaves a version pending while the chain is read-only: the members that are offline count as current, and may
// not have it. The resync that makes the chain writable again does not wait for the commit.
func (t *Target) hold(c *chunk) {
	switch v := c.pending; {
	case t.state == topology.Syncing && !v.notified:
		v.notified = true
		t.send(&Message{Kind: Ack, To: t.chain.Predecessor(t.id), Chunk: c.id, Record: Record{Version: v.Version}})
	case v.acked:
		c.syncedIn = t.chain.Version
		t.resync.done(c)
	}
}

// InTransit tells the target, several times per Times.Resend, that the host is still sending a version, and whether its
// data have moved lately. It is not resent meanwhile, so a pause on a congested link does not end the first attempt.
// During that attempt, a successor that receives data does not count as silent.
func (t *Target) InTransit(now int64, id ChunkID, version Version, moving bool) {
	t.now = now
	c := t.chunks[id]
	if c == nil || c.pending == nil || c.pending.Version != version || c.pending.sent == 0 {
		return
	}
	if c.pending.sent = now; c.pending.tries <= 1 {
		t.keepWaiting(c, moving)
	}
}

// keepWaiting has the predecessor wait for a pending version, too, until the successor counts as silent.
func (t *Target) keepWaiting(c *chunk, progress bool) {
	v := c.pending
	if progress && v.waitingSince > 0 {
		v.waitingSince = t.now
	}
	if progress && t.resync != nil {
		t.resync.heard = t.now
	}
	predecessor, silent := t.chain.Predecessor(t.id), t.now-v.waitingSince > t.times.SuccessorTimeout
	if predecessor != 0 && v.safe && (progress || !silent) && t.chain.Min > 0 { // Min: all members know the message
		t.send(&Message{Kind: Slow, To: predecessor, Chunk: c.id, Record: Record{Version: v.Version}})
	}
}

// commit commits a chunk's pending version, acknowledges it to the predecessor, and resumes the waiting requests.
// At the head it answers the client. copied means that a syncing successor has received the whole chunk.
func (t *Target) commit(c *chunk, copied bool) {
	v := c.pending
	t.clearPending(c)
	c.committed = v.Record
	if v.change.Whole {
		c.lost = v.change.Lost
	}
	t.host.Commit(c.id, v.Version)
	if copied {
		c.syncedIn = t.chain.Version
		t.resync.done(c)
	}
	if v.Removed {
		t.tombstones = append(t.tombstones, tombstone{c.id, v.Version, t.now})
	}
	if predecessor := t.chain.Predecessor(t.id); predecessor != 0 {
		kind := Ack
		if v.copy {
			kind = Same
		}
		t.send(&Message{Kind: kind, To: predecessor, Chunk: c.id, Record: Record{Version: v.Version}})
	}
	for _, from := range v.waiters {
		t.replyCommitted(from, &c.committed)
	}
	reads := c.reads
	c.reads = nil
	for _, r := range reads {
		t.Read(t.now, r)
	}
	for c.pending == nil && len(c.writes) > 0 {
		w := c.writes[0]
		c.writes = c.writes[1:]
		t.Write(t.now, w)
	}
}

// refuse answers Moved to the requests that wait for a chunk, and that this target can no longer serve.
func (t *Target) refuse(c *chunk) {
	for _, from := range c.pending.waiters {
		t.host.Answer(from, Answer{Outcome: Moved})
	}
	for _, w := range c.writes {
		t.host.Answer(w.From, Answer{Outcome: Moved})
	}
	c.pending.waiters, c.writes = nil, nil
	if t.state != topology.Serving {
		for _, r := range c.reads {
			t.host.Answer(r.From, Answer{Outcome: Moved})
		}
		c.reads = nil
	}
}

// Persisted tells the target that a version passed to Host.Persist is durable.
func (t *Target) Persisted(now int64, ticket uint64, id ChunkID) {
	t.now = now
	if c := t.chunks[id]; c != nil && c.pending != nil && c.pending.ticket == ticket {
		c.pending.durable = true
		t.advance(c)
	}
}

// Receive handles a message from the predecessor or the successor.
func (t *Target) Receive(now int64, m *Message) {
	t.now = now
	if (m.Chain > t.chain.Version || m.Chain == t.chain.Version && now > t.leaseEnd) && len(t.early) < maxEarly {
		t.early = append(t.early, m)
		return
	}
	if !t.canServe(m.Chain) {
		return // it will be resent
	}
	switch m.From {
	case t.chain.Predecessor(t.id):
		if t.replays.fresh(m.Seq) {
			t.fromPredecessor(m)
		}
	case t.chain.Successor(t.id).Target:
		if t.resync != nil {
			t.resync.heard = now
		}
		if m.Kind == SameRange || m.Kind == RangeDiffers {
			t.handleRangeResult(m)
		} else if c := t.chunks[m.Chunk]; c != nil {
			t.fromSuccessor(c, m)
		}
	}
}

func (t *Target) fromPredecessor(m *Message) {
	switch m.Kind {
	case Update:
		t.handleUpdate(m)
	case Safe:
		t.handleSafe(m)
	case Compare, CompareRange, Copy, ResyncDone:
		if t.state == topology.Syncing {
			t.handleResync(m)
		}
	}
}

// handleSafe notes that a version is durable on all predecessors. Its Update, which is larger, may not have arrived
// yet.
func (t *Target) handleSafe(m *Message) {
	c, v := t.find(m.Chunk), m.Record.Version
	switch {
	case c != nil && c.pending != nil && c.pending.Version == v:
		c.pending.safe = true
		t.advance(c)
	case (c == nil || c.committed.Version.Compare(v) < 0) && len(t.safe) < maxEarly:
		t.safe[m.Chunk] = v
	}
}

// handleUpdate handles a pending version from the predecessor.
func (t *Target) handleUpdate(m *Message) {
	if t.state == topology.Syncing && !m.Change.Whole && !t.hasBase(m) {
		return // it will be resent whole
	}
	c := t.chunk(m.Chunk)
	t.invalidate(c, m.Record.Version)
	safe := m.Safe
	if v, ok := t.safe[c.id]; ok && v.Compare(m.Record.Version) <= 0 {
		safe = safe || v == m.Record.Version
		delete(t.safe, c.id)
	}
	forgotten := t.state == topology.Serving && c.pending == nil && c.committed.Version == (Version{}) && m.Record.Removed && m.Base != (Version{}) // the removal was committed here, and its tombstone has expired
	switch v := c.pending; {
	case c.committed.Version.Compare(m.Record.Version) >= 0 || forgotten:
		t.send(&Message{Kind: Ack, To: m.From, Chunk: c.id, Record: Record{Version: m.Record.Version}})
	case v != nil && !v.copy && v.Version == m.Record.Version:
		v.safe = v.safe || safe
		v.notified = v.notified && t.state != topology.Syncing // see hold: its Ack may have been lost
		t.advance(c)
	case v != nil && v.Version.Compare(m.Record.Version) >= 0:
		// a delayed duplicate of an older version
	case v != nil && !v.copy, t.state == topology.Serving && c.committed.base() != m.Base:
		t.unexpected++
	default:
		t.persist(c, &pendingVersion{Record: m.Record, base: m.Base, change: m.Change, safe: safe})
		t.advance(c)
	}
	t.unlinkIfEmpty(c)
}

func (t *Target) fromSuccessor(c *chunk, m *Message) {
	v := m.Record.Version
	switch m.Kind {
	case Ack:
		if c.pending != nil && c.pending.Version == v {
			c.pending.acked = true
			t.advance(c)
		}
	case Slow:
		if p := c.pending; p != nil && p.Version == v && p.sent > 0 { // whichever attempt has delivered it
			p.sent = t.now
			t.keepWaiting(c, true)
		}
	case Same, Differs:
		if t.resync != nil && c.pending == nil && c.committed.Version == v {
			t.handleCompareResult(c, m.Kind == Same)
		}
	}
}
