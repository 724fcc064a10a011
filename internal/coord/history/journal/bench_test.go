package journal

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
)

var benchBytes = flag.Int64("journal.bytes", 64<<20, "size of the journal that the benchmarks read")

// load generates batches of 100-byte setData on a million paths.
type load struct {
	rng   *rand.Rand
	batch Batch
}

func (l *load) next(writes int) Batch {
	b := &l.batch
	b.After, b.Records, b.TimeMs = b.Through, b.Records[:0], time.Now().UnixMilli()
	for range writes {
		b.Through++
		n := l.rng.IntN(1_000_000)
		c := changeOf(change.OpSetData, fmt.Sprintf("/app/group-%03d/node-%06d", n%1000, n), fmt.Sprintf("%0100x", l.rng.Uint64()))
		c.After = changeOf(change.OpCreate, "", fmt.Sprintf("%0100x", l.rng.Uint64())).After
		b.Records = changelog.Append(b.Records, transaction(b.Through, b.TimeMs, c))
	}
	b.Index++
	return *b
}

// BenchmarkAppend reports the time per write, including the writer's share and the file system's, on one goroutine.
func BenchmarkAppend(b *testing.B) {
	for _, writes := range []int{1, 64} {
		b.Run(fmt.Sprint("batch=", writes), func(b *testing.B) {
			j, _ := Open(Options{Dir: b.TempDir(), Manual: true, MaxBytes: 128 << 20})
			defer j.Close()
			l := load{rng: rand.New(rand.NewPCG(1, 1)), batch: Batch{Through: 1 << 32}} // so that all records have one size
			records := l.next(1024).Records
			size := len(records) / 1024
			var batch Batch
			var appending time.Duration
			b.ReportAllocs()
			b.ResetTimer()
			for n := 0; n < b.N; n += 1024 {
				for i := range 1024 { // the zxids, which follow the length
					binary.LittleEndian.PutUint64(records[i*size+4:], uint64(n+i+1))
				}
				began := time.Now()
				for i := 0; i < 1024; i += writes {
					batch.After, batch.Through, batch.Index = batch.Through, batch.Through+int64(writes), batch.Index+1
					batch.FromMs, batch.TimeMs, batch.Records = l.batch.TimeMs, l.batch.TimeMs, records[i*size:(i+writes)*size]
					j.Append(batch)
				}
				appending += time.Since(began)
				j.Step()
			}
			b.StopTimer()
			if s := j.Stats(); s.Dropped > 0 || s.Errors > 0 || s.Problem != "" {
				b.Fatalf("%+v", s)
			}
			b.ReportMetric(float64(appending.Nanoseconds())/float64(b.N), "loop-ns/op")
		})
	}
}

// BenchmarkRead opens and searches a full journal, whose files are in the page cache.
func BenchmarkRead(b *testing.B) {
	opts := Options{Dir: b.TempDir(), Manual: true, MaxBytes: 2 * *benchBytes}
	j, _ := Open(opts)
	for l := (load{rng: rand.New(rand.NewPCG(1, 1))}); j.writer.sizeBytes() < *benchBytes; j.Step() {
		j.Append(l.next(64))
		if j.Stats().Problem != "" {
			b.Fatal(j.Stats().Problem)
		}
	}
	j.Close()
	b.Run("open", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			j, _ = Open(opts)
		}
	})
	for name, f := range map[string]change.Filter{
		"node":        {Path: "/app/group-001/node-000001"},
		"every-block": {Path: "/app", Scope: change.ScopeChildren},
	} {
		b.Run(name, func(b *testing.B) {
			pages := 0
			for b.Loop() {
				for p := (change.Page{Last: 1}); p.Through < p.Last; pages++ {
					var err error
					if p, err = j.Read(context.Background(), p.Through, 0, f); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(pages)/float64(b.N), "pages/op")
		})
	}
}
