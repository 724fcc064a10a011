package chunkstore

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/kv"
	"gopherwood/internal/ark/common/topology"
)

// The methods in this file may wait for the disk. After an error of the database they leave chunks out; see Disk.Err.

// keys is the keys from one up to, but not including, another.
type keys struct{ from, to key }

// chunksOf returns the keys of a target whose names are at least from and less than to. An empty to is no bound.
func chunksOf(t topology.TargetID, from, to chain.ChunkID) keys {
	if to == "" {
		return keys{key{t, from}, key{target: t + 1}}
	}
	return keys{key{t, from}, key{t, to}}
}

var allKeys = keys{to: key{target: ^topology.TargetID(0)}}

func (k key) compare(o key) int {
	return cmp.Or(cmp.Compare(k.target, o.target), cmp.Compare(k.chunk, o.chunk))
}

// next returns the key that follows k directly.
func (k key) next() key { return key{k.target, k.chunk + "\x00"} }

// found is a record of a table, or else the live row that replaces it.
type found struct {
	key   key
	value []byte
	live  *row
}

// scan yields a table's records in sorted, disjoint ranges, together with the live rows of all active entries there. Each is
// as it was at some time during the call, and is valid until the next one.
func (t *chunkTable) scan(table byte, ranges ...keys) iter.Seq[found] {
	return func(yield func(found) bool) {
		for rest := ranges; len(rest) > 0; {
			var active []row
			var some []kv.Range
			active, some, rest = t.activeIn(table, rest) // first: once an entry is not active, the database has it
			yieldBefore := func(end key) bool {
				for ; len(active) > 0 && active[0].key().compare(end) < 0; active = active[1:] {
					if !yield(found{key: active[0].key(), live: &active[0]}) {
						return false
					}
				}
				return true
			}
			for b, value := range t.db.Scan(some...) {
				k := keyOf(b)
				if !yieldBefore(k) || (len(active) == 0 || active[0].key() != k) && !yield(found{key: k, value: value}) {
					return
				}
			}
			if !yieldBefore(allKeys.to) {
				return
			}
		}
	}
}

// activeIn returns the live rows of as many active entries as can be listed without holding the lock for long, the parts of
// the ranges that they cover, and the rest.
func (t *chunkTable) activeIn(table byte, ranges []keys) (active []row, covered []kv.Range, rest []keys) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, r := range ranges {
		t.rows.active.Ascend(&entry{key: r.from}, func(e *entry) bool {
			if e.key.compare(r.to) >= 0 {
				return false
			}
			if len(active) == scanActive {
				rest, r.to = append([]keys{{e.key, r.to}}, ranges[i+1:]...), e.key
				return false
			}
			active = append(active, e.live)
			return true
		})
		if r.from.compare(r.to) < 0 && (r.from.target != r.to.target || r.from.chunk <= t.rows.highest[r.from.target]) {
			covered = append(covered, kv.Range{From: r.from.in(table), To: r.to.in(table)})
		}
		if rest != nil {
			break
		}
	}
	return active, covered, rest
}

// rowsIn yields the rows that exist.
func (t *chunkTable) rowsIn(ranges ...keys) iter.Seq[row] {
	return func(yield func(row) bool) {
		for f := range t.scan(rowsTable, ranges...) {
			if f.live == nil {
				f.live = new(t.decodeRow(f.key, f.value).row)
			}
			if f.live.count() > 0 && !yield(*f.live) {
				return
			}
		}
	}
}

// rowPages yields the rows in a range, some at a time, until the disk is closed. The caller may take long for each page, and
// may change its rows; see Names.
func (t *chunkTable) rowPages(r keys) iter.Seq[[]row] {
	return func(yield func([]row) bool) {
		for t.awaitBacklog(); !t.life.isClosed(); t.awaitBacklog() {
			var page []row
			for one := range t.rowsIn(r) {
				if page = append(page, one); len(page) == scanActive {
					break
				}
			}
			if len(page) == 0 || !yield(page) {
				return
			}
			r.from = page[len(page)-1].key().next()
		}
	}
}

// List describes up to limit chunks of a target, in order, whose names are at least from and less than to. An empty to
// is no bound.
func (d *Disk) List(t topology.TargetID, from, to chain.ChunkID, limit int) (all []chain.Listed) {
	for r := range d.table.rowsIn(chunksOf(t, from, to)) {
		if r.hasData() {
			all = append(all, r.listed())
		}
		if len(all) >= limit {
			break
		}
	}
	return all
}

func (r *row) listed() chain.Listed {
	l := chain.Listed{Chunk: r.Chunk, Corrupt: r.isCorrupt()}
	if i := r.Committed; i.hasData() {
		l.Version, l.Length, l.At = i.Record.Version, i.Length, i.Record.At
	}
	if i := r.Pending; i.hasData() {
		l.Pending, l.At = i.Length, i.Record.At
	}
	return l
}

// Chunks returns the names of a target's chunks that have one of some prefixes of equal length, including those that have
// only a pending version.
func (d *Disk) Chunks(t topology.TargetID, prefixes ...chain.ChunkID) (all []chain.ChunkID) {
	var ranges []keys
	for _, p := range slices.Compact(slices.Sorted(slices.Values(prefixes))) {
		ranges = append(ranges, chunksOf(t, p, endOf(p)))
	}
	for r := range d.table.rowsIn(ranges...) {
		if r.hasData() {
			all = append(all, r.Chunk)
		}
	}
	return all
}

// endOf returns the first name after those with a prefix; "" if there is none.
func endOf(prefix chain.ChunkID) chain.ChunkID {
	return chain.ChunkID(kv.Prefix([]byte("\x00" + prefix)).To[1:])
}

// Names returns the names of up to limit rows of a target, tombstones too, from one on. It first waits for a backlog of
// changes, so that a caller who changes each page is no faster than the disk.
func (d *Disk) Names(t topology.TargetID, from chain.ChunkID, limit int) (all []chain.ChunkID) {
	d.table.awaitBacklog()
	for f := range d.table.scan(rowsTable, chunksOf(t, from, "")) {
		if f.live == nil || f.live.count() > 0 {
			all = append(all, f.key.chunk)
		}
		if len(all) >= limit {
			break
		}
	}
	return all
}

// Stored returns a target's dirty chunks and tombstones, and the since of its last Barrier; see chain.New. It must be called
// before the target's first change.
func (d *Disk) Stored(t topology.TargetID) (all []chain.Stored, since int64) {
	for f := range d.table.scan(tombstoneTable, chunksOf(t, "", "")) { // dirty chunks are active
		if f.live == nil {
			s := chain.Stored{ID: f.key.chunk, Committed: chain.Record{Removed: true}}
			d.table.db.Fail(codec.Decode(f.value, &s.Committed.Version))
			all = append(all, s)
		} else if f.live.Pending != nil || f.live.isTombstone() {
			all = append(all, f.live.stored())
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return all, d.table.live.Since[t]
}

// Corrupt yields the chunks that are known to be corrupt. The caller may take long for each.
func (d *Disk) Corrupt(yield func(topology.TargetID, chain.ChunkID) bool) {
	for from := allKeys.from; ; {
		var page []key
		for f := range d.table.scan(corruptTable, keys{from, allKeys.to}) {
			if f.key.target&quarantineBit == 0 && (f.live == nil || f.live.isCorrupt()) {
				page = append(page, f.key)
			}
			if len(page) == scanActive {
				break
			}
		}
		for _, k := range page {
			if !yield(k.target, k.chunk) {
				return
			}
		}
		if len(page) < scanActive {
			return
		}
		from = page[len(page)-1].next()
	}
}

// awaitBacklog waits while many changes are not durable or not saved, unless the disk fails or is closed. Whoever makes
// changes without waiting for each calls it now and then.
func (t *chunkTable) awaitBacklog() {
	for t.err() == nil && !t.life.isClosed() {
		t.mu.Lock()
		long := t.unapplied >= maxUnapplied || t.rows.changed >= maxUnsavedRows
		t.mu.Unlock()
		if !long {
			return
		}
		time.Sleep(batchDelay)
	}
}
