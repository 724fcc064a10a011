package chunkstore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
)

// batchRange is a read of a batch, and whether it must be reported as lost.
type batchRange struct {
	id     chain.ChunkID
	off, n int
	lost   bool
}

// checkBatch compares a ReadBatch with the contents of the chunks.
func checkBatch(t *testing.T, d *Disk, contents map[chain.ChunkID][]byte, ranges ...batchRange) {
	t.Helper()
	reads := make([]Read, len(ranges))
	for i, r := range ranges {
		reads[i] = Read{Chunk: d.Committed(target, r.id), Offset: int64(r.off), Bytes: r.n}
		defer reads[i].Chunk.Release()
	}
	data := d.ReadBatch(reads)
	defer buffer.Put(data)
	for i, r := range ranges {
		if reads[i].Lost != r.lost {
			t.Fatalf("read %d, %+v: lost is %t", i, r, reads[i].Lost)
		}
		if r.lost {
			continue
		}
		want, ok := contents[r.id][r.off:][:r.n], false
		if data, ok = bytes.CutPrefix(data, want); !ok || reads[i].Sum != sum.Of(want) {
			t.Fatalf("read %d, %+v of %d bytes: right data %t, checksum %x, want %x", i, r, len(contents[r.id]), ok, reads[i].Sum, sum.Of(want))
		}
	}
	if len(data) > 0 {
		t.Fatalf("%d bytes too many", len(data))
	}
}

// randomRange prefers the boundaries of pages, parts and the chunk.
func randomRange(r *rand.Rand, length int) (off, n int) {
	near := func(at int) int {
		unit := []int{1, sum.PageBytes, sum.PartBytes}[r.IntN(3)]
		return at/unit*unit + []int{0, 0, -1, 1}[r.IntN(4)]
	}
	off = max(0, min(near(r.IntN(length)), length-1))
	end := near(off + r.IntN(1<<(8+r.IntN(11))))
	if end <= off {
		end = off + 1 + r.IntN(sum.PageBytes)
	}
	return off, min(end, length) - off
}

// TestReadBatchModel reads chunks that are in the log, in blocks of several sizes, patched and truncated, with page
// checksums from memory and from their files.
func TestReadBatchModel(t *testing.T) {
	for seed := range uint64(2) {
		virtualtime.Test(t, func(t *testing.T) {
			r, mem := rand.New(rand.NewPCG(seed, 1)), vfstest.NewMem(seed)
			mem.SetDirect(seed == 0)
			d := openPOSIX(t, mem)
			defer func() { mustClose(t, d) }()
			sizes := []int{10, 5000, smallBytes + 1, sum.PartBytes, 100_000, 128 << 10, 300_001}
			contents, seq, patched, inline := map[chain.ChunkID][]byte{}, uint64(0), 0, 0
			change := func(k int) {
				id := chain.ChunkID(fmt.Sprint(k))
				seq++
				old := contents[id]
				c := chain.Change{Data: testData(seq, sizes[k])}
				switch n := r.IntN(6); {
				case old == nil || n == 0:
					c.Whole, old = true, nil
				case n == 1:
					c = chain.Change{Truncate: true, Offset: int64(1 + len(old)/2 + r.IntN((len(old)+1)/2))}
					old = old[:c.Offset]
				case n == 2:
					c.Offset, c.Data = int64(len(old)), c.Data[:1+r.IntN(min(sizes[k], 20_000))]
				default:
					c.Offset, c.Data = int64(r.IntN(len(old))), c.Data[:1+r.IntN(min(sizes[k], 9000))]
				}
				commitIt(t, d, id, seq, c)
				contents[id] = overlay(old, c.Offset, c.Data)
			}
			for k := range sizes {
				change(k)
			}
			for round := range 40 {
				change(r.IntN(len(sizes)))
				change(r.IntN(len(sizes)))
				switch round % 10 {
				case 4:
					time.Sleep(time.Second) // patches are merged, and small chunks flushed
				case 9:
					mustClose(t, d)
					d = mustOpen(t, mem)
				}
				ranges := make([]batchRange, []int{1, 2, 12, 12, MaxBatch}[r.IntN(5)])
				for i := range ranges {
					ranges[i].id = chain.ChunkID(fmt.Sprint(r.IntN(len(sizes))))
					ranges[i].off, ranges[i].n = randomRange(r, len(contents[ranges[i].id]))
					c := d.Committed(target, ranges[i].id)
					if d.images.smallOf(c.item) != nil {
						inline++
					} else if c.item.unmerged() != nil {
						patched++
					}
					c.Release()
				}
				checkBatch(t, d, contents, ranges...)
			}
			if patched == 0 || inline == 0 {
				t.Errorf("seed %d has read %d patched and %d inline chunks", seed, patched, inline)
			}
		})
	}
}

// sumTest is a disk with two chunks in the same file of blocks. It is in a synctest bubble.
type sumTest struct {
	*testing.T
	d        *Disk
	fs       *meter
	seq      uint64
	contents map[chain.ChunkID][]byte
}

const (
	sumTestBlocks = "/d/blocks/256k.0"
	sumTestSums   = sumTestBlocks + sumFileSuffix
	sumTestBytes  = 3*sum.PartBytes + 10_000
)

func withSumTest(t *testing.T, name string, test func(*sumTest)) {
	t.Run(name, func(t *testing.T) {
		virtualtime.Test(t, func(t *testing.T) {
			s := &sumTest{T: t, fs: &meter{Mem: vfstest.NewMem(1)}, contents: map[chain.ChunkID][]byte{}}
			s.fs.SetDirect(true)
			s.d = openPOSIX(t, s.fs)
			defer func() { mustClose(t, s.d) }()
			s.write("a")
			s.write("b")
			test(s)
		})
	})
}

func (s *sumTest) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *sumTest) write(id chain.ChunkID) {
	s.seq++
	s.contents[id] = testData(s.seq, sumTestBytes)
	commitIt(s, s.d, id, s.seq, chain.Change{Whole: true, Data: s.contents[id]})
}

// reopen empties the memory. meanwhile may be nil.
func (s *sumTest) reopen(meanwhile func()) {
	if mustClose(s, s.d); meanwhile != nil {
		meanwhile()
	}
	s.d = mustOpen(s, s.fs)
}

func (s *sumTest) sums() []byte {
	f, err := s.fs.Mem.Open(sumTestSums)
	s.must(err)
	defer f.Close()
	size, err := f.Size()
	s.must(err)
	b := make([]byte, size)
	_, err = f.ReadAt(b, 0)
	s.must(err)
	return b
}

func (s *sumTest) setSums(b []byte) {
	f, err := s.fs.Mem.Create(sumTestSums)
	s.must(err)
	_, err = f.Write(b)
	s.must(errors.Join(err, f.Close()))
}

// pagesOfEachPart returns one range in each part of each chunk.
func pagesOfEachPart() (ranges []batchRange) {
	for _, id := range []chain.ChunkID{"a", "b"} {
		for off := sum.PageBytes; off < sumTestBytes; off += sum.PartBytes {
			ranges = append(ranges, batchRange{id: id, off: off, n: sum.PageBytes})
		}
	}
	return ranges
}

// readSingly reads with Chunk.Read.
func (s *sumTest) readSingly(ranges ...batchRange) {
	s.Helper()
	for _, r := range ranges {
		c, want := s.d.Committed(target, r.id), s.contents[r.id][r.off:][:r.n]
		got, err := c.Read(int64(r.off), r.n)
		c.Release()
		if errors.Is(err, ErrLost) != r.lost || !r.lost && (!bytes.Equal(got.Bytes, want) || got.Sum != sum.Of(want)) {
			s.Fatalf("%+v: wrong data or %v", r, err)
		}
	}
}

func (s *sumTest) readBatch(ranges ...batchRange) {
	s.Helper()
	checkBatch(s.T, s.d, s.contents, ranges...)
}

// fetches checks how many pages of block data some reads take from the disk.
func (s *sumTest) fetches(pages int, read func(...batchRange), ranges ...batchRange) {
	s.Helper()
	const sumBytes = 2 * sum.PartPages * pageSumBytes // at most, of a range; the meter counts them if the file is new
	s.fs.read.Store(0)
	read(ranges...)
	if extra := int(s.fs.read.Load()) - pages*sum.PageBytes; extra < 0 || extra > len(ranges)*sumBytes {
		s.Errorf("%+v fetched %d bytes, want %d pages", ranges, s.fs.read.Load(), pages)
	}
}

func (s *sumTest) corrupt() (ids []chain.ChunkID) {
	for _, id := range []chain.ChunkID{"a", "b"} {
		if s.d.Describe(target, id).Corrupt {
			ids = append(ids, id)
		}
	}
	return ids
}

func TestSmallReadsAfterReopen(t *testing.T) {
	for _, batch := range []bool{false, true} {
		withSumTest(t, fmt.Sprint("batch=", batch), func(s *sumTest) {
			read := s.readSingly
			if batch {
				read = s.readBatch
			}
			patch := chain.Change{Offset: sum.PartBytes + 20_000, Data: testData(3, 5000)} // not in a page that is read
			commitIt(s, s.d, "a", 3, patch)
			s.contents["a"] = overlay(s.contents["a"], patch.Offset, patch.Data)
			s.reopen(nil)
			s.fetches(len(pagesOfEachPart()), read, pagesOfEachPart()...)
			s.fetches(2, read, batchRange{id: "b", off: sum.PartBytes - 1, n: 2})
			s.fetches(sum.PartPages+2, read, batchRange{id: "b", off: sum.PartBytes - 1, n: sum.PartBytes + 2})
			s.fetches(1, read, batchRange{id: "b", off: sumTestBytes - 1, n: 1})
		})
	}
}

// TestBadSumFile: the file is only a cache, which reads and scrubs refill.
func TestBadSumFile(t *testing.T) {
	damages := map[string]func(*sumTest){
		"missing":   func(s *sumTest) { s.reopen(func() { s.must(s.fs.Remove(sumTestSums)) }) },
		"truncated": func(s *sumTest) { s.reopen(func() { s.setSums(s.sums()[:sum.PartPages*pageSumBytes+7]) }) },
		"garbage":   func(s *sumTest) { s.reopen(func() { s.setSums(testData(9, len(s.sums()))) }) },
		"stale": func(s *sumTest) {
			s.reopen(nil)
			old := s.sums()
			s.d.Remove(target, "a")
			s.d.Remove(target, "b")
			s.reopen(nil)
			s.write("a") // into the same blocks
			s.write("b")
			s.reopen(func() { s.setSums(old) })
		},
	}
	refills := map[string]func(*sumTest){
		"Read":      func(s *sumTest) { s.readSingly(pagesOfEachPart()...) },
		"ReadBatch": func(s *sumTest) { s.readBatch(pagesOfEachPart()...) },
		"Verify": func(s *sumTest) {
			for id := range s.contents {
				c := s.d.Committed(target, id)
				if !c.Verify() {
					s.Errorf("%s fails verification", id)
				}
				c.Release()
			}
		},
	}
	for what, damage := range damages {
		withSumTest(t, what, func(s *sumTest) {
			for how, refill := range refills {
				damage(s)
				s.fs.read.Store(0)
				if refill(s); s.fs.read.Load() < sumTestBytes {
					s.Errorf("%s has trusted the file: it fetched %d bytes", how, s.fs.read.Load())
				}
				s.reopen(nil)
				s.fetches(len(pagesOfEachPart()), s.readBatch, pagesOfEachPart()...)
				if ids := s.corrupt(); len(ids) > 0 || s.Failed() {
					s.Fatalf("after %s; corrupt chunks: %q", how, ids)
				}
			}
		})
	}
}

func TestFailingSumFile(t *testing.T) {
	fs := vfstest.WithErrors(vfstest.NewMem(1), &vfstest.Rule{Ops: vfstest.OpRead | vfstest.OpWrite, Path: sumFileSuffix, Last: -1, Err: syscall.EIO})
	d, contents := openPOSIX(t, fs), map[chain.ChunkID][]byte{"a": testData(1, sumTestBytes)}
	commitIt(t, d, "a", 1, chain.Change{Whole: true, Data: contents["a"]})
	mustClose(t, d)
	d = mustOpen(t, fs)
	defer mustClose(t, d)
	checkBatch(t, d, contents, batchRange{id: "a", off: 5000, n: 10}, batchRange{id: "a", off: 70_000, n: 10})
	if d.Err() != nil || d.Describe(target, "a").Corrupt {
		t.Errorf("%v, %+v", d.Err(), d.Describe(target, "a"))
	}
}

// TestCorruptionWithSumFile: a corrupt page is detected whatever the file says of it, and costs only its own read.
func TestCorruptionWithSumFile(t *testing.T) {
	const page = sum.PartPages + 2
	bad := batchRange{"a", page*sum.PageBytes + 10, 100, true}
	for _, forged := range []bool{false, true} {
		for _, batch := range []bool{false, true} {
			withSumTest(t, fmt.Sprintf("forged=%t,batch=%t", forged, batch), func(s *sumTest) {
				s.reopen(func() {
					s.must(s.fs.FlipBit(sumTestBlocks, page*sum.PageBytes, 0))
					if forged { // the file agrees with the corrupt page
						data := slices.Clone(s.contents["a"][page*sum.PageBytes:][:sum.PageBytes])
						data[0] ^= 1
						c := sum.Of(data)
						s.must(s.fs.Scribble(sumTestSums, page*pageSumBytes, []byte{byte(c), byte(c >> 8), byte(c >> 16), byte(c >> 24)}))
					}
				})
				ranges := []batchRange{{id: "b", off: 1, n: 70_000}, bad, {id: "a", off: 9, n: 5000}, {id: "b", off: bad.off, n: bad.n}}
				if batch {
					s.readBatch(ranges...)
				} else {
					s.readSingly(ranges...)
				}
				s.reopen(nil)
				if ids := s.corrupt(); !slices.Equal(ids, []chain.ChunkID{"a"}) {
					s.Errorf("corrupt chunks: %q", ids)
				}
			})
		}
	}
}

// TestReadBatchRetries: a read that fails once is repeated, and its chunk stays intact.
func TestReadBatchRetries(t *testing.T) {
	fs := vfstest.WithErrors(vfstest.NewMem(1))
	d, contents := openPOSIX(t, fs), map[chain.ChunkID][]byte{"a": testData(1, sumTestBytes)}
	defer mustClose(t, d)
	commitIt(t, d, "a", 1, chain.Change{Whole: true, Data: contents["a"]})
	commitIt(t, d, "lost", 2, chain.Change{Whole: true, Lost: true})
	fs.Add(&vfstest.Rule{Ops: vfstest.OpRead, Path: sumTestBlocks, Nth: 2, Err: syscall.EIO})
	checkBatch(t, d, contents, batchRange{id: "a", n: 10}, batchRange{"lost", 0, 10, true}, batchRange{id: "a", off: 70_000, n: 70_000}, batchRange{id: "a", off: 9, n: 10})
	if d.Describe(target, "a").Corrupt {
		t.Error("the chunk is marked as corrupt")
	}
}

func TestSumFileShrinks(t *testing.T) {
	withSumTest(t, "b is removed", func(s *sumTest) {
		s.reopen(nil)
		before := len(s.sums())
		s.d.Reclaim()
		s.d.Remove(target, "b")
		time.Sleep(4 * reclaimEvery)
		blocks, err := s.fs.Stat(sumTestBlocks)
		s.must(err)
		if got := len(s.sums()); got >= before || int64(got) != blocks/sum.PageBytes*pageSumBytes {
			s.Errorf("%d bytes of checksums, %d before, for %d bytes of blocks", got, before, blocks)
		}
		s.reopen(nil)
		s.fetches(4, s.readBatch, pagesOfEachPart()[:4]...)
	})
}
