package chain

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// resync is the state of the last serving target while it brings its syncing successor up to date. Each chunk is
// compared, and copied if it differs; a chunk that is written before that is forwarded whole. Finally the successor
// removes the chunks that it was not told about.
type resync struct {
	next    ChunkID  // the first name that has not been listed
	listed  bool     // all have been
	listing bool     // the host is asked for more
	asked   *Message // the CompareRange that waits for its response
	askedAt int64
	differs *names   // the range whose chunks are being listed
	open    []*chunk // being compared or copied
	sent    int64    // when ResyncDone was last sent
	heard   int64    // when the successor last responded
}

// hasPassed reports whether the successor has a chunk that exists and is not in flight: it has been compared, or was created
// since.
func (s *resync) hasPassed(id ChunkID) bool { return s.listed || id < s.next }

func (s *resync) endListing(now int64) {
	if s.listing = false; len(s.open) == 0 { // the successor has had nothing to respond to
		s.heard = now
	}
}

// begin adds a chunk to those in flight.
func (s *resync) begin(c *chunk) {
	s.open = append(s.open, c)
	c.resyncIndex, c.compares = len(s.open), 0
}

// done removes a chunk from those in flight, if it is among them.
func (s *resync) done(c *chunk) {
	if s == nil || c.resyncIndex == 0 {
		return
	}
	n := len(s.open) - 1
	s.open[c.resyncIndex-1], s.open[n].resyncIndex = s.open[n], c.resyncIndex
	s.open, c.resyncIndex = s.open[:n], 0
}

func (s *resync) end() {
	for s != nil && len(s.open) > 0 {
		s.done(s.open[0])
	}
}

// advanceResync starts or continues the resync of a syncing successor.
func (t *Target) advanceResync() {
	next := t.chain.Successor(t.id)
	if t.state != topology.Serving || next.Target == 0 || next.State != topology.Syncing || !t.canServe(t.chain.Version) {
		return
	}
	if t.resync == nil {
		t.resync = &resync{heard: t.now}
		for _, c := range t.dirty { // the host may not list a chunk whose first version it is still writing
			t.beginCompare(c)
		}
	}
	s := t.resync
	if !s.listed && !s.listing && s.asked == nil && len(s.open) < resyncWindow/2 {
		s.listing = true
		if s.differs == nil || !s.differs.has(s.next) {
			t.compareNextRange()
		} else {
			t.listPage(s.next, t.comparePage)
		}
	}
	if s.listed && len(s.open) == 0 && (s.sent == 0 || t.now-s.sent >= t.times.Resend) {
		s.sent = t.now
		t.send(&Message{Kind: ResyncDone, To: next.Target, Since: t.since})
	}
}

// comparePage starts the comparison of the chunks that the host has listed.
func (t *Target) comparePage(ids []ChunkID, next ChunkID) {
	s := t.resync
	if s.endListing(t.now); !t.canServe(t.chain.Version) {
		return // Tick lists them again
	}
	for _, id := range ids {
		if c := t.find(id); c != nil {
			t.beginCompare(c)
		}
	}
	s.next, s.listed = next, next == ""
	t.advanceResync()
}

func (t *Target) beginCompare(c *chunk) {
	if c.syncedIn != t.chain.Version && c.resyncIndex == 0 {
		t.resync.begin(c)
		t.compare(c)
	}
}

// resendCompares repeats the comparisons that got no response.
func (t *Target) resendCompares() {
	if t.resync == nil {
		return
	}
	if s := t.resync; s.asked != nil && t.now-s.askedAt >= t.times.Resend {
		t.sendRange()
	}
	for _, c := range t.resync.open {
		if t.now-c.comparedAt >= t.resendAfter(c.compares) {
			c.compares++
			t.compare(c)
		}
	}
}

// compare asks the successor whether it has a chunk's committed version. A dirty chunk is skipped: its pending version
// is forwarded whole.
func (t *Target) compare(c *chunk) {
	c.comparedAt = t.now
	if c.pending == nil {
		t.send(&Message{Kind: Compare, To: t.chain.Successor(t.id).Target, Chunk: c.id, Record: Record{Version: c.committed.Version}})
	}
}

// handleCompareResult handles Same and Differs.
func (t *Target) handleCompareResult(c *chunk, same bool) {
	if same {
		c.syncedIn = t.chain.Version
		t.resync.done(c)
		t.advanceResync()
		return
	}
	if c.resyncIndex == 0 {
		return // a response from before the copy arrived
	}
	c.comparedAt = t.now
	t.send(&Message{Kind: Copy, To: t.chain.Successor(t.id).Target, Chunk: c.id, Record: c.committed, Change: Change{Whole: true, Remove: c.committed.Removed}})
}

// changeForSyncing returns a chunk's pending change as a syncing successor gets it. The host fills in a whole change
// without data, which costs a read and a transfer of the chunk.
func (t *Target) changeForSyncing(c *chunk) Change {
	v := c.pending
	change := v.change
	switch {
	case v.Removed || v.tries > 0:
	case len(change.Data) > 0 && (change.Whole || v.base == Version{} && change.Offset == 0 && len(change.Pieces) == 0):
		change.Whole = true
		return change
	case c.syncedIn == t.chain.Version:
		return change
	}
	return Change{Whole: true, Remove: v.Removed}
}

// The successor's side.

// hasBase reports whether a syncing target has received, in this chain version, the version that an Update changes.
func (t *Target) hasBase(m *Message) bool {
	c := t.find(m.Chunk)
	return c != nil && c.verifiedIn == t.chain.Version && c.committed.base() == m.Base && (c.pending == nil || !c.pending.copy)
}

// invalidate makes a syncing target discard its state of a chunk when it first receives the chunk in this chain
// version: its own version may be higher, and still be wrong. If it already has version v, that stays, so that an
// interrupted resync loses nothing.
func (t *Target) invalidate(c *chunk, v Version) {
	if t.state != topology.Syncing || c.verifiedIn == t.chain.Version {
		return
	}
	t.noteVerified(c)
	if c.hasPending(v) || !c.lost && c.pending == nil && c.committed.Version == v {
		return
	}
	c.committed, c.lost = Record{}, false
	if c.pending != nil {
		t.clearPending(c)
		t.host.Drop(c.id)
	}
}

func (t *Target) noteVerified(c *chunk) {
	c.verifiedIn = t.chain.Version
	t.host.NoteVerified(c.id, c.verifiedIn)
}

// hasPending reports whether v is the chunk's pending version, and is intact.
func (c *chunk) hasPending(v Version) bool {
	return !c.lost && c.pending != nil && c.pending.Version == v
}

// handleResync handles a resync message from the predecessor.
func (t *Target) handleResync(m *Message) {
	switch m.Kind {
	case Compare:
		t.handleCompare(m)
	case CompareRange:
		t.handleCompareRange(m)
	case Copy:
		c := t.chunk(m.Chunk)
		t.invalidate(c, m.Record.Version)
		switch {
		case c.hasPending(m.Record.Version):
			c.pending.copy, c.pending.safe = true, true
			t.advance(c)
		case c.committed.Version.Compare(m.Record.Version) >= 0:
			t.send(&Message{Kind: Same, To: m.From, Chunk: c.id, Record: Record{Version: m.Record.Version}})
		case c.pending == nil || c.pending.Version.Compare(m.Record.Version) < 0:
			t.persist(c, &pendingVersion{Record: m.Record, change: m.Change, copy: true, safe: true})
		}
	case ResyncDone:
		t.send(&Message{Kind: ResyncDoneAck, To: m.From})
		t.finishResync(m.Since)
	}
}

// handleCompare tells the predecessor whether this target has its version of a chunk.
func (t *Target) handleCompare(m *Message) {
	c, v := t.find(m.Chunk), m.Record.Version
	answer := &Message{Kind: Differs, To: m.From, Chunk: m.Chunk, Record: Record{Version: v}}
	switch {
	case c == nil, c.lost && c.verifiedIn != t.chain.Version:
	case c.verifiedIn == t.chain.Version:
		if c.pending != nil {
			return // it is being written
		}
		if c.committed.Version.Compare(v) >= 0 {
			answer.Kind = Same
		}
	case c.committed.Version == v:
		answer.Kind = Same
		t.noteVerified(c)
		if c.pending != nil {
			t.clearPending(c)
			t.host.Drop(c.id)
		}
	}
	t.send(answer)
}

// finishResync removes the chunks that the predecessor does not have. Once that is durable the replica is up to date.
func (t *Target) finishResync(since int64) {
	if t.resyncedIn == t.chain.Version || t.finishingIn == t.chain.Version {
		return
	}
	t.finishingIn, t.since = t.chain.Version, max(t.since, since)
	for _, c := range slices.Clone(t.dirty) { // the host may not list them
		t.removeUnverified(c)
	}
	t.finishFrom("")
}

// finishFrom continues finishResync at a name.
func (t *Target) finishFrom(from ChunkID) {
	r, verified := t.verifiedRange(from)
	switch {
	case !verified:
		t.listPage(from, t.finishPage)
	case r.to != "":
		t.listPage(r.to, t.finishPage)
	default:
		t.host.Barrier(t.chain.Version, t.since)
	}
}

func (t *Target) finishPage(ids []ChunkID, next ChunkID) {
	for _, id := range ids {
		if c := t.find(id); c != nil {
			t.removeUnverified(c)
		}
	}
	if next != "" {
		t.finishFrom(next)
	} else {
		t.host.Barrier(t.chain.Version, t.since)
	}
}

func (t *Target) removeUnverified(c *chunk) {
	if c.verifiedIn != t.chain.Version {
		t.remove(c)
	}
}

// BarrierDone tells the target that all calls before Host.Barrier are durable.
func (t *Target) BarrierDone(now int64, chain uint64) {
	t.now = now
	if chain == t.chain.Version {
		t.resyncedIn = chain
	}
}
