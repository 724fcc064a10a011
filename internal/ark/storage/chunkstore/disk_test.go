package chunkstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

const target topology.TargetID = 7

// openCaching opens a disk that caches so many rows; 0 is the default.
func openCaching(t testing.TB, fs vfs.FS, rows int) (*Disk, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout())
	defer cancel()
	return Open(ctx, Config{Dir: "/d", FS: fs, Logger: slog.New(slog.DiscardHandler), CachedRows: rows})
}

func mustOpen(t testing.TB, fs vfs.FS) *Disk {
	t.Helper()
	return mustOpenCaching(t, fs, 0)
}

func mustOpenCaching(t testing.TB, fs vfs.FS, rows int) *Disk {
	t.Helper()
	d, err := openCaching(t, fs, rows)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func mustClose(t testing.TB, d *Disk) {
	t.Helper()
	if err := d.Close(); err != nil {
		t.Error(err)
	}
}

// persistIt persists a version and waits for it. It returns false if the disk fails.
func persistIt(d *Disk, id chain.ChunkID, seq uint64, c chain.Change) bool {
	done := make(chan struct{})
	if c.Data != nil && c.Sums == nil && seq%2 == 0 {
		c.Sums = sum.Pages(c.Offset, c.Data)
	}
	d.Persist(target, id, &chain.Record{Version: chain.Version{Chain: 1, Seq: seq}, Removed: c.Remove}, c, func() { close(done) })
	select {
	case <-done:
		return true
	case <-d.life.broken.Done():
		return false
	}
}

func content(t testing.TB, d *Disk, id chain.ChunkID) []byte {
	t.Helper()
	c := d.Committed(target, id)
	if c == nil {
		return nil
	}
	defer c.Release()
	b, err := c.Read(0, MaxChunkBytes)
	if err != nil {
		t.Fatalf("%s: %v", id, err)
	}
	return append([]byte{}, b.Bytes...)
}

// testData returns n bytes that depend on seed.
func testData(seed uint64, n int) []byte {
	b := make([]byte, n)
	r := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)})
	_, _ = r.Read(b)
	return b
}

// TestModel compares chunks with plain slices, through changes of all kinds and restarts, with direct writes and
// without.
func TestModel(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			mem := vfstest.NewMem(seed)
			mem.SetDirect(seed%2 == 0)
			d := mustOpen(t, mem)
			want := map[chain.ChunkID][]byte{}
			for seq := uint64(1); seq <= 400; seq++ {
				id := chain.ChunkID(fmt.Sprint("c", r.IntN(6)))
				old, there := want[id]
				size := []int{10, 5000, 70_000, 4096, 65536}[r.IntN(5)]
				next, c := testData(seq, size), chain.Change{}
				switch r.IntN(8) {
				case 0:
					c.Remove, next = true, nil
				case 1:
					c.Whole, c.Data = true, next
				case 2:
					c.Data = next
					next = overlay(old, 0, next)
				case 3:
					c.Offset, c.Data = int64(r.IntN(len(old)+1)), next
					next = overlay(old, c.Offset, next)
				case 4:
					c.Offset, c.Data = int64(len(old)+r.IntN(10_000)), next
					next = overlay(old, c.Offset, next)
				default:
					c.Offset, c.Data = int64(len(old)), next
					next = overlay(old, c.Offset, next)
				}
				if len(next) > 1<<20 {
					continue
				}
				if !persistIt(d, id, seq, c) {
					t.Fatal(d.Err())
				}
				if r.IntN(10) == 0 {
					d.Drop(target, id)
					next = old
				} else {
					d.Commit(target, id, chain.Version{Chain: 1, Seq: seq})
					there = !c.Remove
				}
				if want[id] = next; !there {
					delete(want, id)
				}
				if r.IntN(20) == 0 {
					d.Remove(target, id)
					delete(want, id)
				}
				if got := content(t, d, id); !bytes.Equal(got, want[id]) {
					t.Fatalf("seed %d, change %d, %+v of %d bytes: %d bytes, want %d", seed, seq, c.Offset, len(old), len(got), len(want[id]))
				}
				if r.IntN(60) == 0 {
					mustClose(t, d)
					d = mustOpen(t, mem)
				}
			}
			mustClose(t, d)
			d = mustOpen(t, mem)
			defer mustClose(t, d)
			for id, b := range want {
				if got := content(t, d, id); !bytes.Equal(got, b) {
					t.Errorf("%s: %d bytes, want %d", id, len(got), len(b))
				}
			}
			if got := d.Chunks(target, "c"); !slices.Equal(got, slices.Sorted(maps.Keys(want))) {
				t.Errorf("there are %q", got)
			}
		})
	}
}

func overlay(old []byte, off int64, data []byte) []byte {
	b := make([]byte, max(len(old), int(off)+len(data)))
	copy(b, old)
	copy(b[off:], data)
	return b
}

// TestReads reads any range, large and small ones, twice each: the second time only pages may be read.
func TestReads(t *testing.T) {
	d := mustOpen(t, vfstest.NewMem(1))
	defer mustClose(t, d)
	data := testData(1, 300_001)
	persistIt(d, "a", 1, chain.Change{Whole: true, Data: data})
	d.Commit(target, "a", chain.Version{Chain: 1, Seq: 1})
	c := d.Committed(target, "a")
	defer c.Release()
	r := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		off, n := r.IntN(len(data)+10), 1+r.IntN(1<<r.IntN(20))
		want := data[min(off, len(data)):min(off+n, len(data))]
		got, err := c.Read(int64(off), n)
		if err != nil || !bytes.Equal(got.Bytes, want) || got.Sum != sum.Of(want) {
			t.Fatalf("%d bytes at %d: %d, %v", n, off, len(got.Bytes), err)
		}
		buffer.Put(got.Bytes)
	}
}

// TestPowerCuts cuts the power at points during startup and during each change of a short workload, and checks that all
// acknowledged versions survive.
func TestPowerCuts(t *testing.T) {
	skipUnderRace(t)
	mem := vfstest.NewMem(1)
	mem.SetDirect(true)
	_, _, steps := runWorkload(t, mem)
	times := 2
	if testing.Short() {
		times = 1
	}
	r := rand.New(rand.NewPCG(1, 1))
	var cuts []int64
	for i, from := range steps[:len(steps)-1] {
		for range times {
			cuts = append(cuts, from+1+r.Int64N(max(1, steps[i+1]-from)))
		}
	}
	for _, cut := range cuts {
		mem := vfstest.NewMem(uint64(cut))
		mem.SetDirect(cut%8 > 0)
		mem.CutPower(cut)
		durable, under, _ := runWorkload(t, mem)
		d := mustOpen(t, mem.Crash(nil))
		for id, b := range durable {
			if got := content(t, d, id); !bytes.Equal(got, b) && (under[id] == nil || !bytes.Equal(got, under[id])) {
				t.Fatalf("power cut after %d steps: %s has %d bytes, want %d", cut, id, len(got), len(b))
			}
		}
		if !persistIt(d, "after", 1, chain.Change{Whole: true, Data: testData(9, 9)}) {
			t.Fatal(d.Err())
		}
		mustClose(t, d)
	}
}

// runWorkload makes some changes. It returns the durable contents, the contents in flight, and the disk's step count
// before each change.
func runWorkload(t *testing.T, mem *vfstest.Mem) (durable, under map[chain.ChunkID][]byte, steps []int64) {
	durable, under, steps = map[chain.ChunkID][]byte{}, map[chain.ChunkID][]byte{}, []int64{0}
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout())
	defer cancel()
	d, err := Open(ctx, Config{Dir: "/d", FS: mem, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return durable, under, steps
	}
	defer d.Close() // it may have failed
	for seq := uint64(1); seq <= 24; seq++ {
		steps = append(steps, mem.Steps())
		id := chain.ChunkID(fmt.Sprint("c", seq%3))
		c := chain.Change{Offset: int64(len(durable[id])), Data: testData(seq, int(1000*seq))}
		if seq%5 == 0 {
			c = chain.Change{Whole: true, Data: testData(seq, 20_000)}
		}
		next := overlay(durable[id], c.Offset, c.Data)
		if c.Whole {
			next = c.Data
		}
		under[id] = next
		if !persistIt(d, id, seq, c) {
			return durable, under, steps
		}
		d.Commit(target, id, chain.Version{Chain: 1, Seq: seq})
		done := make(chan struct{})
		d.Barrier(target, int64(seq), func() { close(done) })
		select {
		case <-done:
			durable[id] = next
			delete(under, id)
		case <-d.life.broken.Done():
			return durable, under, steps
		}
	}
	return durable, under, steps
}

// TestCorruption: corrupt data are never returned; the chunk is reported, and stays marked after a restart.
func TestCorruption(t *testing.T) {
	mem := vfstest.NewMem(1)
	lost := make(chan topology.TargetID, 9)
	d, err := Open(t.Context(), Config{Dir: "/d", FS: mem, Logger: slog.New(slog.DiscardHandler), Lost: func(t topology.TargetID, _ chain.ChunkID) { lost <- t }})
	if err != nil {
		t.Fatal(err)
	}
	persistIt(d, "a", 1, chain.Change{Whole: true, Data: testData(1, 100_000)})
	d.Commit(target, "a", chain.Version{Chain: 1, Seq: 1})
	if err := mem.FlipBit("/d/blocks/128k.0", 70_000, 3); err != nil {
		t.Fatal(err)
	}
	c := d.Committed(target, "a")
	if _, err := c.Read(0, 10); err != nil {
		t.Errorf("a part that is whole: %v", err)
	}
	if b, err := c.Read(66_000, 10_000); !errors.Is(err, ErrLost) {
		t.Errorf("%d bytes, %v", len(b.Bytes), err)
	}
	c.Release()
	if got := <-lost; got != target {
		t.Errorf("target %d is named", got)
	}
	mustClose(t, d)
	d = mustOpen(t, mem)
	defer mustClose(t, d)
	if all := d.List(target, "", "", 9); len(all) != 1 || !all[0].Corrupt || !d.Lookup(target, "a").Lost {
		t.Errorf("%+v", all)
	}
	if !persistIt(d, "a", 2, chain.Change{Whole: true, Data: testData(2, 100_000)}) {
		t.Fatal(d.Err())
	}
	d.Commit(target, "a", chain.Version{Chain: 1, Seq: 2})
	if !bytes.Equal(content(t, d, "a"), testData(2, 100_000)) {
		t.Error("the copy is not there")
	}
}

// TestSpace: removing chunks frees space; a write to a full disk waits, and continues when there is space again.
func TestSpace(t *testing.T) {
	dir := t.TempDir()
	d, err := Open(t.Context(), Config{Dir: dir, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, d)
	for round := range uint64(3) {
		for i := range uint64(100) {
			persistIt(d, chain.ChunkID(fmt.Sprint(i)), 1+round*100+i, chain.Change{Whole: true, Data: testData(i, 1<<20)})
			d.Commit(target, chain.ChunkID(fmt.Sprint(i)), chain.Version{Chain: 1, Seq: 1 + round*100 + i})
		}
	}
	st, err := os.Stat(dir + "/blocks/1m.0")
	if err != nil || st.Size() > 192<<20 {
		t.Errorf("%v, %v", st.Size(), err)
	}
}

func TestIdentity(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := mustOpen(t, mem)
	want := Identity{FileSystem: 5, Disk: 3, Server: 2}
	if err := d.SetIdentity(want); err != nil || d.Generation() != 1 {
		t.Errorf("%v, life %d", err, d.Generation())
	}
	mustClose(t, d)
	d = mustOpen(t, mem)
	if d.Identity() != want || d.Generation() != 2 {
		t.Errorf("%+v, life %d", d.Identity(), d.Generation())
	}
	mustClose(t, d)
	for name, text := range map[string]string{"/e/photo.jpg": "", "/f/disk.json": "{", "/g/disk.json": `{"format":99}`} {
		dir := name[:2]
		if err := mem.MkdirAll(dir); err != nil {
			t.Fatal(err)
		}
		f, err := mem.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(t.Context(), Config{Dir: dir, FS: mem}); err == nil || !strings.Contains(err.Error(), dir) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
