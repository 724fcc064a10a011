package chunkstore

import (
	"fmt"
	"log/slog"
	"testing"

	"gopherwood/internal/ark/common/chain"
)

// BenchmarkKeep measures the latency of Persist, one chunk at a time.
func BenchmarkKeep(b *testing.B) {
	for _, size := range []int{4 << 10, 64 << 10, 4 << 20} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			d, err := Open(b.Context(), Config{Dir: b.TempDir(), Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				b.Fatal(err)
			}
			defer mustClose(b, d)
			data := testData(1, size)
			b.SetBytes(int64(size))
			for seq := uint64(1); b.Loop(); seq++ {
				id := chain.ChunkID(fmt.Sprint(seq % 64))
				if !persistIt(d, id, seq, chain.Change{Whole: true, Data: data}) {
					b.Fatal(d.Err())
				}
				d.Commit(target, id, chain.Version{Chain: 1, Seq: seq})
			}
		})
	}
}
