package chunkstore

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"weak"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/vfs/vfstest"
)

// No read can find the page checksums of a block that was freed, or whose row has left the memory.
func TestUnreachablePageSumsAreDropped(t *testing.T) {
	const rounds, rows = 200, 8
	for name, chunks := range map[string]int{"replaced": 1, "evicted": rounds} {
		t.Run(name, func(t *testing.T) {
			d := mustOpenCaching(t, vfstest.NewMem(1), rows)
			defer mustClose(t, d)
			var cached []weak.Pointer[pageSums]
			for n := range rounds {
				id := chain.ChunkID(fmt.Sprint(n % chunks))
				commitIt(t, d, id, uint64(n+1), chain.Change{Whole: true, Data: testData(1, sum.PartBytes+1)})
				d.mu.Lock()
				last := d.images.pages.of(d.table.rows.all[key{target, id}].live.Committed, 1)
				d.mu.Unlock()
				if last == nil {
					t.Fatal("the checksums of a write are not cached")
				}
				cached = append(cached, weak.Make(last))
			}
			runtime.GC()
			kept := slices.DeleteFunc(cached, func(p weak.Pointer[pageSums]) bool { return p.Value() == nil })
			if len(kept) > 4*rows {
				t.Errorf("the checksums of %d of %d blocks are kept", len(kept), rounds)
			}
		})
	}
}
