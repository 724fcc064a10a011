package chunkstore

import (
	"math/bits"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/vfs"
)

// history summarizes what a target has stored over time. It outlasts the chunks themselves.
type history struct {
	Served    uint64        `cbor:"1,keyasint,omitempty"` // see topology.Freshness, also for the next two
	Stored    chain.Version `cbor:"2,keyasint"`
	Committed chain.Version `cbor:"3,keyasint"`
	// ServedAt is the time of the last write that it committed while it was up to date, in microseconds.
	ServedAt int64  `cbor:"4,keyasint,omitempty"`
	Deleted  uint64 `cbor:"5,keyasint,omitempty"` // see topology.Report

	// These summarize its rows. Only the database has them.

	Rows        int   `cbor:"6,keyasint,omitempty"`
	Corrupt     int   `cbor:"7,keyasint,omitempty"`
	Quarantined int   `cbor:"8,keyasint,omitempty"`
	Usage       Usage `cbor:"9,keyasint,omitzero"`
}

// retired returns the history of a target that is being deleted.
func (h history) retired(version uint64) history {
	h.Served, h.Stored, h.Committed, h.ServedAt, h.Deleted = 0, chain.Version{}, chain.Version{}, 0, version
	return h
}

// count is 1 for a row that exists.
func (r *row) count() int {
	if r.Committed == nil && r.Pending == nil {
		return 0
	}
	return 1
}

// Usage is an amount of committed chunks.
type Usage struct {
	Chunks int64 `cbor:"1,keyasint,omitempty"`
	Bytes  int64 `cbor:"2,keyasint,omitempty"`
	Space  int64 `cbor:"3,keyasint,omitempty"` // disk space, including their rows
}

func (u *Usage) add(i *item, sign int64) {
	if i.hasData() {
		u.Chunks += sign
		u.Bytes += sign * i.Length
		u.Space += sign * (rowBytes + space(i.Length))
	}
}

// space returns the disk space that data take in their block: whole pages, or all of a small block.
func space(length int64) int64 {
	if length == 0 || length > zeroedBlock {
		return (length + smallestBlock - 1) / smallestBlock * smallestBlock
	}
	return max(smallestBlock, int64(1)<<bits.Len64(uint64(length-1)))
}

func (r *row) isCorrupt() bool {
	return r.Committed != nil && r.Committed.Lost || r.Pending != nil && r.Pending.Lost
}

// updateSummaries updates the table's summaries for a row that has changed.
func (t *table) updateSummaries(old, now row) {
	t.need(old.Committed, -1)
	t.need(now.Committed, 1)
	if now.Target&quarantineBit != 0 {
		t.Quarantined.add(old.Committed, -1)
		t.Quarantined.add(now.Committed, 1)
		h := t.History[now.Target&^quarantineBit]
		h.Quarantined += now.count() - old.count()
		t.History[now.Target&^quarantineBit] = h
		return
	}
	t.Stored.add(old.Committed, -1)
	t.Stored.add(now.Committed, 1)
	t.Highest = max(t.Highest, now.Chunk)
	h := t.History[now.Target]
	h.Rows += now.count() - old.count()
	h.Usage.add(old.Committed, -1)
	h.Usage.add(now.Committed, 1)
	if i := now.Pending; i != nil {
		h.Stored = later(h.Stored, i.Record.Version)
	}
	if i := now.Committed; i != nil {
		h.Stored, h.Committed = later(h.Stored, i.Record.Version), later(h.Committed, i.Record.Version)
		if i.Record.Version.Chain <= h.Served {
			h.ServedAt = max(h.ServedAt, i.Record.At)
		}
	}
	switch {
	case now.isCorrupt() && !old.isCorrupt():
		h.Corrupt++
		t.Corrupt++
	case old.isCorrupt() && !now.isCorrupt():
		h.Corrupt--
		t.Corrupt--
	}
	t.History[now.Target] = h
}

func (t *table) need(i *item, sign int64) {
	if i != nil && i.Place != 0 {
		t.Needed[i.Place.class()] += sign * roundUp(i.Length, vfs.BlockSize)
	}
}

func later(a, b chain.Version) chain.Version {
	if a.Compare(b) < 0 {
		return b
	}
	return a
}

// Summary describes a disk's contents.
type Summary struct {
	// Mark counts the durable changes of data since the upgrade to format 2. An image of the disk that lacks any of them
	// has a lower one. Opening the disk does not raise it.
	Mark                uint64
	Stored, Quarantined Usage
	Corrupt             int           // chunks
	Highest             chain.ChunkID // the highest chunk name; empty if there has been none
	Witnessed           uint64        // see Disk.Witness
}

// Summary describes the disk's contents.
func (d *Disk) Summary() Summary {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := &d.table.live
	return Summary{d.table.durable.Mark, t.Stored, t.Quarantined, t.Corrupt, t.Highest, t.Witnessed}
}

// TargetSummary describes one target's contents.
type TargetSummary struct {
	Fresh                topology.Freshness
	ServedAt             int64 // it has all writes that were acknowledged before this time, in microseconds
	Corrupt, Quarantined int   // chunks
	Space                int64
	Deleted              uint64 // see topology.Report
}

// SummaryOf describes a target's contents.
func (d *Disk) SummaryOf(t topology.TargetID) TargetSummary {
	d.mu.Lock()
	defer d.mu.Unlock()
	h := d.table.live.History[t]
	return TargetSummary{ServedAt: h.ServedAt, Corrupt: h.Corrupt, Quarantined: h.Quarantined, Space: h.Usage.Space, Deleted: h.Deleted, Fresh: topology.Freshness{
		Served: h.Served, Stored: [2]uint64{h.Stored.Chain, h.Stored.Seq}, Committed: [2]uint64{h.Committed.Chain, h.Committed.Seq}, Torn: d.torn[t],
	}}
}

// Serve records that a target is up to date in a version of its chain. That is durable before any later write is.
func (d *Disk) Serve(t topology.TargetID, version uint64) {
	d.log.order.Lock()
	defer d.log.order.Unlock()
	d.mu.Lock()
	delete(d.torn, t)
	d.mu.Unlock()
	d.log.add(&change{Kind: serve, Target: t, Version: chain.Version{Chain: version}}, nil)
}

// Witness records how many changes the metadata have had, so that an older copy of them can be recognized.
func (d *Disk) Witness(changes uint64) {
	d.log.order.Lock()
	defer d.log.order.Unlock()
	if changes > d.Summary().Witnessed {
		d.log.add(&change{Kind: witness, Version: chain.Version{Seq: changes}}, nil)
	}
}
