package chunkstore

import (
	"cmp"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
)

// Digest returns the digest of up to limit committed chunks of a target, and where to continue; see chain.Host. Servers
// compare it, so the hash is part of their protocol. It may wait for the disk.
func (d *Disk) Digest(t topology.TargetID, from, to chain.ChunkID, limit int) (digest chain.Digest, next chain.ChunkID) {
	var b []byte
	v := new(chain.Version)
	for f := range d.table.scan(rowsTable, chunksOf(t, from, to)) {
		d.table.db.Fail(f.committedVersion(v))
		if *v == (chain.Version{}) {
			continue
		}
		if limit--; limit < 0 {
			next = f.key.chunk
			break
		}
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(b[:0], f.key.chunk...), v.Chain), v.Seq)
		digest.Sum += xxhash.Sum64(b)
	}
	for f := range d.table.scan(corruptTable, chunksOf(t, from, cmp.Or(next, to))) {
		digest.Lost = digest.Lost || f.live == nil || f.live.isCorrupt()
	}
	return digest, next
}

// committedVersion sets v to a row's committed version, or to zero. Decoding all of a saved row would take many times
// as long, and is not needed: fields are encoded in the order of their keys, so that version comes first.
func (f *found) committedVersion(v *chain.Version) (err error) {
	const (
		committedKey = 3 // of row.Committed, which follows the row's head
		versionAt    = 6 // after a head and a key, of one byte each, for the row, its item and the item's record
	)
	*v = chain.Version{}
	switch {
	case f.live != nil && f.live.Committed != nil:
		*v = f.live.Committed.Record.Version
	case len(f.value) > versionAt && f.value[1] == committedKey:
		_, err = codec.Next(f.value[versionAt:], v)
	}
	return err
}
