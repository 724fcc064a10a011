package chain

import "slices"

// After a restart nearly all chunks of a replica are up to date. So a resync first compares a digest of each range of names,
// and its chunks only if that differs. Equal digests mean what Same would for each of them.

// names is the chunk names from one up to, but not including, another. An empty to is no bound.
type names struct{ from, to ChunkID }

func (n names) has(id ChunkID) bool { return n.from <= id && (n.to == "" || id < n.to) }

// Digest describes the committed versions of the chunks in a range of names.
type Digest struct {
	Sum  uint64 // of a hash of each one's name and version
	Lost bool   // some are corrupt
}

// compareNextRange asks the successor about the range that follows what has been listed.
func (t *Target) compareNextRange() {
	s, version := t.resync, t.chain.Version
	t.host.Digest(s.next, "", rangeChunks, func(now int64, d Digest, next ChunkID) {
		if t.now = now; t.chain.Version != version {
			return
		}
		s.endListing(now)
		s.asked = &Message{Kind: CompareRange, To: t.chain.Successor(t.id).Target, Chunk: s.next, Until: next, Digest: d.Sum}
		t.sendRange()
	})
}

func (t *Target) sendRange() {
	if s := t.resync; t.canServe(t.chain.Version) {
		s.askedAt = t.now
		t.send(new(*s.asked))
	}
}

// handleRangeResult handles SameRange and RangeDiffers.
func (t *Target) handleRangeResult(m *Message) {
	s := t.resync
	if s == nil || s.asked == nil || m.Chunk != s.asked.Chunk {
		return // a duplicate
	}
	if until := s.asked.Until; m.Kind == SameRange {
		s.next, s.listed = until, until == ""
	} else {
		s.differs = &names{s.next, until}
	}
	s.asked = nil
	t.advanceResync()
}

// The successor's side.

// handleCompareRange tells the predecessor whether this target has the same chunks in a range.
func (t *Target) handleCompareRange(m *Message) {
	version, r := t.chain.Version, names{m.Chunk, m.Until}
	if t.digestingIn == version {
		t.send(&Message{Kind: ResyncDoneAck, To: m.From}) // which shows only that this target is alive
		return
	}
	t.digestingIn = version
	t.host.Digest(r.from, r.to, 2*rangeChunks, func(now int64, d Digest, next ChunkID) {
		if t.now = now; t.chain.Version != version {
			return
		}
		t.digestingIn = 0
		stale := slices.ContainsFunc(t.dirty, func(c *chunk) bool { return r.has(c.id) && c.verifiedIn != version })
		answer := &Message{Kind: RangeDiffers, To: m.From, Chunk: r.from}
		if next == "" && d == (Digest{Sum: m.Digest}) && !stale {
			answer.Kind = SameRange
			t.noteVerifiedRange(r)
		}
		if t.canServe(version) {
			t.send(answer)
		}
	})
}

func (t *Target) noteVerifiedRange(r names) {
	for _, c := range t.list {
		if r.has(c.id) && c.committed.Version != (Version{}) {
			c.verifiedIn = t.chain.Version
		}
	}
	switch n := len(t.verified); {
	case n > 0 && t.verified[n-1].to == r.from && r.from != "":
		t.verified[n-1].to = r.to
	case n == 0 || t.verified[n-1].to != "" && t.verified[n-1].to < r.from: // otherwise the predecessor has had its answer
		t.verified = append(t.verified, r)
	}
}

// verifiedRange returns the verified range that has a name, if there is one.
func (t *Target) verifiedRange(id ChunkID) (names, bool) {
	i, found := slices.BinarySearchFunc(t.verified, id, func(r names, id ChunkID) int {
		switch {
		case r.has(id):
			return 0
		case r.from < id:
			return -1
		}
		return 1
	})
	if !found {
		return names{}, false
	}
	return t.verified[i], true
}
