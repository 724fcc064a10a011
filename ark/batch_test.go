package ark_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/vfs"
)

// batchChunk is too large for a disk's log, so that reads go to its blocks.
const batchChunk = 64 << 10

// batchTest is a cluster with some files, and a client whose requests are counted.
type batchTest struct {
	*memoryCluster
	tap           *tap
	reader, other *ark.Client
	names         []string
	want          map[string][]byte
	seeking       []*seekingDisk
	changes       atomic.Int64 // of the topology
}

func withBatchTest(t *testing.T, servers int, test func(*batchTest)) {
	b := &batchTest{tap: &tap{}, want: map[string][]byte{}}
	inMemoryWith(t, servers, func(cfg *server.Config) {
		disk := &seekingDisk{FS: cfg.Env.FS("")}
		b.seeking = append(b.seeking, disk)
		cfg.Env.FS, cfg.Env.ChunkBytes = func(string) vfs.FS { return disk }, batchChunk
		cfg.Env.ClusterChanged = func(before, after topology.Cluster) {
			if before.NoInline == after.NoInline { // the leader notices late that it is the only metadata server
				b.changes.Add(1)
			}
		}
	}, func(_ *testing.T, m *memoryCluster) {
		b.memoryCluster = m
		b.other, _ = m.client()
		for i, n := range []int{0, 1, 5000, 40_000, batchChunk, batchChunk + 1, 3*batchChunk + 777} {
			b.write(fmt.Sprint("/", i), some(i, n))
		}
		b.reader = m.tapped(b.tap)
		test(b)
	})
}

// large is the name of the largest of the initial files.
const large = "/6"

func (b *batchTest) write(name string, data []byte) {
	b.must(b.other.WriteFile(b.ctx, name, data))
	b.names, b.want[name] = append(b.names, name), data
}

// dirty returns a range whose buffer is not zero.
func dirty(off, n int) ark.Range {
	return ark.Range{Offset: int64(off), Data: bytes.Repeat([]byte{0xee}, n), N: -1, Err: errors.New("from an earlier call")}
}

// checkRange compares a range with the contents of its file.
func checkRange(r ark.Range, file []byte) error {
	want := file[min(r.Offset, int64(len(file))):]
	want = want[:min(len(want), len(r.Data))]
	var wantErr error
	if len(want) < len(r.Data) {
		wantErr = io.EOF
	}
	if r.Err != wantErr || r.N != len(want) || !bytes.Equal(r.Data[:r.N], want) {
		return fmt.Errorf("%d bytes at %d of %d: wrong data, or %d bytes and %v, want %d and %v", len(r.Data), r.Offset, len(file), r.N, r.Err, len(want), wantErr)
	}
	return nil
}

// randomRanges returns n ranges of up to size bytes. Some end beyond their files.
func (b *batchTest) randomRanges(seed uint64, n, size int, names ...string) []ark.FileRange {
	r, ranges := rand.New(rand.NewPCG(seed, 1)), make([]ark.FileRange, n)
	for i := range ranges {
		name := names[r.IntN(len(names))]
		ranges[i] = ark.FileRange{Name: name, Range: dirty(r.IntN(len(b.want[name])+10), r.IntN(size+1))}
	}
	return ranges
}

func (b *batchTest) readRanges(c *ark.Client, ranges []ark.FileRange) {
	b.Helper()
	b.must(c.ReadRanges(b.ctx, ranges))
	for _, r := range ranges {
		b.must(checkRange(r.Range, b.want[r.Name]))
	}
}

// readOpenRanges is readRanges for ranges of one open file.
func (b *batchTest) readOpenRanges(f *ark.File, named []ark.FileRange) {
	b.Helper()
	var ranges []ark.Range
	for _, r := range named {
		ranges = append(ranges, r.Range)
	}
	b.must(f.ReadRanges(b.ctx, ranges))
	for _, r := range ranges {
		b.must(checkRange(r, b.want[f.Name()]))
	}
}

func (b *batchTest) readFiles(c *ark.Client, names ...string) {
	b.Helper()
	for i, got := range c.ReadFiles(b.ctx, names) {
		if got.Err != nil || !bytes.Equal(got.Value, b.want[names[i]]) {
			b.Fatalf("%s: wrong data, %d bytes, %v", names[i], len(got.Value), got.Err)
		}
	}
}

// readAll reads in each kind of batch.
func (b *batchTest) readAll(c *ark.Client) {
	b.Helper()
	b.readFiles(c, b.names...)
	b.readRanges(c, b.randomRanges(1, 40, 9000, b.names...))
	f := b.open(c, large, os.O_RDONLY)
	defer f.Close()
	b.readOpenRanges(f, b.randomRanges(2, 40, 9000, large))
}

// readConcurrently makes small reads and lookups from many goroutines. With cancels, every other one is canceled at
// about the time that it is sent.
func (b *batchTest) readConcurrently(c *ark.Client, cancels bool) (reads int) {
	const goroutines, each = 24, 6
	f := b.open(c, large, os.O_RDONLY)
	defer f.Close()
	var all sync.WaitGroup
	for g := range goroutines {
		all.Go(func() {
			for i, r := range b.randomRanges(uint64(g), each, 5000, large) {
				ctx, cancel := context.WithCancel(b.ctx)
				canceled := cancels && (g+i)%2 == 0
				if canceled {
					time.AfterFunc(time.Duration(g)*200*time.Microsecond, cancel)
					b.readCanceled(ctx, f, r.Range)
				} else {
					r.N, r.Err = f.ReadAt(r.Data, r.Offset)
					if err := checkRange(r.Range, b.want[large]); err != nil {
						b.Error(err)
					}
				}
				name := fmt.Sprint("/", (g+i)%8) // one is missing
				want, exists := b.want[name]
				switch info, err := c.Stat(ctx, name); {
				case canceled && ctx.Err() != nil && err != nil:
				case !exists && errors.Is(err, fs.ErrNotExist):
				case !exists || err != nil || info.Size() != int64(len(want)):
					b.Errorf("stat %s: %v, %v", name, info, err)
				}
				cancel()
			}
		})
	}
	all.Wait()
	return goroutines * each
}

// readCanceled checks that a read is right or fails, and does not touch its buffer once it has returned.
func (b *batchTest) readCanceled(ctx context.Context, f *ark.File, r ark.Range) {
	one := []ark.Range{r}
	if err := f.ReadRanges(ctx, one); err == nil {
		if err := checkRange(one[0], b.want[large]); err != nil {
			b.Error(err)
		}
	} else if ctx.Err() == nil {
		b.Error(err)
	}
	clear(r.Data)
	if time.Sleep(20 * time.Millisecond); bytes.Count(r.Data, []byte{0}) != len(r.Data) {
		b.Error("a buffer has changed after its read returned")
	}
}

// TestBatches has the cases without faults. They share a cluster.
func TestBatches(t *testing.T) {
	withBatchTest(t, 3, func(b *batchTest) {
		for _, part := range []func(*batchTest){batchRequests, batchErrors, batchOlderLevel, batchCombines, batchHoles, batchLarge} {
			b.tap.take()
			part(b)
		}
	})
}

func batchRequests(b *batchTest) {
	check := func(what string, lookups int) {
		b.Helper()
		sent := b.tap.take()
		if n := len(sent[wire.KindReads]); total(sent[wire.KindReads]) != n || n != 3 || total(sent[wire.KindLookups]) != lookups || sent[wire.KindRead] != nil || sent[wire.KindQuery] != nil {
			b.Errorf("%s has sent %v, want %d batch of lookups and one of reads for each server", what, sent, lookups)
		}
	}
	b.readFiles(b.reader, slices.Repeat(b.names, 6)...)
	check("ReadFiles", 1)
	b.readRanges(b.reader, b.randomRanges(1, 200, 9000, b.names...))
	check("Client.ReadRanges", 1)
	f := b.open(b.reader, large, os.O_RDONLY)
	defer f.Close()
	b.tap.take()
	b.readOpenRanges(f, b.randomRanges(2, 100, 9000, large))
	check("File.ReadRanges", 0)
	b.reader.StatFiles(b.ctx, nil)
	b.readFiles(b.reader)
	b.readOpenRanges(f, nil)
	if sent := b.tap.take(); sent[wire.KindLookups] != nil || sent[wire.KindReads] != nil {
		b.Errorf("empty batches have sent %v", sent)
	}
}

// batchErrors: each item has the result that it would have alone.
func batchErrors(b *batchTest) {
	b.must(errors.Join(
		b.other.Mkdir(b.ctx, "/dir", 0o755), b.other.Symlink(b.ctx, "../2", "/dir/link"), b.other.Symlink(b.ctx, "loop", "/loop"),
		b.other.Mknod(b.ctx, "/fifo", ark.Node{Type: fs.ModeNamedPipe}),
	))
	names := []string{"/none", "2", "/dir", "/dir/link", "/2/x", "/loop", "/fifo", "/", "/dir/../3", "/none"}
	var ranges []ark.FileRange
	for _, name := range names {
		ranges = append(ranges, ark.FileRange{Name: name, Range: dirty(4000, 2000)})
	}
	ranges = append(ranges, ark.FileRange{Name: "/2", Range: dirty(-1, 1)}, ark.FileRange{Name: "/2", Range: dirty(0, 1)})
	ranges[len(names)+1].Offset = math.MaxInt64
	first := b.reader.ReadRanges(b.ctx, ranges)
	infos, files := b.reader.StatFiles(b.ctx, names), b.reader.ReadFiles(b.ctx, names)
	for i, name := range names {
		info, err := b.other.Stat(b.ctx, name)
		if got := infos[i]; fmt.Sprint(got.Err) != fmt.Sprint(err) || err == nil && fs.FormatFileInfo(got.Value) != fs.FormatFileInfo(info) {
			b.Errorf("StatFiles of %s: %v, %v; want %v, %v", name, got.Value, got.Err, info, err)
		}
		data, err := b.other.ReadFile(b.ctx, name)
		if got := files[i]; fmt.Sprint(got.Err) != fmt.Sprint(err) || !bytes.Equal(got.Value, data) {
			b.Errorf("ReadFiles of %s: %d bytes, %v; want %d, %v", name, len(got.Value), got.Err, len(data), err)
		}
		if r := ranges[i]; err == nil {
			b.must(checkRange(r.Range, data))
		} else if fmt.Sprint(r.Err) != err.Error() || r.N != 0 {
			b.Errorf("ReadRanges of %s: %d bytes, %v; want %v", name, r.N, r.Err, err)
		}
	}
	b.fails(first, fs.ErrNotExist)
	b.fails(files[2].Err, syscall.EISDIR)
	b.fails(ranges[len(names)].Err, fs.ErrInvalid)
	b.must(checkRange(ranges[len(names)+1].Range, b.want["/2"]))
}

// batchOlderLevel: a cluster below the level of 0.5.0 gets no request about files, but shows its status.
func batchOlderLevel(b *batchTest) {
	tp := &tap{level: topology.MinLevel - 1}
	c := b.tapped(tp)
	defer c.Close()
	for _, call := range []func(context.Context) error{
		func(ctx context.Context) error { _, err := c.ReadFile(ctx, "/2"); return err },
		func(ctx context.Context) error { return c.StatFiles(ctx, []string{"/2"})[0].Err },
		func(ctx context.Context) error { return c.WriteFile(ctx, "/2", nil) },
		func(ctx context.Context) error { return c.Remove(ctx, "/2") },
	} {
		ctx, cancel := context.WithTimeout(b.ctx, 20*time.Millisecond)
		b.fails(call(ctx), ark.ErrUpgradeNeeded)
		cancel()
	}
	_, err := c.Status(b.ctx)
	b.must(err)
	sent := tp.take()
	if sent[wire.KindQuery] != nil || sent[wire.KindLookups] != nil || sent[wire.KindCommand] != nil {
		b.Errorf("a cluster of an earlier version has got %v", sent)
	}
}

func batchCombines(b *batchTest) {
	tp := &tap{before: func(wire.Kind) { time.Sleep(300 * time.Microsecond) }} // so that requests overlap
	c := b.tapped(tp)
	defer c.Close()
	calls := b.readConcurrently(c, false)
	sent := tp.take()
	for single, batch := range map[wire.Kind]wire.Kind{wire.KindRead: wire.KindReads, wire.KindQuery: wire.KindLookups} {
		if n := total(sent[single]) + total(sent[batch]); n >= calls || sent[batch] == nil {
			b.Errorf("%d concurrent calls of kind %d were not combined: %v", calls, single, sent)
		}
	}
	b.readConcurrently(c, true)
	b.readConcurrently(c, false)
}

// batchHoles: holes are zeros, a truncation ends a range, and lost data are an error of their item.
func batchHoles(b *batchTest) {
	w := b.open(b.other, "/sparse", os.O_RDWR|os.O_CREATE)
	want := make([]byte, 4*batchChunk)
	for _, off := range []int{100, 2*batchChunk + 5000} {
		_, err := w.WriteAt(want[off:off+copy(want[off:], some(off, 300))], int64(off))
		b.must(err)
	}
	b.must(errors.Join(w.Close(), b.other.Truncate(b.ctx, "/sparse", int64(len(want)))))
	b.want["/sparse"] = want
	b.readFiles(b.reader, "/sparse", "/2")
	b.readRanges(b.reader, b.randomRanges(3, 20, 2*batchChunk, "/sparse"))

	f := b.open(b.reader, "/sparse", os.O_RDONLY)
	defer f.Close()
	b.must(b.other.Truncate(b.ctx, "/sparse", 200))
	b.want["/sparse"] = want[:200]
	b.readOpenRanges(f, []ark.FileRange{{Range: dirty(0, 150)}, {Range: dirty(150, 100)}, {Range: dirty(2*batchChunk, 6000)}})

	b.must(b.other.WriteFile(b.ctx, "/lost", some(1, 1000)))
	lost, _ := b.ask(wire.Query{Path: "/lost"})
	b.purge(lost.ID)
	got := b.reader.ReadFiles(b.ctx, []string{"/lost", "/2"})
	if b.fails(got[0].Err, ark.ErrMissing); got[1].Err != nil || !bytes.Equal(got[1].Value, b.want["/2"]) {
		b.Errorf("the file after the lost one: %v", got[1].Err)
	}
}

// batchLarge exceeds the limits of one request.
func batchLarge(b *batchTest) {
	const items = 10_000
	names := make([]string, items)
	for i := range names {
		names[i] = fmt.Sprint("/", i)
	}
	rand.New(rand.NewPCG(1, 1)).Shuffle(items, func(i, j int) { names[i], names[j] = names[j], names[i] })
	for i, got := range b.reader.StatFiles(b.ctx, names) {
		if want, exists := b.want[names[i]]; exists && (got.Err != nil || got.Value.Size() != int64(len(want))) || !exists && !errors.Is(got.Err, fs.ErrNotExist) {
			b.Fatalf("%s: %v, %v", names[i], got.Value, got.Err)
		}
	}
	if n, want := total(b.tap.take()[wire.KindLookups]), (items+wire.MaxBatch-1)/wire.MaxBatch; n != want {
		b.Errorf("%d requests for %d lookups, want %d", n, items, want)
	}
	b.readRanges(b.reader, b.randomRanges(4, items, 20, "/2", "/3"))
	if sent := b.tap.take(); total(sent[wire.KindReads]) > items/wire.MaxBatch+3 || sent[wire.KindRead] != nil {
		b.Errorf("%d ranges have sent %v", items, sent)
	}
	b.readFiles(b.reader, slices.Repeat([]string{large}, 3*wire.MaxBatchBytes/len(b.want[large])+1)...)
	if sent := b.tap.take(); total(sent[wire.KindReads]) < 4 || total(sent[wire.KindReads]) > 6 || sent[wire.KindRead] != nil {
		b.Errorf("a little more than three full batches have sent %v", sent)
	}
}

// TestBatchFailover: one faulty replica causes no error.
func TestBatchFailover(t *testing.T) {
	withBatchTest(t, 3, func(b *batchTest) {
		otherTap := &tap{}
		for _, fault := range []struct {
			name  string
			begin func() (end func())
		}{
			{"silent server", func() func() {
				b.tap.silent.Store(b.Configs[1].Addr, true)
				otherTap.silent.Store(b.Configs[1].Addr, true)
				return func() { b.tap.silent.Clear(); otherTap.silent.Clear() }
			}},
			{"corrupt replicas", func() func() {
				size, err := b.Disks[1].Stat("/s/disk/blocks/64k.0")
				b.must(err)
				for off := int64(0); off < size; off += 4096 {
					b.must(b.Disks[1].FlipBit("/s/disk/blocks/64k.0", off, 0))
				}
				return func() {}
			}},
			{"hung disk", func() func() {
				b.seeking[2].hung.Store(true)
				return func() {
					b.seeking[2].hung.Store(false)
					time.Sleep(time.Second) // until its reads have ended, which would delay the next stop
				}
			}},
			{"dead server", func() func() {
				b.down.Store(b.Configs[2].Addr, true)
				b.Stop(2)
				return func() {}
			}},
		} {
			b.Log(fault.name)
			b.awaitWhole(b.other)
			batches, singles := b.tapped(b.tap), b.tapped(otherTap) // each meets the fault for the first time
			end := fault.begin()
			var both sync.WaitGroup
			both.Go(func() { b.readConcurrently(singles, false) })
			func() {
				defer end()
				defer both.Wait()
				b.readAll(batches)
			}()
			if b.tap.take()[wire.KindRead] == nil {
				b.Errorf("no batch has met the %s", fault.name)
			}
			b.must(errors.Join(batches.Close(), singles.Close()))
		}
	})
}

// TestBatchesOnBusyDisk: a disk that completes a read every 10 ms is busy, not hung, however the reads are grouped.
func TestBatchesOnBusyDisk(t *testing.T) {
	withBatchTest(t, 3, func(b *batchTest) {
		before := b.changes.Load()
		b.seeking[1].seekTime.Store(int64(10 * time.Millisecond))
		var all sync.WaitGroup
		for seed := range uint64(4) { // as from the workers of a DataLoader
			all.Go(func() {
				ranges := b.randomRanges(seed, 256, 100, "/4", "/3")
				err := b.reader.ReadRanges(b.ctx, ranges)
				for _, r := range ranges {
					err = errors.Join(err, checkRange(r.Range, b.want[r.Name]))
				}
				if err != nil {
					b.Error(err)
				}
			})
		}
		all.Wait()
		bad := ""
		for range 200 { // the disk finishes what the client has given up on
			time.Sleep(50 * time.Millisecond)
			bad = cmp.Or(bad, b.Servers[1].Storage().Stats().Disks[0].State.Bad)
		}
		if n := b.changes.Load() - before; n > 0 || bad != "" {
			b.Errorf("the disk was taken out of service (%s), and the topology has changed %d times", bad, n)
		}
	})
}

// TestBatchMeetsTruncation: what another client cuts off after the lookup is not read as a hole.
func TestBatchMeetsTruncation(t *testing.T) {
	withBatchTest(t, 1, func(b *batchTest) {
		const name = "/changing"
		data := bytes.Repeat([]byte("x"), 2*batchChunk)
		for _, rewrites := range []bool{false, true} {
			b.must(b.other.WriteFile(b.ctx, name, data))
			w, queries := b.open(b.other, name, os.O_WRONLY), 0
			truncate := sync.OnceValue(func() error { return w.Truncate(100) })
			c := b.tapped(&tap{before: func(k wire.Kind) {
				var err error
				switch k {
				case wire.KindReads:
					err = truncate()
				case wire.KindQuery: // each short piece asks why
					if queries++; queries == 2 && rewrites {
						time.Sleep(time.Millisecond) // the first has its answer
						_, err = w.WriteAt(data, 0)
						err = errors.Join(err, w.Sync())
					}
				}
				if err != nil {
					b.Error(err)
				}
			}})
			got := c.ReadFiles(b.ctx, []string{name, "/0"})[0]
			if zeros := bytes.Count(got.Value, []byte{0}); got.Err != nil || zeros > 0 || len(got.Value) != 100 && !rewrites {
				b.Errorf("rewritten: %t; %d bytes with %d zeros, which the file never had; %v", rewrites, len(got.Value), zeros, got.Err)
			}
			b.must(w.Close())
		}
	})
}

// TestTruncationSparesRestOfBatch: the other files of a batch are not read again.
func TestTruncationSparesRestOfBatch(t *testing.T) {
	withBatchTest(t, 1, func(b *batchTest) {
		const name = "/changing"
		b.must(b.other.WriteFile(b.ctx, name, some(1, 2*batchChunk)))
		w := b.open(b.other, name, os.O_WRONLY)
		var batches atomic.Int64
		c := b.tapped(&tap{before: func(k wire.Kind) {
			if k != wire.KindReads || batches.Add(1) > 1 {
				return
			}
			if err := w.Truncate(0); err != nil {
				b.Error(err)
			}
		}})
		got := c.ReadFiles(b.ctx, []string{name, large})
		b.must(errors.Join(got[0].Err, got[1].Err, w.Close()))
		if len(got[0].Value) != 0 || !bytes.Equal(got[1].Value, b.want[large]) || batches.Load() != 1 {
			b.Errorf("%d and %d bytes in %d batches", len(got[0].Value), len(got[1].Value), batches.Load())
		}
	})
}
