package chunkstore

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// meter is a file system in memory that counts the bytes of I/O, and in which a punch destroys data.
type meter struct {
	*vfstest.Mem
	read, written atomic.Int64
	blockWrite    time.Duration // that a write to a block takes
}

type meteredFile struct {
	vfs.File
	m    *meter
	name string
}

func (m *meter) Create(name string) (vfs.File, error) {
	f, err := m.Mem.Create(name)
	return meteredFile{f, m, name}, err
}

func (m *meter) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, direct, err := m.Mem.OpenLog(name, create)
	return meteredFile{f, m, name}, direct, err
}

func (f meteredFile) ReadAt(b []byte, off int64) (int, error) {
	f.m.read.Add(int64(len(b)))
	return f.File.ReadAt(b, off)
}

func (f meteredFile) WriteAt(b []byte, off int64) (int, error) {
	if strings.Contains(f.name, "blocks") {
		time.Sleep(f.m.blockWrite)
	} else if bytes.Count(b, []byte{0}) == len(b) { // the log prepares a segment, which it recycles later
		return f.File.WriteAt(b, off)
	}
	f.m.written.Add(int64(len(b)))
	return f.File.WriteAt(b, off)
}

func (f meteredFile) Write(b []byte) (int, error) {
	f.m.written.Add(int64(len(b)))
	return f.File.Write(b)
}

func (f meteredFile) Allocate(off, n int64) error { return vfs.Allocate(f.File, off, n) }

func (f meteredFile) Punch(off, n int64) error {
	size, err := f.Size()
	if err != nil || off >= size {
		return err
	}
	return f.m.Zero(f.name, off, int(min(n, size-off)))
}

func patchCount(d *Disk) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.images.patches.count
}

// TestOverwriteCost counts the bytes of I/O, with merging, of changes to a chunk of 4 MiB.
func TestOverwriteCost(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const page, times = sum.PageBytes, 64
		fs, r, seq := &meter{Mem: vfstest.NewMem(1)}, rand.New(rand.NewPCG(1, 1)), uint64(1)
		fs.SetDirect(true)
		d := openPOSIX(t, fs)
		defer mustClose(t, d)
		commitIt(t, d, "a", seq, chain.Change{Data: testData(1, 4<<20)})
		write := func(c chain.Change) {
			seq++
			commitIt(t, d, "a", seq, c)
		}
		for _, c := range []struct {
			name          string
			do            func(off int64)
			read, written int64
		}{
			{"aligned", func(off int64) { write(chain.Change{Offset: off, Data: testData(seq, page)}) }, 0, 4 * page},
			{"unaligned", func(off int64) { write(chain.Change{Offset: off + 9, Data: testData(seq, page)}) }, 2 * page, 6 * page},
			{"truncation to more", func(int64) { write(chain.Change{Truncate: true, Offset: 4 << 20}) }, 0, 2 * page},
			{"read after all that", func(off int64) {
				c := d.Committed(target, "a")
				defer c.Release()
				if _, err := c.Read(off, page); err != nil {
					t.Error(err)
				}
			}, page, 0},
			{"truncation and append", func(int64) {
				end := d.Describe(target, "a").Length - sum.PartBytes/2
				write(chain.Change{Truncate: true, Offset: end})
				write(chain.Change{Offset: end, Data: testData(seq, page)})
			}, sum.PartBytes, 6 * page},
		} {
			time.Sleep(4 * mergeInterval)
			fs.read.Store(0)
			fs.written.Store(0)
			for range times {
				c.do(r.Int64N(1023) * page)
			}
			time.Sleep(4 * mergeInterval)
			read, written := fs.read.Load()/times, fs.written.Load()/times
			t.Logf("%s: %d bytes read, %d written", c.name, read, written)
			if read > c.read || written > c.written || patchCount(d) > 0 {
				t.Errorf("%s: want at most %d bytes read and %d written; %d patches are left", c.name, c.read, c.written, patchCount(d))
			}
		}
	})
}

// TestPatchesAreBounded: writers wait for a slow merger, and rewrite their chunks if readers keep it from merging.
func TestPatchesAreBounded(t *testing.T) {
	for _, held := range []bool{false, true} {
		virtualtime.Test(t, func(t *testing.T) {
			const chunks, size, piece = 18, 1 << 20, 256 << 10
			fs := &meter{Mem: vfstest.NewMem(1), blockWrite: 10 * mergeInterval}
			d := openPOSIX(t, fs)
			defer mustClose(t, d)
			old, data, places := testData(1, size), testData(2, size), map[chain.ChunkID]place{}
			for n := range chunks {
				commitIt(t, d, modelChunk(n), 1, chain.Change{Data: old})
				c := d.Committed(target, modelChunk(n))
				if places[modelChunk(n)] = c.item.Place; held {
					defer c.Release()
				} else {
					c.Release()
				}
			}
			var wg sync.WaitGroup
			var rewritten atomic.Bool
			for id, was := range places {
				wg.Go(func() {
					for off := 0; off < size; off += piece {
						commitIt(t, d, id, uint64(2+off), chain.Change{Offset: int64(off), Data: data[off:][:piece]})
						if n := patchCount(d); n > diskPatches {
							t.Errorf("%d patches", n)
						}
					}
					c := d.Committed(target, id)
					defer c.Release()
					if c.item.Place != was {
						rewritten.Store(true)
					}
					if !bytes.Equal(content(t, d, id), data) {
						t.Errorf("%s is wrong", id)
					}
				})
			}
			if wg.Wait(); rewritten.Load() != held {
				t.Errorf("readers: %v, but chunks were rewritten: %v", held, rewritten.Load())
			}
		})
	}
}

// TestPatchesOnFullDisk: truncations and patches need no space in blocks, and are merged when there is some.
func TestPatchesOnFullDisk(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs := vfstest.WithErrors(vfstest.NewMem(1))
		d := openPOSIX(t, fs)
		defer mustClose(t, d)
		commitIt(t, d, "a", 1, chain.Change{Data: testData(1, 100_000)})
		fs.Add(&vfstest.Rule{Ops: vfstest.OpWrite | vfstest.OpTruncate, Path: "blocks", Last: -1, Err: syscall.ENOSPC})
		commitIt(t, d, "a", 2, chain.Change{Truncate: true, Offset: 70_001})
		commitIt(t, d, "a", 3, chain.Change{Offset: 70_000, Data: testData(2, 9000)})
		commitIt(t, d, "b", 4, chain.Change{Data: testData(3, 100)})
		commitIt(t, d, "b", 5, chain.Change{Truncate: true, Offset: 10})
		for _, left := range []int{3, 0} {
			time.Sleep(time.Second)
			if n := patchCount(d); n != left || d.Err() != nil {
				t.Errorf("%d patches, want %d; %v", n, left, d.Err())
			}
			if !bytes.Equal(content(t, d, "a"), append(testData(1, 70_000), testData(2, 9000)...)) || !bytes.Equal(content(t, d, "b"), testData(3, 10)) {
				t.Error("the data are wrong")
			}
			fs.Clear()
		}
	})
}

// TestPatchBeyondFile: a file that ends before a patch is not taken for a truncated one.
func TestPatchBeyondFile(t *testing.T) {
	mem := vfstest.NewMem(1)
	fs := vfstest.WithErrors(mem, &vfstest.Rule{Ops: vfstest.OpTruncate, Path: "blocks", Err: syscall.ENOSPC}) // it gets only what it needs
	d := openPOSIX(t, fs)
	commitIt(t, d, "a", 1, chain.Change{Data: testData(1, 100_000)})
	fs.Add(&vfstest.Rule{Ops: vfstest.OpTruncate, Path: "blocks", Last: -1, Err: syscall.ENOSPC})
	commitIt(t, d, "a", 2, chain.Change{Offset: 99_999, Data: testData(2, 20_000)})
	mustClose(t, d)
	d = mustOpen(t, fs)
	defer mustClose(t, d)
	if d.Describe(target, "a").Corrupt || !bytes.Equal(content(t, d, "a"), overlay(testData(1, 100_000), 99_999, testData(2, 20_000))) {
		t.Error("the chunk is corrupt")
	}
}

// TestPatchOfCorruptChunk: a patch does not hide corruption beside it, and the chunk can be repaired.
func TestPatchOfCorruptChunk(t *testing.T) {
	mem := vfstest.NewMem(1)
	d := openPOSIX(t, mem)
	defer mustClose(t, d)
	commitIt(t, d, "a", 1, chain.Change{Data: testData(1, 100_000)})
	if err := mem.FlipBit("/d/blocks/128k.0", 9000, 1); err != nil {
		t.Fatal(err)
	}
	commitIt(t, d, "a", 2, chain.Change{Offset: 10, Data: testData(2, 10)})
	c, want := d.Committed(target, "a"), overlay(testData(1, 100_000), 10, testData(2, 10))
	defer c.Release()
	if _, err := c.Read(9000, 1); !errors.Is(err, ErrLost) {
		t.Errorf("the flipped bit is read: %v", err)
	}
	if err := c.Repair(want); err != nil || !bytes.Equal(content(t, d, "a"), want) {
		t.Errorf("not repaired: %v", err)
	}
	if err := mem.FlipBit("/d/blocks/128k.0", 128<<10+9000, 1); err != nil {
		t.Fatal(err)
	}
	if commitIt(t, d, "a", 3, chain.Change{Offset: 9001, Data: testData(3, 10)}); !d.Describe(target, "a").Corrupt {
		t.Error("a corrupt page has got a new checksum")
	}
}

// samplePatches continues sampleChanges with the changes of format 4.
func samplePatches() []*change {
	first := sampleChanges()[1]
	patched := func(seq uint64, list ...savedPatch) *change {
		i := &item{Record: chain.Record{Version: versionOf(seq), Truncations: 1}, Length: 8194, Place: placeOf(2, 1), Sums: []uint32{uint32(seq)}}
		return &change{Kind: keepPatched, Target: first.Target, Chunk: first.Chunk, Item: i, Patches: list}
	}
	return []*change{
		patched(7, savedPatch{2, []byte("ab")}),
		{Kind: commit, Target: first.Target, Chunk: first.Chunk, Version: versionOf(7)},
		patched(8, savedPatch{0, []byte("cd")}, savedPatch{Page: 1}, savedPatch{Page: 2}),
	}
}

func TestFormat4(t *testing.T) {
	m, restored, first := machineOf(t), machineOf(t), sampleChanges()[1]
	for _, c := range append(sampleChanges(), &change{Kind: upgrade}) {
		m.Apply(replica.Command{Data: codec.Append(nil, c)})
	}
	var b strings.Builder
	for _, c := range samplePatches() {
		m.Apply(replica.Command{Data: codec.Append(nil, c)})
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, c))
	}
	lines := codectest.Lines(t, "testdata/table-4", fmt.Sprintf("%s%x\n", &b, snapshotOf(t, m)))
	snapshot, err := hex.DecodeString(lines[len(lines)-1])
	if err = errors.Join(err, restored.Restore(bytes.NewReader(snapshot))); err != nil {
		t.Fatal(err)
	}
	for _, m := range []machine{m, restored} {
		r := m.hold(key{first.Target, first.Chunk}).durable
		if l := r.Pending.unmerged(); m.durable.Mark != 3 || len(l) != 2 || string(l[0].data) != "cd" || string(l[1].data) != "ab" || l[1] != r.Committed.unmerged().of(2) {
			t.Errorf("mark %d, patches %+v", m.durable.Mark, l.save(nil))
		}
	}
}
