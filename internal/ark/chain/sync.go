package chain

import (
	"slices"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/planted"
)

// syncing is what the last serving target knows of the next one, which it brings up to date. Each of its own chunks is
// compared, and copied if it differs; one that is written meanwhile goes there whole. Then the other one removes what
// it has not heard of.
type syncing struct {
	left  []*chunk
	open  []*chunk // asked about
	sent  int64    // when it was last told that this is all
	heard int64    // when it last answered
}

// begin has a chunk be asked about.
func (s *syncing) begin(c *chunk) {
	s.open = append(s.open, c)
	c.open = len(s.open)
}

// done has it be no longer, if it was.
func (s *syncing) done(c *chunk) {
	if s == nil || c.open == 0 {
		return
	}
	n := len(s.open) - 1
	s.open[c.open-1], s.open[n].open = s.open[n], c.open
	s.open, c.open = s.open[:n], 0
}

func (s *syncing) end() {
	for s != nil && len(s.open) > 0 {
		s.done(s.open[0])
	}
}

// copies goes on with it.
func (t *Target) copies() {
	next := t.chain.After(t.id)
	if t.state != topology.Serving || next.Target == 0 || next.State != topology.Syncing || !t.able(t.chain.Version) {
		return
	}
	if t.sync == nil {
		t.sync = &syncing{left: slices.Clone(t.list), heard: t.now}
	}
	s := t.sync
	for len(s.left) > 0 && len(s.open) < copyWindow {
		c := s.left[0]
		s.left = s.left[1:]
		if c.copied != t.chain.Version && t.chunks[c.id] == c {
			s.begin(c)
			t.compare(c)
		}
	}
	if len(s.open) == 0 && (s.sent == 0 || t.now-s.sent >= t.times.Resend) {
		s.sent = t.now
		t.send(&Message{Kind: Complete, To: next.Target, Since: t.since})
	}
}

// askAgain repeats questions without an answer.
func (t *Target) askAgain() {
	if t.sync == nil {
		return
	}
	for _, c := range t.sync.open {
		if t.now-c.asked >= t.times.Resend {
			t.compare(c)
		}
	}
}

// compare asks whether the next target has a chunk. While it is written there is no need to.
func (t *Target) compare(c *chunk) {
	c.asked = t.now
	if c.new == nil {
		t.send(&Message{Kind: Compare, To: t.chain.After(t.id).Target, Chunk: c.id, Record: Record{Version: c.inEffect.Version}})
	}
}

// compared takes the answer.
func (t *Target) compared(c *chunk, same bool) {
	if same {
		c.copied = t.chain.Version
		t.sync.done(c)
		t.copies()
		return
	}
	if c.copied == t.chain.Version {
		return // an answer from before the copy arrived
	}
	c.asked = t.now
	t.send(&Message{Kind: Copy, To: t.chain.After(t.id).Target, Chunk: c.id, Record: c.inEffect, Change: Change{Whole: true, Remove: c.inEffect.Removed}})
}

// The other side.

// touch makes a syncing target forget what it has of a chunk when it first gets it in this version of the chain: that
// may be newer by its number, and still be wrong. What it has of the very version that it gets stays, so that an
// interrupted resync takes nothing away.
func (t *Target) touch(c *chunk, v Version) {
	if t.state != topology.Syncing || c.touched == t.chain.Version {
		return
	}
	c.touched = t.chain.Version
	if planted.OldCopyTrusted.On() || c.pending(v) || !c.lost && c.new == nil && c.inEffect.Version == v {
		return
	}
	c.inEffect, c.lost = Record{}, false
	if c.new != nil {
		t.end(c)
		t.host.Drop(c.id)
	}
}

// pending says whether the chunk has that version under way, intact.
func (c *chunk) pending(v Version) bool { return !c.lost && c.new != nil && c.new.Version == v }

// synced takes what the target before sends to bring this one up to date.
func (t *Target) synced(m *Message) {
	switch m.Kind {
	case Compare:
		t.asked(m)
	case Copy:
		c := t.chunk(m.Chunk)
		t.touch(c, m.Record.Version)
		switch {
		case c.pending(m.Record.Version):
			c.new.copy, c.new.safe = true, true
			t.push(c)
		case c.inEffect.Version.Compare(m.Record.Version) >= 0:
			t.send(&Message{Kind: Same, To: m.From, Chunk: c.id, Record: Record{Version: m.Record.Version}})
		case c.new == nil || c.new.Version.Compare(m.Record.Version) < 0:
			t.keep(c, &version{Record: m.Record, change: m.Change, copy: true, safe: true})
		}
	case Complete:
		t.send(&Message{Kind: Completed, To: m.From})
		t.complete(m.Since)
	}
}

// asked says whether this target has a chunk as the one before has it.
func (t *Target) asked(m *Message) {
	c, v := t.chunks[m.Chunk], m.Record.Version
	answer := &Message{Kind: Differs, To: m.From, Chunk: m.Chunk, Record: Record{Version: v}}
	switch {
	case c == nil, c.lost && c.touched != t.chain.Version:
	case c.touched == t.chain.Version:
		if c.new != nil {
			return // it is on its way
		}
		if c.inEffect.Version.Compare(v) >= 0 {
			answer.Kind = Same
		}
	case c.inEffect.Version == v:
		answer.Kind, c.touched = Same, t.chain.Version
		if c.new != nil {
			t.end(c)
			t.host.Drop(c.id)
		}
	}
	t.send(answer)
}

// complete removes what the others don't have. When that is durable the copy is whole.
func (t *Target) complete(since int64) {
	if t.whole == t.chain.Version || t.ending == t.chain.Version {
		return
	}
	for i := len(t.list) - 1; i >= 0; i-- { // from the end, as the last takes the place of one that goes
		if c := t.list[i]; c.touched != t.chain.Version && !planted.RemovedStays.On() {
			t.remove(c)
		}
	}
	t.ending, t.since = t.chain.Version, max(t.since, since)
	t.host.Settle(t.chain.Version, t.since)
}

// Settled is told when what came before Host.Settle is durable.
func (t *Target) Settled(now int64, chain uint64) {
	t.now = now
	if chain == t.chain.Version {
		t.whole = chain
	}
}
