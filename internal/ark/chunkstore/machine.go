package chunkstore

import (
	"context"
	"errors"
	"fmt"
	"path"

	"gopherwood/internal/ark/codec"
	"gopherwood/internal/ark/database"
	"gopherwood/replica"
)

// machine is the durable table as a replica.StateMachine. Commands change only memory; see Disk.save.
type machine struct{ *Disk }

var _ replica.Durable = machine{}

// Open implements replica.Durable.
func (m machine) Open() (mark []byte, err error) {
	m.db, err = database.Open(database.Config{FS: m.fs, Dir: path.Join(m.cfg.Dir, tableDir, database.DirName), Cache: m.cfg.Cache, Logger: m.cfg.Logger})
	if err != nil {
		return nil, err
	}
	m.mark, _ = m.db.Get([]byte{markTable})
	return m.mark, m.loadTable()
}

// BeginBatch implements replica.Batcher. If the database lags, it waits, so that the unsaved rows stay bounded.
func (m machine) BeginBatch() {
	m.mu.Lock()
	lags := m.rows.changed >= maxUnsavedRows
	m.mu.Unlock()
	if lags {
		_ = m.save(context.Background()) // Commit reports the error
	}
	m.applying.lock()
}

// EndBatch implements replica.Batcher.
func (m machine) EndBatch() { m.applying.unlock() }

// Commit implements replica.Durable.
func (m machine) Commit(mark []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mark = mark
	m.wakeSaver()
	return errors.Join(m.unreadable, m.db.Err())
}

// Flush implements replica.Durable.
func (m machine) Flush() error { return m.checkpoint(context.Background()) }

// Apply implements replica.StateMachine. A command has one or more changes. Those that this process has proposed are
// not decoded again, so they share their items with the live table.
func (m machine) Apply(cmd replica.Command) any {
	m.mu.Lock()
	if !m.running {
		m.mu.Unlock()
		m.replay(cmd)
		return nil
	}
	defer m.mu.Unlock()
	for _, c := range m.proposed[0] {
		m.applyDurable(c)
	}
	m.unapplied -= len(m.proposed[0])
	m.proposed[0] = nil
	m.proposed = m.proposed[1:]
	return nil
}

// replay applies a command of an earlier process to both tables.
func (m machine) replay(cmd replica.Command) {
	for rest := cmd.Data; len(rest) > 0; {
		c := &change{}
		var err error
		if rest, err = codec.Next(rest, c); err != nil || c.Kind < keep || c.Kind > keepPatched {
			m.mu.Lock()
			m.unreadable = fmt.Errorf("entry %d of the chunk table has a change that this version does not support: use the version that wrote it", cmd.Index)
			m.mu.Unlock()
			return
		}
		var committed *item
		k := key{c.Target, c.Chunk}
		if original, ok := k.original(); ok && c.Item != nil { // the item shares its block
			defer m.release(m.hold(original))
		}
		if c.Kind.changesRow() {
			c.entry = m.lock(k)
			committed = c.entry.durable.Committed
		} else {
			m.mu.Lock()
		}
		m.adopt(c.Item, c.Small, c.Patches, committed)
		m.applyLive(c)
		if m.applyDurable(c); c.entry != nil {
			m.releaseLocked(c.entry)
		}
		m.mu.Unlock()
	}
}

// applyLive applies a change to the live table. The change keeps its item and its entry until applyDurable. d.mu is held.
func (d *Disk) applyLive(c *change) {
	d.use(c.Item, 1) // the live table may drop it before the durable one has it
	if e := c.entry; e != nil {
		e.staged++
		d.rows.activate(e)
		d.live.applyTo(&e.live, c, d.use)
	} else {
		d.live.apply(c)
	}
}

// applyDurable applies a change, which is in the log, to the durable table. d.mu is held.
func (d *Disk) applyDurable(c *change) {
	if e := c.entry; e != nil {
		e.staged--
		d.rows.noteChange(e)
		d.durable.applyTo(&e.durable, c, d.useDurably)
	} else {
		d.durable.apply(c)
	}
	d.use(c.Item, -1)
}

// useDurably is use for the durable table.
func (d *Disk) useDurably(i *item, by int) {
	if i != nil && i.image != nil {
		b := i.image.block
		b.durable += by
		d.rows.used.set(b.place, b.durable > 0)
	}
	d.use(i, by)
}

// View implements replica.StateMachine. No other member or backup needs one.
func (machine) View() (replica.View, error) { return nil, errors.ErrUnsupported }
