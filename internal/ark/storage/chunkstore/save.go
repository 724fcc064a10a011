package chunkstore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/kv"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/concurrent"
)

// The first byte of a key in the database selects its table; see docs/format/ark-disk.md.
const (
	activeTable    = 'a' // the rows that a start has to read
	blocksTable    = 'b' // see usedBlocks
	corruptTable   = 'c' // the rows with corrupt data
	headerTable    = 'h' // one savedHeader
	markTable      = 'm' // one mark of package replica
	rowsTable      = 'r' // target, chunk: a savedRow
	tombstoneTable = 't' // the rows of removed chunks, with their versions
)

// targetKeyBytes is the length of a table's byte and a target.
const targetKeyBytes = 1 + 8

// in returns a row's key in a table.
func (k key) in(table byte) []byte {
	b := append(make([]byte, 0, targetKeyBytes+len(k.chunk)), table)
	return append(binary.BigEndian.AppendUint64(b, uint64(k.target)), k.chunk...)
}

// keyOf is the inverse of key.in.
func keyOf(b []byte) key {
	return key{topology.TargetID(binary.BigEndian.Uint64(b[1:])), chain.ChunkID(b[targetKeyBytes:])}
}

// indexes says which tables have a row's key.
type indexes uint8

const (
	rowIndex indexes = 1 << iota
	activeIndex
	corruptIndex
	tombstoneIndex
)

// savedRow is a row in the database, or in a snapshot of a disk format below 5. It includes the data of its items that are
// not in their blocks yet.
type savedRow struct {
	row
	Small        []byte `cbor:"5,keyasint,omitempty"` // of the committed version
	SmallPending []byte `cbor:"6,keyasint,omitempty"`

	Patches        []savedPatch `cbor:"7,keyasint,omitempty"` // likewise, from format 4 on
	PatchesPending []savedPatch `cbor:"8,keyasint,omitempty"`

	// Only in the database.

	Shared   bool     `cbor:"9,keyasint,omitempty"` // another row may use its block
	Verified verified `cbor:"10,keyasint,omitzero"`
}

// hasData reports whether the row holds data that its blocks lack.
func (s *savedRow) hasData() bool {
	return len(s.Small)+len(s.SmallPending)+len(s.Patches)+len(s.PatchesPending) > 0
}

func (s *savedRow) indexes() (in indexes) {
	if s.count() == 0 {
		return 0
	}
	if in = rowIndex; s.Pending != nil || s.Shared || s.hasData() {
		in |= activeIndex
	}
	if s.isCorrupt() {
		in |= corruptIndex
	}
	if s.isTombstone() {
		in |= tombstoneIndex
	}
	return in
}

// write adds a row to a batch, given the indexes that list it so far.
func (s savedRow) write(b kv.Batch, before indexes) {
	k, now := key{s.Target, s.Chunk}, s.indexes()
	set := func(table byte, index indexes, value func() any) {
		switch {
		case now&index != 0 && value != nil:
			b.Set(k.in(table), codec.Append(nil, value()))
		case now&^before&index != 0:
			b.Set(k.in(table), nil)
		case before&^now&index != 0:
			b.Delete(k.in(table))
		}
	}
	s.Target, s.Chunk = 0, "" // the key has them
	set(rowsTable, rowIndex, func() any { return &s })
	set(activeTable, activeIndex, nil)
	set(corruptTable, corruptIndex, nil)
	set(tombstoneTable, tombstoneIndex, func() any { return s.Committed.Record.Version })
}

func (t *chunkTable) decodeRow(k key, value []byte) (s savedRow) {
	if err := codec.Decode(value, &s); err != nil {
		t.db.Fail(fmt.Errorf("a row of the chunk table can't be decoded: %w", err))
		return savedRow{}
	}
	s.Target, s.Chunk = k.target, k.chunk
	return s
}

// savedHeader is the table without its rows.
type savedHeader struct {
	Format  int                                 `cbor:"1,keyasint"` // of the disk
	Table   table                               `cbor:"2,keyasint"`
	Highest map[topology.TargetID]chain.ChunkID `cbor:"3,keyasint,omitempty"` // see rows.highest
}

// loadTable reads what a start needs before the log is replayed.
func (t *chunkTable) loadTable() error {
	h := savedHeader{Table: newTable(), Highest: t.rows.highest}
	if value, found := t.db.Get([]byte{headerTable}); found {
		if err := codec.Decode(value, &h); err != nil {
			return fmt.Errorf("the header of the chunk table can't be decoded: %w", err)
		}
	}
	if h.Format > format {
		return ConfigError{fmt.Errorf("the chunk table has format %d, and this version reads up to %d: use the version that wrote it, or a later one", h.Format, format)}
	}
	t.mu.Lock()
	t.durable, t.live, t.rows.highest = h.Table, h.Table.clone(), h.Highest
	t.rows.used.load(t.db)
	t.mu.Unlock()
	for k := range t.db.Scan(kv.Prefix([]byte{activeTable})) {
		t.holdWithOriginal(keyOf(k))
	}
	return t.db.Err()
}

// holdWithOriginal reads a row, and for a quarantined one also the row whose block it may share. They stay in memory until
// the disk is open, and from then on for as long as they share.
func (t *chunkTable) holdWithOriginal(k key) {
	if original, ok := k.original(); ok {
		t.opening = append(t.opening, t.hold(original))
	}
	t.opening = append(t.opening, t.hold(k))
}

// keepSaving writes the changed rows to the database whenever there are enough, until the disk is closed.
func (t *chunkTable) keepSaving() {
	for concurrent.Await(t.life.ctx, t.saveDue) == nil {
		_ = t.save(context.Background()) // the database keeps the error
	}
}

// wakeSaver asks for a save if one is due. t.mu is held.
func (t *chunkTable) wakeSaver() {
	if t.rows.changed >= min(saveRows, t.cfg.CachedRows) {
		concurrent.Notify(t.saveDue)
	}
}

// save writes the durable table to the database, as of the end of a batch, and lets the saved rows be evicted.
func (t *chunkTable) save(ctx context.Context) error {
	if err := t.saving.Acquire(ctx); err != nil {
		return err
	}
	defer t.saving.Unlock()
	b := t.db.NewBatch()
	saves, err := t.collect(b)
	if err != nil {
		return err
	}
	for _, s := range saves {
		if s.rewrite {
			s.row.write(b, s.before)
		}
	}
	if err := b.Commit(); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range saves {
		if e := s.entry; !e.changed && e.indexes&activeIndex == 0 && e.staged == 0 {
			e.active = false
			t.rows.active.Delete(e)
		}
		t.releaseLocked(s.entry)
	}
	return nil
}

// rowSave is an active row at the moment of a save, which holds its entry.
type rowSave struct {
	entry   *entry
	row     savedRow
	before  indexes
	rewrite bool
}

// collect adds all but the rows to a batch, and returns those.
func (t *chunkTable) collect(b kv.Batch) (saves []rowSave, err error) {
	t.applying.Lock()
	defer t.applying.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := errors.Join(t.unreadable, t.db.Err()); err != nil || t.mark == nil {
		return nil, err
	}
	t.rows.active.Scan(func(e *entry) bool {
		s := rowSave{entry: e, row: t.savedRowOf(e), before: e.indexes}
		e.holds, e.indexes = e.holds+1, s.row.indexes()
		s.rewrite, e.changed = e.changed || e.indexes != s.before || s.row.hasData(), false
		if e.indexes != 0 {
			t.rows.highest[e.key.target] = max(t.rows.highest[e.key.target], e.key.chunk)
		}
		saves = append(saves, s)
		return true
	})
	t.rows.changed = 0
	t.rows.used.save(b)
	b.Set([]byte{headerTable}, codec.Append(nil, savedHeader{format, t.durable, t.rows.highest}))
	b.Set([]byte{markTable}, t.mark)
	return saves, nil
}

// savedRowOf returns an entry's durable row. What has been merged or flushed is durable in its block. t.mu is held.
func (t *chunkTable) savedRowOf(e *entry) savedRow {
	r := e.durable
	list := r.Committed.unmerged()
	s := savedRow{
		row: r, Small: t.images.small.data[r.Committed], SmallPending: t.images.small.data[r.Pending],
		Patches: list.save(nil), PatchesPending: r.Pending.unmerged().save(list),
	}
	s.Shared = r.Committed != nil && r.Committed.image != nil && r.Committed.image.block.durable > 1
	if e.verified.Life == t.live.Lives {
		s.Verified = e.verified
	}
	return s
}

// checkpoint makes the durable table durable in the database, so that its log can be dropped.
func (t *chunkTable) checkpoint(ctx context.Context) error {
	if err := t.save(ctx); err != nil {
		return err
	}
	return t.db.Flush(ctx)
}
