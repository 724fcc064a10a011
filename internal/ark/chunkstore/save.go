package chunkstore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/codec"
	"gopherwood/internal/ark/kv"
	"gopherwood/internal/ark/topology"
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

func (d *Disk) decodeRow(k key, value []byte) (s savedRow) {
	if err := codec.Decode(value, &s); err != nil {
		d.db.Fail(fmt.Errorf("a row of the chunk table can't be decoded: %w", err))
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
func (d *Disk) loadTable() error {
	h := savedHeader{Table: newTable(), Highest: d.rows.highest}
	if value, found := d.db.Get([]byte{headerTable}); found {
		if err := codec.Decode(value, &h); err != nil {
			return fmt.Errorf("the header of the chunk table can't be decoded: %w", err)
		}
	}
	if h.Format > format {
		return ConfigError{fmt.Errorf("the chunk table has format %d, and this version reads up to %d: use the version that wrote it, or a later one", h.Format, format)}
	}
	d.mu.Lock()
	d.durable, d.live, d.rows.highest = h.Table, h.Table.clone(), h.Highest
	d.rows.used.load(d.db)
	d.mu.Unlock()
	for k := range d.db.Scan(kv.Prefix([]byte{activeTable})) {
		d.holdWithOriginal(keyOf(k))
	}
	return d.db.Err()
}

// holdWithOriginal reads a row, and for a quarantined one also the row whose block it may share. They stay in memory until
// the disk is open, and from then on for as long as they share.
func (d *Disk) holdWithOriginal(k key) {
	if original, ok := k.original(); ok {
		d.opening = append(d.opening, d.hold(original))
	}
	d.opening = append(d.opening, d.hold(k))
}

// keepSaving writes the changed rows to the database whenever there are enough, until the disk is closed.
func (d *Disk) keepSaving() {
	for {
		select {
		case <-d.saveDue:
			_ = d.save(context.Background()) // the database keeps the error
		case <-d.closed:
			return
		}
	}
}

// wakeSaver asks for a save if one is due. d.mu is held.
func (d *Disk) wakeSaver() {
	if d.rows.changed >= min(saveRows, d.cfg.CachedRows) {
		select {
		case d.saveDue <- struct{}{}:
		default:
		}
	}
}

// save writes the durable table to the database, as of the end of a batch, and lets the saved rows be evicted.
func (d *Disk) save(ctx context.Context) error {
	if !d.saving.lockUntil(ctx) {
		return ctx.Err()
	}
	defer d.saving.unlock()
	b := d.db.NewBatch()
	saves, err := d.collect(b)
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
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range saves {
		if e := s.entry; !e.changed && e.indexes&activeIndex == 0 && e.staged == 0 {
			e.active = false
			d.rows.active.Delete(e)
		}
		d.releaseLocked(s.entry)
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
func (d *Disk) collect(b kv.Batch) (saves []rowSave, err error) {
	d.applying.lock()
	defer d.applying.unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := errors.Join(d.unreadable, d.db.Err()); err != nil || d.mark == nil {
		return nil, err
	}
	d.rows.active.Scan(func(e *entry) bool {
		s := rowSave{entry: e, row: d.savedRowOf(e), before: e.indexes}
		e.holds, e.indexes = e.holds+1, s.row.indexes()
		s.rewrite, e.changed = e.changed || e.indexes != s.before || s.row.hasData(), false
		if e.indexes != 0 {
			d.rows.highest[e.key.target] = max(d.rows.highest[e.key.target], e.key.chunk)
		}
		saves = append(saves, s)
		return true
	})
	d.rows.changed = 0
	d.rows.used.save(b)
	b.Set([]byte{headerTable}, codec.Append(nil, savedHeader{format, d.durable, d.rows.highest}))
	b.Set([]byte{markTable}, d.mark)
	return saves, nil
}

// savedRowOf returns an entry's durable row. What has been merged or flushed is durable in its block. d.mu is held.
func (d *Disk) savedRowOf(e *entry) savedRow {
	r := e.durable
	list := r.Committed.unmerged()
	s := savedRow{row: r, Small: d.small.data[r.Committed], SmallPending: d.small.data[r.Pending], Patches: list.save(nil), PatchesPending: r.Pending.unmerged().save(list)}
	if s.Shared = r.Committed != nil && r.Committed.image != nil && r.Committed.image.block.durable > 1; e.verified.Life == d.live.Lives {
		s.Verified = e.verified
	}
	return s
}

// checkpoint makes the durable table durable in the database, so that its log can be dropped.
func (d *Disk) checkpoint(ctx context.Context) error {
	if err := d.save(ctx); err != nil {
		return err
	}
	return d.db.Flush(ctx)
}
