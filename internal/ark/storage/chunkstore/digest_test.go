package chunkstore

import (
	"encoding/binary"
	"testing"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/platform/vfs/vfstest"
)

// Servers compare digests, whether their rows are in memory or only in the database.
func TestDigestOfSavedRows(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := mustOpen(t, mem)
	defer func() { mustClose(t, d) }()
	var want chain.Digest
	for i, id := range []chain.ChunkID{"a", "b", "c"} {
		seq := uint64(300 * (i + 1))
		commitIt(t, d, id, seq, chain.Change{Whole: true, Data: testData(seq, 200_000)})
		want.Sum += xxhash.Sum64(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte(id), 1), seq))
	}
	for _, want.Lost = range []bool{false, true} {
		if want.Lost {
			c := d.Committed(target, "b")
			c.mark()
			c.Release()
		}
		for _, when := range []string{"before", "after"} {
			if got, next := d.Digest(target, "", "", 10); got != want || next != "" {
				t.Errorf("%s a restart: got %+v up to %q, want %+v", when, got, next, want)
			}
			mustClose(t, d)
			d = mustOpen(t, mem)
		}
	}
}
