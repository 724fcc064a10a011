// Package chain is one target's side of how writes go through a chain, and how a target that was away is brought up to
// date.
//
//	client ──▶ head ───update──▶ target ───update──▶ last
//	             │ ───safe─────▶   │ ───safe─────▶    │      each has it on its disk, and knows that those before it have
//	client ◀── in effect ◀─written─ in effect ◀─written─ in effect
//
// The new version is sent on while it is being written, so a write waits for the slowest disk and not for the sum of
// them. It is in effect at the last target first, when all have it on their disks; so whatever a reader was shown
// survives a loss of power everywhere. These rules keep replicas equal and reads current:
//
//   - A target with a new version under way answers reads of the chunk when that is in effect, as others may have shown it already.
//   - It does nothing but within its lease: half the time after which the masters go on without it, from the moment when it sent the last
//     report that they answered.
//   - A version under way is a promise: it is sent until the next target has it, or is out of the chain. Nobody reuses its number.
//   - Each message names the version of the chain, and both sides have to know the same.
//   - What a target that was away has is worth nothing until its neighbour has compared or replaced it in this version of the chain.
//
// A [Target] is stepped: it has no clock, goroutine, disk or connection. The caller tells it what happened, in any
// order in which it did, and does through [Host] what it asks for. It never looks at data.
package chain

import (
	"slices"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/planted"
)

// Host does what a target decides. It must not call the target meanwhile. What becomes durable does so in the order of
// these calls for each chunk: after a crash none is missing before one that is there. Calls for different chunks may
// overtake each other.
type Host interface {
	// Keep makes a new version of a chunk durable, beside the one in effect, and instead of another new one. Then the
	// caller calls Kept with the same ticket.
	Keep(ticket uint64, id ChunkID, r *Record, c Change)
	// Commit puts the version that was kept into effect. After a crash it may be new again.
	Commit(ChunkID, Version)
	// Drop forgets a chunk's new version, and Remove the chunk.
	Drop(ChunkID)
	Remove(ChunkID)
	// Settle makes since durable, which is to be given to New after a restart: before any Remove that comes later is.
	// If chain is not 0 all calls before it have to be durable, too, for all chunks; then the caller calls Settled.
	Settle(chain uint64, since int64)
	Send(*Message)
	// Answer answers a client. The data of a read is that which is in effect now.
	Answer(from any, a Answer)
}

// Times are in milliseconds of the target's own clock.
type Times struct {
	Lease    int64 // half of topology.Times.Evict
	Resend   int64 // what has no answer is sent again
	Patience int64 // after that the masters are told that the next target is silent
	Remember int64 // for how long clients may repeat a request
}

// Stored is a chunk as a process finds it on its disk.
type Stored struct {
	ID       ChunkID
	InEffect Record
	New      *Record // a version that was kept; nil: none
	Lost     bool    // the disk has lost the data of one of them: the target before is to send the chunk, should there be one
}

// Target is one copy of a chain's chunks.
type Target struct {
	id    topology.TargetID
	times Times
	host  Host

	patience int64 // see ExtendPatience

	now    int64
	leased int64 // until then it may act
	time   int64 // the masters' time, as last heard
	chain  topology.Chain
	state  topology.State // its own in the chain
	fenced bool           // see topology.Member
	chunks map[ChunkID]*chunk
	list   []*chunk // the same, in an order that is the same in each run
	busy   []*chunk // with a new version
	graves []grave  // removed chunks that are remembered, by time
	since  int64    // a request for a chunk that is not there is refused if it was born before: the chunk may have been forgotten
	seq    uint64   // of the last version that it began as the head
	whole  uint64   // version of the chain in which its copy was complete
	ending uint64   // version of the chain in which it waits for Settled
	sync   *syncing // of the next target

	no     uint64              // of its last message
	ticket uint64              // of the last Keep
	heard  marks               // of the messages from before
	early  []*Message          // from a version of the chain that the masters have not told this target yet, or between two leases
	safe   map[ChunkID]Version // on the disks of all before, and not arrived here yet
	odd    int
}

// Odd is how many messages did not fit what this target has. There are none unless something is wrong; the masters then
// hear that it is silent, and have it brought up to date.
func (t *Target) Odd() int { return t.odd }

type chunk struct {
	id       ChunkID
	inEffect Record
	new      *version
	lost     bool   // see Stored; and what came from a disk that had lost it
	touched  uint64 // version of the chain in which this target, while syncing, first got it
	copied   uint64 // version of the chain in which the next target, which is syncing, had it
	asked    int64  // when that one was last asked
	open     int    // in syncing.open, from 1
	writes   []Write
	reads    []Read
	place    int // in Target.list
	at       int // in Target.busy
}

// version is one under way.
type version struct {
	Record
	base    Version
	change  Change
	copy    bool  // it was in effect at the sender: nobody else has to agree
	kept    bool  // on the disk
	safe    bool  // on the disks of all before
	written bool  // in effect behind
	told    bool  // the next one knows that it is safe
	sent    int64 // 0: not yet in this version of the chain
	tries   int   // how often
	ticket  uint64
	since   int64 // nothing but the next target's answer has been missing since then; 0: something else is
	askers  []any
}

type grave struct {
	chunk   *chunk
	version Version
	at      int64
}

// New returns a target with what its process found. It does nothing before the masters have answered a report.
func New(id topology.TargetID, times Times, host Host, stored []Stored, since int64) *Target {
	t := &Target{id: id, times: times, host: host, chunks: make(map[ChunkID]*chunk), state: topology.Out, since: since}
	for _, s := range stored {
		c := t.chunk(s.ID)
		c.inEffect, c.lost = s.InEffect, s.Lost
		if s.InEffect.Removed {
			t.graves = append(t.graves, grave{c, s.InEffect.Version, 0})
		}
		if s.New != nil {
			t.begin(c, &version{Record: *s.New, kept: true})
		}
	}
	return t
}

// ExtendPatience gives the next target ms to answer, if that is more than Times.Patience, until the next call. A target
// with a slow disk must not have its neighbor evicted for being as slow. Leases and resends are not affected.
func (t *Target) ExtendPatience(ms int64) { t.patience = ms }

// Report is what to tell the masters; the caller adds Disk and Life.
func (t *Target) Report() topology.Report {
	r := topology.Report{Target: t.id, Chain: t.chain.Version, Whole: t.whole}
	next := t.chain.After(t.id).Target
	if next == 0 || !t.able(t.chain.Version) {
		return r
	}
	patience := max(t.times.Patience, t.patience)
	if t.sync != nil && t.now-t.sync.heard > patience {
		r.Silent = next
	}
	for _, c := range t.busy {
		// Those behind wait for each other, and the last of them is to complain first.
		if v := c.new; v.since > 0 && !v.written && t.now-v.since > patience*int64(t.chain.Behind(t.id)) {
			r.Silent = next
		}
	}
	return r
}

// Answered takes the leading master's answer to a report that was sent at the time sent: the chain, and the masters'
// time in microseconds.
func (t *Target) Answered(now, sent int64, c topology.Chain, time int64) {
	if t.time == 0 {
		for i := range t.graves { // that it has found on the disk
			t.graves[i].at = now
		}
	}
	if now > t.leased { // nobody could answer it, or it could not act
		for _, b := range t.busy {
			b.new.since = 0
		}
		if t.sync != nil {
			t.sync.heard = now
		}
	}
	t.now, t.time = now, max(t.time, time)
	t.leased = max(t.leased, sent+t.times.Lease)
	if c.Version > t.chain.Version {
		t.follow(c)
	}
	early := t.early
	t.early = nil
	for _, m := range early {
		t.Receive(t.now, m)
	}
}

// follow goes on in a new version of the chain.
func (t *Target) follow(c topology.Chain) {
	t.chain, t.state, t.heard, t.safe = c, topology.Out, marks{}, make(map[ChunkID]Version)
	t.sync.end()
	t.sync = nil
	m, member := c.Member(t.id)
	if t.fenced = m.Fenced; member {
		t.state = m.State
	}
	for _, b := range slices.Clone(t.busy) {
		v := b.new
		v.written, v.told, v.sent, v.tries, v.since = false, false, 0, 0, 0
		if c.Head() == t.id {
			v.safe = true
		}
		if c.Head() != t.id || !c.Writable() {
			t.refuse(b)
		}
		t.push(b)
	}
	t.copies()
}

// able says whether the target may do anything for a message of that version of the chain.
func (t *Target) able(chain uint64) bool {
	return chain == t.chain.Version && t.state <= topology.Syncing && (t.now <= t.leased || planted.NoLease.On())
}

// Current says whether the target is serving and within its lease, so that it has every acknowledged write.
func (t *Target) Current(now int64) bool { return t.state == topology.Serving && now <= t.leased }

// Tick is to be called several times in Times.Resend.
func (t *Target) Tick(now int64) {
	t.now = now
	t.heard.turn(now, t.times.Remember/4)
	if !t.able(t.chain.Version) {
		return
	}
	for _, c := range slices.Clone(t.busy) {
		t.push(c)
	}
	t.askAgain()
	t.copies()
	t.forget()
}

// forget drops what is remembered of chunks that were removed long ago.
func (t *Target) forget() {
	for len(t.graves) > 0 && (t.now-t.graves[0].at > t.times.Remember || planted.RemovedForgotten.On()) {
		g := t.graves[0]
		t.graves = t.graves[1:]
		if c := g.chunk; c.new == nil && c.inEffect.Version == g.version && t.chunks[c.id] == c {
			if !planted.RemovedForgotten.On() {
				t.since = max(t.since, c.inEffect.At+1)
			}
			t.host.Settle(0, t.since)
			t.remove(c)
		}
	}
}

func (t *Target) remove(c *chunk) {
	if c.new != nil {
		t.end(c)
	}
	t.lose(c)
	t.host.Remove(c.id)
}

// begin has a new version under way.
func (t *Target) begin(c *chunk, v *version) {
	c.new, c.at = v, len(t.busy)
	t.busy = append(t.busy, c)
}

// end has none any more.
func (t *Target) end(c *chunk) {
	last := t.busy[len(t.busy)-1]
	t.busy[c.at], last.at = last, c.at
	t.busy = t.busy[:len(t.busy)-1]
	c.new = nil
}

// keep begins a version that is not on the disk yet.
func (t *Target) keep(c *chunk, v *version) {
	if c.new != nil {
		t.end(c)
	}
	t.ticket++
	v.ticket = t.ticket
	t.begin(c, v)
	t.host.Keep(v.ticket, c.id, &v.Record, v.change)
}

func (t *Target) chunk(id ChunkID) *chunk {
	c := t.chunks[id]
	if c == nil {
		c = &chunk{id: id, place: len(t.list)}
		t.chunks[id], t.list = c, append(t.list, c)
	}
	return c
}

// lose takes a chunk out of what the target knows.
func (t *Target) lose(c *chunk) {
	t.sync.done(c)
	n := len(t.list) - 1
	t.list[c.place], t.list[n].place = t.list[n], c.place
	t.list[n] = nil
	t.list = t.list[:n]
	delete(t.chunks, c.id)
}

func (t *Target) send(m *Message) {
	t.no++
	m.Chain, m.From, m.No = t.chain.Version, t.id, t.no
	t.host.Send(m)
}

// marks tell late copies of messages from others: by the numbers of a neighbour's messages at two moments.
type marks struct {
	highest, mark, stale uint64
	at                   int64
}

func (m *marks) turn(now, every int64) {
	if now-m.at > every {
		m.stale, m.mark, m.at = m.mark, m.highest, now
	}
}

// fresh says whether a message was sent lately.
func (m *marks) fresh(no uint64) bool {
	m.highest = max(m.highest, no)
	return no > m.stale
}
