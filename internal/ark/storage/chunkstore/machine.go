package chunkstore

import (
	"context"
	"errors"
	"fmt"
	"path"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/replica"
)

// machine is the durable table as a replica.StateMachine. Commands change only memory; see chunkTable.save.
type machine struct{ *chunkTable }

var _ fsm.Durable = machine{}

// Open implements fsm.Durable.
func (m machine) Open() (mark []byte, err error) {
	dir := path.Join(m.cfg.Dir, tableDir, database.DirName)
	m.db, err = database.Open(database.Config{FS: m.cfg.FS, Dir: dir, Cache: m.cfg.Cache, Logger: m.cfg.Logger})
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
	m.applying.Lock()
}

// EndBatch implements replica.Batcher.
func (m machine) EndBatch() { m.applying.Unlock() }

// Commit implements fsm.Durable.
func (m machine) Commit(mark []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mark = mark
	m.wakeSaver()
	return errors.Join(m.unreadable, m.db.Err())
}

// Flush implements fsm.Durable.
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
		m.images.adopt(c.Item, c.Small, c.Patches, committed)
		m.applyLive(c)
		if m.applyDurable(c); c.entry != nil {
			m.releaseLocked(c.entry)
		}
		m.mu.Unlock()
	}
}

// applyLive applies a change to the live table. The change keeps its item and its entry until applyDurable. t.mu is
// held.
func (t *chunkTable) applyLive(c *change) {
	t.images.use(c.Item, 1) // the live table may drop it before the durable one has it
	if e := c.entry; e != nil {
		e.staged++
		t.rows.activate(e)
		t.live.applyTo(&e.live, c, t.images.use)
	} else {
		t.live.apply(c)
	}
}

// noteProposed keeps the changes of a command for Apply.
func (t *chunkTable) noteProposed(batch []*change) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.proposed, t.unapplied = append(t.proposed, batch), t.unapplied+len(batch)
}

// applyDurable applies a change, which is in the log, to the durable table. t.mu is held.
func (t *chunkTable) applyDurable(c *change) {
	if e := c.entry; e != nil {
		e.staged--
		t.rows.noteChange(e)
		t.durable.applyTo(&e.durable, c, t.useDurably)
	} else {
		t.durable.apply(c)
	}
	t.images.use(c.Item, -1)
}

// useDurably is use for the durable table.
func (t *chunkTable) useDurably(i *item, by int) {
	if i != nil && i.image != nil {
		b := i.image.block
		b.durable += by
		t.rows.used.set(b.place, b.durable > 0)
	}
	t.images.use(i, by)
}

// View implements replica.StateMachine. No other member or backup needs one.
func (machine) View() (replica.View, error) { return nil, errors.ErrUnsupported }

// keepChange returns the change that makes an item the chunk's pending version. tableLog.order is held.
func (t *chunkTable) keepChange(e *entry, i *item) *change {
	c := e.change(keep, chain.Version{})
	if c.Item = i; i.unmerged() != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		c.Kind, c.Patches = keepPatched, i.unmerged().save(e.live.Committed.unmerged())
	}
	return c
}
