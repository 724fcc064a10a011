package chunkstore

import (
	"maps"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
)

// item is a version of a chunk. It is immutable.
type item struct {
	Record chain.Record `cbor:"1,keyasint"`
	Length int64        `cbor:"2,keyasint,omitempty"`
	Place  place        `cbor:"3,keyasint,omitempty"` // 0: there are no data
	Sums   []uint32     `cbor:"4,keyasint,omitempty"` // of each part; see package sum
	Lost   bool         `cbor:"5,keyasint,omitempty"` // the data are corrupt

	image *image // nil if Place is 0
}

// markedCorrupt returns a copy of the item that is marked as corrupt if it has version v, and otherwise the item
// itself.
func (i *item) markedCorrupt(v chain.Version) *item {
	if i == nil || i.Record.Version != v {
		return i
	}
	marked := *i
	marked.Lost = true
	return &marked
}

func (i *item) hasData() bool { return i != nil && !i.Record.Removed }

type key struct {
	target topology.TargetID
	chunk  chain.ChunkID
}

// row is a chunk's entry in the table.
type row struct {
	Target    topology.TargetID `cbor:"1,keyasint,omitempty"`
	Chunk     chain.ChunkID     `cbor:"2,keyasint,omitempty"`
	Committed *item             `cbor:"3,keyasint,omitempty"`
	Pending   *item             `cbor:"4,keyasint,omitempty"` // nil: the chunk is clean
}

func (r *row) key() key { return key{r.Target, r.Chunk} }

func (r *row) hasData() bool { return r.Committed.hasData() || r.Pending.hasData() }

func (r *row) isTombstone() bool { return r.Committed != nil && r.Committed.Record.Removed }

func (r *row) stored() chain.Stored {
	s := chain.Stored{ID: r.Chunk, Lost: r.isCorrupt()}
	if r.Committed != nil {
		s.Committed = r.Committed.Record
	}
	if r.Pending != nil {
		s.Pending = &r.Pending.Record
	}
	return s
}

// kind is the type of a change. The numbers are part of the disk format.
type kind uint8

const (
	keep   kind = iota + 1 // Item is the chunk's pending version
	commit                 // commits the pending version, if it is Version
	drop                   // discards the pending version
	remove                 // discards the chunk
	settle                 // stores Since; see chain.Host.Barrier
	begin                  // a process has opened the disk
	lose                   // only in old logs: the data of the committed version, if it is Version, are corrupt

	// Format 2.

	upgrade // the table has format 2 from here on
	serve   // the target is up to date in version Version.Chain of its chain
	damage  // the data of Version are corrupt; unlike after lose they keep their block
	witness // the metadata have had Version.Seq changes

	// Format 3.

	retire // the target is not in version Version.Chain of its chain, and its chunks are about to be removed

	// Format 4.

	keepPatched // like keep, for an item with Patches
)

func (k kind) changesRow() bool { return k <= remove || k == lose || k == damage || k == keepPatched }

// change is a command of the table.
type change struct {
	Kind    kind              `cbor:"1,keyasint"`
	Target  topology.TargetID `cbor:"2,keyasint,omitempty"`
	Chunk   chain.ChunkID     `cbor:"3,keyasint,omitempty"`
	Item    *item             `cbor:"4,keyasint,omitempty"`
	Version chain.Version     `cbor:"5,keyasint"`
	Since   int64             `cbor:"6,keyasint,omitempty"`
	Small   []byte            `cbor:"7,keyasint,omitempty"` // with keep: the data, which go to the item's block later
	Patches []savedPatch      `cbor:"8,keyasint,omitempty"` // with keepPatched: all that the item has

	entry *entry // of its row, if it has one
}

// change returns a change of an entry's row.
func (e *entry) change(k kind, v chain.Version) *change {
	return &change{Kind: k, Target: e.key.target, Chunk: e.key.chunk, Version: v, entry: e}
}

// table is the state of a disk's chunk table apart from its rows.
type table struct {
	Lives uint64                      `cbor:"1,keyasint"` // times that the disk was opened
	Since map[topology.TargetID]int64 `cbor:"2,keyasint"` // of each target's last chain.Host.Barrier

	Upgraded  bool                          `cbor:"3,keyasint,omitempty"` // to format 2
	Mark      uint64                        `cbor:"4,keyasint,omitempty"` // changes of data since then
	History   map[topology.TargetID]history `cbor:"5,keyasint"`
	Witnessed uint64                        `cbor:"6,keyasint,omitempty"`

	// These summarize the rows.

	Stored      Usage          `cbor:"7,keyasint"`
	Quarantined Usage          `cbor:"8,keyasint"`
	Corrupt     int            `cbor:"9,keyasint,omitempty"`
	Highest     chain.ChunkID  `cbor:"10,keyasint,omitempty"`
	Needed      [classes]int64 `cbor:"11,keyasint"` // bytes of the committed versions, in whole pages
}

func newTable() table {
	return table{Since: make(map[topology.TargetID]int64), History: make(map[topology.TargetID]history)}
}

func (t *table) clone() table {
	c := *t
	c.Since, c.History = maps.Clone(t.Since), maps.Clone(t.History)
	return c
}

// count advances Mark for a change of data.
func (t *table) count(k kind) {
	if t.Upgraded && (k == keep || k == keepPatched || k == commit || k == settle || k == serve) {
		t.Mark++
	}
}

// applyTo applies a change to a row. It calls use for each item that the table gains (1) or loses (-1).
func (t *table) applyTo(r *row, c *change, use func(*item, int)) {
	old := *r
	t.count(c.Kind)
	switch c.Kind {
	case keep, keepPatched:
		use(c.Item, 1)
		use(r.Pending, -1)
		r.Pending = c.Item
	case commit:
		if r.Pending == nil || r.Pending.Record.Version != c.Version {
			return
		}
		use(r.Committed, -1)
		r.Committed, r.Pending = r.Pending, nil
	case drop:
		use(r.Pending, -1)
		r.Pending = nil
	case remove:
		use(r.Pending, -1)
		use(r.Committed, -1)
		r.Pending, r.Committed = nil, nil
	case lose:
		if r.Committed == nil || r.Committed.Record.Version != c.Version {
			return
		}
		use(r.Committed, -1)
		r.Committed = &item{Record: r.Committed.Record, Length: r.Committed.Length, Lost: true}
	case damage:
		r.Committed, r.Pending = r.Committed.markedCorrupt(c.Version), r.Pending.markedCorrupt(c.Version)
	}
	t.updateSummaries(old, *r)
}

// apply applies a change that concerns no row.
func (t *table) apply(c *change) {
	t.count(c.Kind)
	switch c.Kind {
	case serve:
		h := t.History[c.Target]
		h.Served, h.Deleted = c.Version.Chain, 0
		t.History[c.Target] = h
	case retire:
		t.History[c.Target] = t.History[c.Target].retired(c.Version.Chain)
	case witness:
		t.Witnessed = c.Version.Seq
	case upgrade:
		t.Upgraded = true
	case settle:
		t.Since[c.Target] = max(t.Since[c.Target], c.Since)
	case begin:
		t.Lives++
	}
}
