package chunkstore

import (
	"encoding/binary"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
)

// Quarantined chunks are ordinary rows of a pseudo-target: the real target's ID with quarantineBit set. Their names end
// with the time at which they were quarantined.
const (
	quarantineBit topology.TargetID = 1 << 31
	stampBytes                      = 8
)

// Quarantine holds the chunks of one target that a resync has displaced, in case its source was the stale one.
type Quarantine struct {
	d      *Disk
	target topology.TargetID
}

// Quarantine returns a target's quarantine.
func (d *Disk) Quarantine(t topology.TargetID) Quarantine { return Quarantine{d, t} }

func (q Quarantine) key(id chain.ChunkID, at int64) key {
	return key{q.target | quarantineBit, chain.ChunkID(binary.BigEndian.AppendUint64([]byte(id), uint64(at)))}
}

// Add preserves the current data of a chunk, if it has any, whatever happens to the chunk later. It copies nothing.
func (q Quarantine) Add(id chain.ChunkID, now time.Time) {
	d, k := q.d, key{q.target, id}
	e := d.table.hold(k)
	defer d.table.release(e)
	d.log.order.Lock()
	defer d.log.order.Unlock()
	d.mu.Lock()
	r := e.live
	i := r.Committed
	if i == nil && d.writing[k] == nil {
		i = r.Pending // its commit may have been lost in a crash
	}
	if i == nil || i.Place == 0 {
		d.mu.Unlock()
		return
	}
	added, _ := d.table.holdLocked(q.key(id, now.UnixMicro()), false) // the database has no row of this microsecond yet
	d.mu.Unlock()
	d.log.insert(added, i)
	d.table.release(added)
}

// original returns the key of the chunk that a quarantined row has come from, if k is such a row's.
func (k key) original() (key, bool) {
	if k.target&quarantineBit == 0 {
		return key{}, false
	}
	return key{k.target &^ quarantineBit, k.chunk[:len(k.chunk)-stampBytes]}, true
}

// List is like [Disk.List]. A chunk may be there in several versions.
func (q Quarantine) List(from, to chain.ChunkID, limit int) []chain.Listed {
	all := q.d.List(q.target|quarantineBit, from, to, limit)
	for i, l := range all {
		n := len(l.Chunk) - stampBytes
		all[i].Chunk, all[i].Quarantined = l.Chunk[:n], int64(binary.BigEndian.Uint64([]byte(l.Chunk[n:])))
	}
	return all
}

// Versions returns the quarantined copies of a version of a chunk. The caller releases them.
func (q Quarantine) Versions(id chain.ChunkID, v chain.Version) (all []*Chunk) {
	for _, name := range q.d.Chunks(q.target|quarantineBit, id) {
		if c := q.d.Version(q.target|quarantineBit, name, v); c != nil {
			all = append(all, c)
		}
	}
	return all
}

// Delete deletes an entry that List has returned.
func (q Quarantine) Delete(l chain.Listed) {
	q.d.table.awaitBacklog()
	q.d.forget(remove, q.key(l.Chunk, l.Quarantined))
}
