package chunkstore

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
)

var modelSeeds = flag.Uint64("seeds", 4, "how many seeds TestPatchModel runs")

// TestPatchModel compares a disk of format 4 with plain slices, through overwrites, truncations and power cuts. Each seed
// also runs with so few cached rows that they are saved and evicted all the time.
func TestPatchModel(t *testing.T) {
	for seed := range *modelSeeds {
		for _, rows := range []int{0, 1 + int(seed%4)} {
			t.Run(fmt.Sprintf("%d/rows=%d", seed, rows), func(t *testing.T) {
				virtualtime.Test(t, func(t *testing.T) {
					m := &model{T: t, rng: rand.New(rand.NewPCG(seed, 4+uint64(rows))), direct: seed%4 > 0, rows: rows, data: map[uint64][]byte{}}
					m.open(vfstest.NewMem(seed))
					defer func() { _ = m.d.Close() }() // it may have lost power
					for range 250 {
						m.step()
					}
					m.drain()
				})
			})
		}
	}
}

// model is a disk and what it should contain. Versions are numbered across all chunks; 0 is none.
type model struct {
	*testing.T
	rng    *rand.Rand
	direct bool
	rows   int // see Config.CachedRows
	mem    *vfstest.Mem
	d      *Disk

	seq       uint64
	data      map[uint64][]byte // by version
	committed [3]uint64         // by chunk
	kept      [3]uint64         // acknowledged, and neither committed nor dropped
	readers   []*Chunk
	added     int64 // chunks that were quarantined
}

func modelChunk(n int) chain.ChunkID     { return chain.ChunkID(fmt.Sprint("c", n)) }
func versionOf(seq uint64) chain.Version { return chain.Version{Chain: 1, Seq: seq} }

func (m *model) open(mem *vfstest.Mem) {
	mem.SetDirect(m.direct)
	m.mem, m.d, m.readers = mem, mustOpenCaching(m, &meter{Mem: mem}, m.rows), nil
	checkRecount(m, m.d)
	m.d.Reclaim()
}

func (m *model) step() {
	n := m.rng.IntN(len(m.committed))
	switch p := m.rng.IntN(100); {
	case p < 62:
		if !m.write(n) {
			m.Fatal(m.d.Err())
		}
	case p < 68:
		if c := m.d.Committed(target, modelChunk(n)); c != nil {
			m.readers = append(m.readers, c)
		}
	case p < 78:
		m.release(min(1, len(m.readers)))
	case p < 79, p < 82 && m.rows > 0:
		m.added++
		m.d.Quarantine(target).Add(modelChunk(n), time.UnixMicro(m.added))
	case p < 83:
		m.clearQuarantine()
	case p < 86:
		if err := m.d.log.r.Snapshot(m.Context()); err != nil {
			m.Fatal(err)
		}
	case p < 91:
		m.cutPower()
	default:
		time.Sleep([]time.Duration{mergeInterval, 4 * mergeInterval, reclaimEvery}[m.rng.IntN(3)])
	}
	for i := 0; i < m.rows && m.rng.IntN(4) > 0; i++ { // these displace the others
		m.d.Lookup(target, chain.ChunkID(fmt.Sprint("absent", m.seq, i)))
	}
	for _, seq := range []uint64{m.committed[n], m.kept[n]} {
		if seq != 0 {
			m.checkVersion(n, seq)
		}
	}
}

// write persists a version, and usually commits or drops it. It returns false if the disk fails.
func (m *model) write(n int) bool {
	id := modelChunk(n)
	c, next := m.change(m.data[m.committed[n]])
	m.seq++
	m.data[m.seq], m.kept[n] = next, 0
	if m.rng.IntN(15) == 0 { // it is dropped while in flight
		m.d.Persist(target, id, &chain.Record{Version: versionOf(m.seq)}, c, func() {})
		m.d.Drop(target, id)
		return true
	}
	if !persistIt(m.d, id, m.seq, c) {
		return false
	}
	<-m.d.Written(target, id)
	if m.rng.IntN(6) == 0 {
		time.Sleep(mergeInterval)
	}
	switch m.rng.IntN(10) {
	case 0:
		m.d.Drop(target, id)
	case 1:
		m.kept[n] = m.seq
	default:
		m.d.Commit(target, id, versionOf(m.seq))
		m.committed[n] = m.seq
	}
	return true
}

// change returns a random change, and what it makes of old.
func (m *model) change(old []byte) (c chain.Change, next []byte) {
	r := m.rng
	round := func(n int) int {
		unit := []int{1, 1, sum.PageBytes, sum.PageBytes, sum.PartBytes}[r.IntN(5)]
		return n / unit * unit
	}
	size := max(1, round(r.IntN(2<<r.IntN(17))))
	if r.IntN(3) == 0 {
		size = sum.PageBytes
	}
	switch p := r.IntN(20); {
	case p == 0 || len(old) > 300_000:
		c.Whole, c.Data = true, testData(m.seq, []int{100, 9000, 40_000, 140_000, 256 << 10}[r.IntN(5)])
		return c, slices.Clone(c.Data)
	case p < 4:
		c.Truncate, c.Offset = true, int64(round(r.IntN(len(old)*5/4+1)))
		return c, old[:min(len(old), int(c.Offset))]
	case p < 7:
		next = old
		for at := r.IntN(len(old) + 1); len(c.Pieces) == 0 || r.IntN(5) > 0; at += r.IntN(2 << r.IntN(15)) {
			data := testData(m.seq+uint64(at), 1+r.IntN(6000))
			c.Pieces, c.Data = append(c.Pieces, chain.Piece{Offset: int64(at), Length: len(data)}), append(c.Data, data...)
			next, at = overlay(next, int64(at), data), at+len(data)
		}
		return c, next
	case p < 10:
		c.Offset = int64(len(old) + r.IntN(2)*r.IntN(10_000))
	case p < 12:
		c.Offset = int64(max(0, len(old)-r.IntN(size)))
	default:
		c.Offset = int64(round(r.IntN(len(old) + 1)))
	}
	c.Data = testData(m.seq, size)
	return c, overlay(old, c.Offset, c.Data)
}

// check reads a small range of a version, or all of it, and releases it.
func (m *model) check(c *Chunk) {
	defer c.Release()
	want := m.data[c.Version().Seq]
	if c.Length() != int64(len(want)) || c.Lost() {
		m.Fatalf("version %v has %d bytes, want %d; corrupt: %v", c.Version(), c.Length(), len(want), c.Lost())
	}
	for _, r := range [][2]int{{m.rng.IntN(len(want) + 1), 1 + m.rng.IntN(9000)}, {0, len(want)}}[:1+m.rng.IntN(2)] {
		part := want[r[0]:min(r[0]+r[1], len(want))]
		if got, err := c.Read(int64(r[0]), r[1]); err != nil || !bytes.Equal(got.Bytes, part) || got.Sum != sum.Of(part) {
			m.Fatalf("version %v: %d bytes at %d are wrong: %v", c.Version(), r[1], r[0], err)
		}
	}
}

func (m *model) checkVersion(n int, seq uint64) {
	c := m.d.Version(target, modelChunk(n), versionOf(seq))
	if c == nil || m.rng.IntN(2) == 0 && !c.Verify() {
		m.Fatalf("version %d of chunk %d is missing or corrupt", seq, n)
	}
	m.check(c)
}

func (m *model) release(readers int) {
	for _, c := range m.readers[:readers] {
		m.check(c)
	}
	m.readers = m.readers[readers:]
}

func (m *model) clearQuarantine() {
	q := m.d.Quarantine(target)
	for _, l := range q.List("", "", 1000) {
		for _, c := range q.Versions(l.Chunk, l.Version) {
			m.check(c)
		}
		q.Delete(l)
	}
}

// cutPower writes until the power fails, and checks what the disk has afterwards.
func (m *model) cutPower() {
	m.mem.CutPower(m.rng.Int64N(2 << m.rng.IntN(10)))
	for m.write(m.rng.IntN(len(m.committed))) {
	}
	_ = m.d.Close() // it has failed
	m.open(m.mem.Crash(nil))
	stored, _ := m.d.Stored(target)
	for n := range m.committed {
		for _, seq := range []uint64{m.committed[n], m.kept[n]} {
			if seq != 0 {
				m.checkVersion(n, seq)
			}
		}
		at := slices.IndexFunc(stored, func(s chain.Stored) bool { return s.ID == modelChunk(n) })
		if at < 0 || stored[at].Pending == nil {
			continue
		}
		seq := stored[at].Pending.Version.Seq // it need not have been acknowledged, and must be right all the same
		if m.checkVersion(n, seq); seq == m.committed[n] || m.rng.IntN(2) == 0 {
			m.d.Commit(target, modelChunk(n), versionOf(seq))
			m.committed[n], m.kept[n] = seq, 0
		}
	}
}

// drain checks that all patches are merged once no other version is in use.
func (m *model) drain() {
	m.release(len(m.readers))
	m.clearQuarantine()
	for n := range m.committed {
		m.d.Drop(target, modelChunk(n))
	}
	time.Sleep(time.Second)
	if n := patchCount(m.d); n != 0 {
		m.Errorf("%d patches are left", n)
	}
	for n, seq := range m.committed {
		m.checkVersion(n, seq)
	}
	checkRecount(m, m.d)
}
