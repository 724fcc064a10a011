// Package chain implements one target's part in chain replication (van Renesse and Schneider, OSDI 2004), with reads
// from every replica as in CRAQ and 3FS, and the resync of a target that returns to its chain.
//
//	client ──▶ head ───Update──▶ middle ───Update──▶ tail
//	             │ ────Safe────▶   │ ─────Safe────▶    │
//	client ◀── commit ◀───Ack─── commit ◀────Ack──── commit
//
// On each target a chunk has a committed version and at most one pending version. It is dirty while it has a pending
// one, and clean otherwise. A target forwards a pending version to its successor while it writes it, so a write waits
// for the slowest disk and not for the sum of them. A successor may therefore have a version that its predecessor loses
// in a crash, so Safe follows Update: it says that the version is durable on all predecessors. The tail is the last
// target that gets writes, which may be a syncing one.
//
// # Invariants
//
//   - Only the head assigns versions, and it never reuses one, so equal versions have equal data. It starts a write
//     only on a clean chunk; other writes to the chunk wait.
//   - Writes commit from tail to head. A target commits one only if it is durable there and on all predecessors, the
//     successor (if any) has acknowledged it, and the chain is writable. So a version that a client has seen is durable
//     on every serving target, and survives a power loss of all, although it may be pending again afterward.
//   - Only a serving target answers reads, and only of a clean chunk. A read of a dirty chunk waits for the commit, as
//     a successor may already have returned the pending version. (CRAQ would query the tail.)
//   - A serving target never aborts a pending version. It resends it, also to a new successor, until it can commit.
//   - A request is applied at most once. A retry is recognized by the chunk's [Record], which is replicated with the
//     data, or is refused as [Late].
//   - A target commits, forwards and serves only within its lease. That lasts half the time after which the metadata
//     servers evict it, counted from when it sent the last report that they answered.
//   - A target accepts only requests and messages of its own chain version, and messages only from its predecessor
//     and successor.
//   - A syncing target trusts none of its chunks until its predecessor has compared or replaced it in this chain
//     version. It removes the others, and reports the resync as complete only when all that is durable.
//
// Two rules serve the resync. A [Copy] is committed as soon as it is durable, since its source has committed it. And in
// a read-only chain a syncing target acknowledges a pending version without committing it, and no predecessor commits
// on that acknowledgement.
//
// A [Target] is a deterministic state machine: it has no clock, goroutine, disk or connection. The caller reports
// events to it, and carries out its decisions as its [Host]. It never looks at data. Cluster time is the metadata
// servers' clock, in microseconds.
package chain

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// Host carries out a target's decisions. Its methods must not call the target. The calls for one chunk become durable
// in order: a crash leaves a prefix of them. Calls for different chunks may be reordered.
type Host interface {
	// Lookup returns a clean chunk, which is zero if there is none. It is called only for the chunk of a request or a
	// message, and for those of Load and List, so the host can have it in memory by then.
	Lookup(ChunkID) Stored
	// Load calls then, later and like an event, while it has the chunks in memory.
	Load(ids []ChunkID, then func(now int64))
	// List is Load for up to limit chunks, tombstones too, whose names are at least from, in order. It includes all that
	// existed at the call and still exist. next is where to continue; "" at the end.
	List(from ChunkID, limit int, then func(now int64, ids []ChunkID, next ChunkID))
	// Digest calls then, later and like an event, with the digest of up to limit chunks, tombstones too, whose names are at least
	// from and less than to; an empty to is no bound. next is where to continue; "" if it has covered them all.
	Digest(from, to ChunkID, limit int, then func(now int64, d Digest, next ChunkID))
	// NoteVerified sets a chunk's Stored.VerifiedIn, until the process ends.
	NoteVerified(id ChunkID, chain uint64)
	// Persist makes a pending version of a chunk durable, beside the committed one and replacing any other pending one.
	// The host then calls Target.Persisted with the same ticket.
	Persist(ticket uint64, id ChunkID, r *Record, c Change)
	// Commit commits the pending version. After a crash it may be pending again.
	Commit(ChunkID, Version)
	// Drop discards a chunk's pending version, and Remove the whole chunk.
	Drop(ChunkID)
	Remove(ChunkID)
	// Barrier makes since durable before any later Remove is; it is to be passed to New after a restart. If chain is
	// not 0, all earlier calls for all chunks must become durable too, and the host then calls Target.BarrierDone.
	Barrier(chain uint64, since int64)
	Send(*Message)
	// Answer responds to a client. A read returns the data of the version that is committed at the time of this call.
	Answer(from any, a Answer)
}

// Times are in milliseconds of the target's own clock.
type Times struct {
	Lease            int64 // half of topology.Times.Evict
	Resend           int64 // after which a message without a response is resent
	SuccessorTimeout int64 // after which the successor is reported as silent
	Retention        int64 // for how long requests and tombstones are kept, so that clients may retry
}

// Stored is a chunk as the host has it.
type Stored struct {
	ID         ChunkID
	Committed  Record
	Pending    *Record // nil: the chunk is clean
	Lost       bool    // the data of one of them are corrupt: a resync is to copy the chunk
	VerifiedIn uint64  // see Host.NoteVerified
}

// Target is one replica of a chain's chunks.
type Target struct {
	id    topology.TargetID
	times Times
	host  Host

	timeout int64 // see ExtendTimeout

	now         int64
	leaseEnd    int64 // it may act until then
	clusterTime int64 // as last heard
	chain       topology.Chain
	state       topology.State     // its own in the chain
	fenced      bool               // see topology.Member
	chunks      map[ChunkID]*chunk // those in memory
	list        []*chunk           // the same, in a deterministic order
	dirty       []*chunk           // those with a pending version
	tombstones  []tombstone        // oldest first
	expiring    bool               // the first of them are being loaded
	since       int64              // a request for an absent chunk is refused if it was issued earlier: its tombstone may have expired
	seq         uint64             // of the last version that it assigned as the head
	resyncedIn  uint64             // chain version in which its own resync completed
	finishingIn uint64             // chain version in which it waits for BarrierDone
	digestingIn uint64             // chain version in which it waits for the digest that CompareRange has asked for
	verified    []names            // in this chain version, sorted; as if each of their chunks had been compared
	resync      *resync            // of the successor

	msgSeq     uint64              // of its last message
	ticket     uint64              // of the last Persist
	replays    replayFilter        // of the predecessor's messages
	early      []*Message          // from a chain version that this target does not know yet, or received between two leases
	safe       map[ChunkID]Version // Safe messages that have overtaken their Update
	unexpected int
}

// Unexpected returns how many messages were inconsistent with this target's state. It is 0 unless something is wrong;
// the predecessor then reports the target as silent, and the metadata servers have it resynced.
func (t *Target) Unexpected() int { return t.unexpected }

// Buffered returns how many messages wait for RenewLease, which may call Host.Lookup for them.
func (t *Target) Buffered() int { return len(t.early) }

type chunk struct {
	id          ChunkID
	committed   Record
	pending     *pendingVersion
	lost        bool   // see Stored; also set by a copy from a corrupt replica
	verifiedIn  uint64 // chain version in which this target, while syncing, first compared or received it
	syncedIn    uint64 // chain version in which the syncing successor confirmed that it has it
	comparedAt  int64  // when Compare or Copy was last sent
	compares    int    // how often it was resent
	resyncIndex int    // in resync.open, from 1
	writes      []Write
	reads       []Read
	listIndex   int // in Target.list
	dirtyIndex  int // in Target.dirty
}

// pendingVersion is a version that this target has not committed yet.
type pendingVersion struct {
	Record
	base         Version
	change       Change
	copy         bool  // from a resync: the sender has committed it, so it needs no acknowledgement
	durable      bool  // on this target's disk
	safe         bool  // durable on all predecessors
	acked        bool  // by the successor
	notified     bool  // the successor has been sent Safe; on a syncing target, hold has sent Ack
	sent         int64 // when Update was last sent; 0: not yet in this chain version
	tries        int   // how often it was sent
	ticket       uint64
	waitingSince int64 // since when only the successor's Ack is missing; 0: something else is
	waiters      []any
}

// New returns a target, given its dirty chunks and its tombstones, of which it needs only the version. It is inactive until the first call of RenewLease.
func New(id topology.TargetID, times Times, host Host, stored []Stored, since int64) *Target {
	t := &Target{id: id, times: times, host: host, chunks: make(map[ChunkID]*chunk), state: topology.Out, since: since}
	for _, s := range stored {
		if s.Committed.Removed {
			t.tombstones = append(t.tombstones, tombstone{s.ID, s.Committed.Version, 0})
		}
		if s.Pending != nil {
			c := t.add(s.ID)
			c.committed, c.lost = s.Committed, s.Lost
			t.setPending(c, &pendingVersion{Record: *s.Pending, durable: true})
		}
	}
	return t
}

// ExtendTimeout gives the successor ms to respond, if that is more than Times.SuccessorTimeout, until the next call. A
// target with a slow disk must not have its successor evicted for being as slow. Leases and resends are not affected.
func (t *Target) ExtendTimeout(ms int64) { t.timeout = ms }

// Report returns the target's report for a heartbeat; the caller adds the disk's number and generation.
func (t *Target) Report() topology.Report {
	r := topology.Report{Target: t.id, Chain: t.chain.Version, SyncedIn: t.resyncedIn}
	next := t.chain.Successor(t.id).Target
	if next == 0 || !t.canServe(t.chain.Version) {
		return r
	}
	timeout := max(t.times.SuccessorTimeout, t.timeout)
	if t.resync != nil && !t.resync.listing && t.now-t.resync.heard > timeout {
		r.Unresponsive = next
	}
	for _, c := range t.dirty {
		// Each target waits for all its successors, so the one nearest to the tail must time out first.
		if v := c.pending; v.waitingSince > 0 && !v.acked && t.now-v.waitingSince > timeout*int64(t.chain.Downstream(t.id)) {
			r.Unresponsive = next
		}
	}
	return r
}

// RenewLease handles the metadata leader's response to a report that was sent at the time sent: the current chain, and
// the cluster time.
func (t *Target) RenewLease(now, sent int64, c topology.Chain, time int64) {
	if t.clusterTime == 0 {
		for i := range t.tombstones { // those found on disk
			t.tombstones[i].at = now
		}
	}
	if now > t.leaseEnd { // time without a lease does not count against the successor
		for _, b := range t.dirty {
			b.pending.waitingSince = 0
		}
		if t.resync != nil {
			t.resync.heard = now
		}
	}
	t.now, t.clusterTime = now, max(t.clusterTime, time)
	t.leaseEnd = max(t.leaseEnd, sent+t.times.Lease)
	if c.Version > t.chain.Version {
		t.reconfigure(c)
	}
	early := t.early
	t.early = nil
	for _, m := range early {
		t.Receive(t.now, m)
	}
}

// reconfigure switches to a new chain version.
func (t *Target) reconfigure(c topology.Chain) {
	t.chain, t.state, t.replays, t.safe = c, topology.Out, replayFilter{}, make(map[ChunkID]Version)
	t.resync.end()
	t.resync, t.verified = nil, nil
	m, member := c.Member(t.id)
	if t.fenced = m.Fenced; member {
		t.state = m.State
	}
	for _, b := range slices.Clone(t.dirty) {
		v := b.pending
		v.acked, v.notified, v.sent, v.tries, v.waitingSince = false, false, 0, 0, 0
		if c.Head() == t.id {
			v.safe = true
		}
		if c.Head() != t.id || !c.Writable() {
			t.refuse(b)
		}
		t.advance(b)
	}
	t.advanceResync()
}

// canServe reports whether the target may act on a request or message of the given chain version.
func (t *Target) canServe(chain uint64) bool {
	return chain == t.chain.Version && t.state <= topology.Syncing && t.now <= t.leaseEnd
}

// Current reports whether the target is serving and within its lease, so that it has every acknowledged write.
func (t *Target) Current(now int64) bool { return t.state == topology.Serving && now <= t.leaseEnd }

// Tick advances the target's clock. It must be called several times per Times.Resend.
func (t *Target) Tick(now int64) {
	t.now = now
	t.replays.rotate(now, t.times.Retention/4)
	t.unlinkIdle()
	if !t.canServe(t.chain.Version) {
		return
	}
	for _, c := range slices.Clone(t.dirty) {
		t.advance(c)
	}
	t.resendCompares()
	t.advanceResync()
	t.expireTombstones()
}

func (t *Target) remove(c *chunk) {
	if c.pending != nil {
		t.clearPending(c)
	}
	t.unlink(c)
	t.host.Remove(c.id)
}

// setPending gives a clean chunk a pending version.
func (t *Target) setPending(c *chunk, v *pendingVersion) {
	c.pending, c.dirtyIndex = v, len(t.dirty)
	t.dirty = append(t.dirty, c)
}

// clearPending makes a dirty chunk clean.
func (t *Target) clearPending(c *chunk) {
	last := t.dirty[len(t.dirty)-1]
	t.dirty[c.dirtyIndex], last.dirtyIndex = last, c.dirtyIndex
	t.dirty = t.dirty[:len(t.dirty)-1]
	c.pending = nil
}

// persist makes v the chunk's pending version, and has the host write it.
func (t *Target) persist(c *chunk, v *pendingVersion) {
	if c.pending != nil {
		t.clearPending(c)
	}
	t.ticket++
	v.ticket = t.ticket
	t.setPending(c, v)
	t.host.Persist(v.ticket, c.id, &v.Record, v.change)
}

func (t *Target) send(m *Message) {
	t.msgSeq++
	m.Chain, m.From, m.Seq = t.chain.Version, t.id, t.msgSeq
	t.host.Send(m)
}

// replayFilter rejects long-delayed duplicates of the predecessor's messages, by sampling their highest sequence number
// periodically.
type replayFilter struct {
	highest, mark, stale uint64
	at                   int64
}

func (m *replayFilter) rotate(now, every int64) {
	if now-m.at > every {
		m.stale, m.mark, m.at = m.mark, m.highest, now
	}
}

// fresh reports whether a message was sent recently.
func (m *replayFilter) fresh(no uint64) bool {
	m.highest = max(m.highest, no)
	return no > m.stale
}
