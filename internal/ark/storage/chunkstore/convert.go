package chunkstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/kv"
	"gopherwood/internal/ark/common/topology"
)

// snapshotHeader begins a snapshot of the table, as disk formats below 5 have them; the rows follow.
type snapshotHeader struct {
	Lives uint64  `cbor:"1,keyasint"`
	Since []since `cbor:"2,keyasint,omitempty"`

	Upgraded  bool                          `cbor:"3,keyasint,omitempty"` // to format 2, which has what follows
	Mark      uint64                        `cbor:"4,keyasint,omitempty"`
	History   map[topology.TargetID]history `cbor:"5,keyasint,omitempty"`
	Witnessed uint64                        `cbor:"6,keyasint,omitempty"`
}

// since is the argument of a target's last chain.Host.Barrier.
type since struct {
	Target topology.TargetID `cbor:"1,keyasint"`
	Time   int64             `cbor:"2,keyasint"`
}

func (h *snapshotHeader) table() table {
	t := newTable()
	t.Lives, t.Upgraded, t.Mark, t.Witnessed = h.Lives, h.Upgraded, h.Mark, h.Witnessed
	maps.Copy(t.History, h.History)
	for _, s := range h.Since {
		t.Since[s.Target] = s.Time
	}
	return t
}

// Restore implements replica.StateMachine. It converts the snapshot of an earlier version, when the disk is opened. That is
// about to be deleted, so Restore reads the rows back and compares them.
func (m machine) Restore(r io.Reader) error {
	m.saving.Lock()
	defer m.saving.Unlock()
	m.mu.Lock()
	m.rows, m.opening = newRows(), nil // of an interrupted conversion
	m.images.reset()
	m.mu.Unlock()
	c := database.NewConversion(m.cfg.Progress, "the chunk table")
	err := m.copyRows(codec.NewReader(r), c)
	if err == nil {
		err = m.db.Flush(context.Background())
	}
	for k, value := range m.db.Scan(kv.Prefix([]byte{rowsTable})) {
		s := m.decodeRow(keyOf(k), value)
		s.Shared = false
		c.ReadBack(s)
	}
	if err = errors.Join(err, m.db.Err()); err == nil {
		err = c.Verify()
	}
	if err != nil {
		m.db.Fail(err) // it holds a part of a table
		return err
	}
	return m.loadTable()
}

func (t *chunkTable) copyRows(in codec.Reader, c *database.Conversion) error {
	var old snapshotHeader
	if err := in.Read(&old); err != nil {
		return fmt.Errorf("store: invalid chunk table snapshot header: %w", err)
	}
	h, b := savedHeader{format, old.table(), t.rows.highest}, t.db.NewBatch()
	b.Clear(kv.Range{From: []byte{0}, To: []byte{markTable}})
	b.Clear(kv.Range{From: []byte{markTable + 1}, To: []byte{0xff}})
	var used usedBlocks
	for n := 0; ; n++ {
		var one savedRow
		if err := in.Read(&one); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return fmt.Errorf("store: a snapshot of the table can't be read after %d chunks: %w", n, err)
		}
		c.Source(one)
		for _, i := range []*item{one.Committed, one.Pending} {
			if i != nil && i.Place != 0 {
				used.set(i.Place, true)
			}
		}
		one.Shared = one.Target&quarantineBit != 0 // the first save corrects it
		one.write(b, 0)
		h.Table.updateSummaries(row{}, one.row)
		h.Highest[one.Target] = max(h.Highest[one.Target], one.Chunk)
		if err := b.CommitIfFull(); err != nil {
			return err
		}
	}
	used.save(b)
	b.Set([]byte{headerTable}, codec.Append(nil, h))
	return b.Commit()
}

// upgradeTable makes a table of format 1 count its changes. A new table begins in that format too.
func (d *Disk) upgradeTable() {
	d.log.order.Lock()
	defer d.log.order.Unlock()
	d.mu.Lock()
	upgraded := d.table.live.Upgraded
	d.mu.Unlock()
	if !upgraded {
		d.log.add(&change{Kind: upgrade}, nil)
	}
}
