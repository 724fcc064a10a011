package chunkstore

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
)

// digestedRow is what a digest needs of a row. It takes a quarter of the time to decode.
type digestedRow struct {
	Committed struct {
		Record struct {
			Version chain.Version `cbor:"1,keyasint"`
		} `cbor:"1,keyasint"`
		Lost bool `cbor:"5,keyasint"`
	} `cbor:"3,keyasint"`
}

// Digest returns the digest of up to limit committed chunks of a target, and where to continue; see chain.Host. Servers
// compare it, so the hash is part of their protocol. It may wait for the disk.
func (d *Disk) Digest(t topology.TargetID, from, to chain.ChunkID, limit int) (digest chain.Digest, next chain.ChunkID) {
	var b []byte
	var r digestedRow
	v, lost := &r.Committed.Record.Version, &r.Committed.Lost
	for f := range d.table.scan(rowsTable, chunksOf(t, from, to)) {
		if r = (digestedRow{}); f.live == nil {
			d.table.db.Fail(codec.Decode(f.value, &r))
		} else if i := f.live.Committed; i != nil {
			*v, *lost = i.Record.Version, i.Lost
		}
		if *v == (chain.Version{}) {
			continue
		}
		if limit--; limit < 0 {
			return digest, f.key.chunk
		}
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(b[:0], f.key.chunk...), v.Chain), v.Seq)
		digest.Sum, digest.Lost = digest.Sum+xxhash.Sum64(b), digest.Lost || *lost
	}
	return digest, ""
}
