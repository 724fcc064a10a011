package ark_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/test/poll"
)

func resized(data []byte, n int) []byte {
	return append(data[:min(n, len(data)):min(n, len(data))], make([]byte, max(0, n-len(data)))...)
}

// TestTruncateModel compares a file with a slice. Two clients take turns, and each keeps it open.
func TestTruncateModel(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		a, b := m.twoClients()
		files := []*ark.File{m.open(a, "/f", os.O_RDWR|os.O_CREATE), m.open(b, "/f", os.O_RDWR)}
		r := rand.New(rand.NewPCG(1, 1))
		var want []byte
		for turn := range 12 {
			f := files[turn%2]
			m.must(f.Refresh(m.ctx))
			for step := range 4 {
				at := max(0, r.IntN(6)*smallChunk+[]int{-1, 0, 1, r.IntN(smallChunk)}[r.IntN(4)])
				if r.IntN(2) == 0 {
					want = resized(want, at)
					m.must(f.Truncate(int64(at)))
				} else {
					data := some(turn+step, 1+r.IntN(2*smallChunk))
					want = resized(want, max(len(want), at+len(data)))
					copy(want[at:], data)
					m.must(second(f.WriteAt(data, int64(at))))
				}
				got := make([]byte, len(want)+1)
				if n, err := f.ReadAt(got, 0); err != io.EOF || !bytes.Equal(got[:n], want) {
					t.Fatalf("turn %d, step %d: %d bytes differ from the expected %d: %v", turn, step, n, len(want), err)
				}
			}
			m.must(f.Sync())
		}
		m.must(errors.Join(files[0].Close(), files[1].Close()))
		m.has(a, "/f", want)
		m.fails(a.Truncate(m.ctx, "/f", -1), fs.ErrInvalid)
		m.fails(a.Truncate(m.ctx, "/", 0), syscall.EISDIR)
		m.fails(a.Truncate(m.ctx, "/none", 0), fs.ErrNotExist)
	})
}

func TestTruncateCutsUnreportedWrites(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		a, b := m.twoClients()
		data := some(1, 4*smallChunk)
		f := m.open(a, "/f", os.O_RDWR|os.O_CREATE)
		m.must(second(f.WriteAt(data, 0)))
		m.must(b.Truncate(m.ctx, "/f", smallChunk+5)) // the length on record is 0
		m.must(f.Sync())
		want := resized(data, smallChunk+5)
		m.has(b, "/f", want)

		m.must(second(f.WriteAt(data, 0)))
		m.must(b.Truncate(m.ctx, "/f", 5))
		m.must(second(f.WriteAt([]byte("late"), 2*smallChunk+9))) // it has not heard of the truncation
		m.must(f.Close())
		want = append(resized(data[:5], 2*smallChunk+9), "late"...)
		m.has(b, "/f", want)
		m.must(b.Truncate(m.ctx, "/f", int64(len(data))))
		m.has(b, "/f", resized(want, len(data)))
	})
}

// TestReaderMeetsTruncation: the reader finds the end of the file, and neither zeros nor lost data.
func TestReaderMeetsTruncation(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		a, b := m.twoClients()
		data := some(1, 8*smallChunk)
		m.must(a.WriteFile(m.ctx, "/f", data))
		stream, batch := m.open(b, "/f", os.O_RDONLY), m.open(b, "/f", os.O_RDONLY)
		const length = smallChunk + 5
		m.must(a.Truncate(m.ctx, "/f", length))
		if got, err := io.ReadAll(stream); err != nil || !bytes.Equal(got, data[:length]) {
			t.Errorf("%d bytes, %v", len(got), err)
		}
		var ranges []ark.Range
		for off := int64(0); off < int64(len(data)); off += smallChunk {
			ranges = append(ranges, ark.Range{Offset: off, Data: make([]byte, smallChunk)})
		}
		m.must(batch.ReadRanges(m.ctx, ranges))
		for _, r := range ranges {
			if want := data[min(r.Offset, length):min(r.Offset+smallChunk, length)]; !bytes.Equal(r.Data[:r.N], want) {
				t.Errorf("%d bytes at %d, want %d: %v", r.N, r.Offset, len(want), r.Err)
			}
		}
		m.must(errors.Join(stream.Close(), batch.Close()))
	})
}

func TestLeaderFinishesTruncation(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		a, link := m.client()
		b, _ := m.client()
		data := some(1, 3*smallChunk)
		m.must(a.WriteFile(m.ctx, "/f", data))
		f := m.open(a, "/f", os.O_RDWR)
		link.losesReplies.Store(true)
		m.fails(f.Truncate(5), ark.ErrUnknown)
		poll.Until(m, "the chunks are cut", func() bool {
			attr, _ := m.ask(wire.Query{Path: "/f"})
			return attr.Length == 5 && !attr.Unsettled()
		})
		link.losesReplies.Store(false)
		m.must(errors.Join(second(f.WriteAt([]byte{1}, 2*smallChunk)), f.Close()))
		m.has(b, "/f", append(resized(data[:5], 2*smallChunk), 1))
	})
}

// TestResyncAfterTruncation: a replica that missed a truncation gets the chunks of length 0, too.
func TestResyncAfterTruncation(t *testing.T) {
	inMemory(t, 3, func(t *testing.T, m *memoryCluster) {
		c, _ := m.client()
		data := some(1, 6*smallChunk)
		m.must(c.WriteFile(m.ctx, "/f", data))
		m.down.Store(m.Configs[2].Addr, true)
		m.Stop(2)
		poll.Until(m, "the chains go on without the server", func() bool {
			s, err := c.Status(m.ctx)
			return err == nil && s.Chains.Fewer == s.Chains.All
		})
		m.must(c.Truncate(m.ctx, "/f", 5))
		m.down.Clear()
		m.Start(2)
		m.awaitWhole(c)
		m.must(c.Truncate(m.ctx, "/f", int64(len(data))))
		for range 10 { // each read picks a replica at random
			m.has(c, "/f", resized(data[:5], len(data)))
		}
		report, err := c.Check(m.ctx, ark.CheckOptions{})
		if err != nil || len(report.Files)+len(report.Orphans) > 0 {
			t.Errorf("%+v, %v", report, err)
		}
	})
}

func TestTruncateCutsWriteThatTimedOut(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		c, link := m.client()
		f := m.open(c, "/f", os.O_RDWR|os.O_CREATE)
		m.must(errors.Join(second(f.WriteAt([]byte("a"), 0)), f.Truncate(0)))
		link.losesReplies.Store(true)
		m.fails(second(f.WriteAt([]byte("old"), 0)), ark.ErrUnknown)
		link.losesReplies.Store(false)
		m.must(errors.Join(f.Close(), c.Truncate(m.ctx, "/f", 0), c.Truncate(m.ctx, "/f", 3)))
		m.has(c, "/f", make([]byte, 3))
	})
}
