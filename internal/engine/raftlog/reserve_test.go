package raftlog

import (
	"errors"
	"path"
	"runtime"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// zeroCounter is a file system that counts the bytes of new segments that are zeroed.
type zeroCounter struct {
	*vfstest.Mem
	zeroed     int64
	afterZeros func() // called after each such write; may be nil
	sparse     bool   // Allocate takes no space
}

func (z *zeroCounter) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, direct, err := z.Mem.OpenLog(name, create)
	if _, segment := parseName(path.Base(name), tmpSuffix); err != nil || !segment {
		return f, direct, err
	}
	return &zeroCountingFile{f, z}, direct, nil
}

type zeroCountingFile struct {
	vfs.File
	z *zeroCounter
}

func (f *zeroCountingFile) WriteAt(b []byte, off int64) (int, error) {
	if &b[0] == &zeros()[0] {
		if f.z.zeroed += int64(len(b)); f.z.afterZeros != nil {
			f.z.afterZeros()
		}
	}
	return f.File.WriteAt(b, off)
}

func (f *zeroCountingFile) Allocate(off, n int64) error {
	if f.z.sparse {
		return nil
	}
	return vfs.Extend(f.File, off+n)
}

func (f *zeroCountingFile) Punch(int64, int64) error { return nil }

const reserveSegmentBytes = 3 * fillSyncBytes

func openZeroCounter(t *testing.T) (*Log, *zeroCounter) {
	z := &zeroCounter{Mem: vfstest.NewMem(1)}
	z.SetDirect(true)
	l, err := Open(z, dir, Options{FirstSegmentBytes: reserveSegmentBytes, SegmentBytes: reserveSegmentBytes})
	must(t, err)
	z.zeroed = 0
	return l, z
}

// writeBatches writes n batches of one entry each.
func writeBatches(l *Log, n, entryBytes int) error {
	w := l.Writer()
	for range n {
		e := &pb.Entry{Index: new(w.terms.last + 1), Term: new(uint64(1)), Data: make([]byte, entryBytes)}
		if err := w.Write([]*Record{{Entries: []*pb.Entry{e}}}); err != nil {
			return err
		}
	}
	return nil
}

func TestSegmentsAreZeroedOnlyForSmallBatches(t *testing.T) {
	for _, c := range []struct {
		name         string
		large, small int // batches, in this order
		sparse       bool
		zeroed       int64
	}{
		{name: "small batches", small: 10, zeroed: reserveSegmentBytes},
		{name: "one large batch", large: 1, zeroed: reserveSegmentBytes},
		{name: "large batches", large: 8},
		{name: "small batches after large ones", large: 8, small: 2 * averagedBatches, zeroed: reserveSegmentBytes},
		{name: "large batches without fallocate", large: 8, sparse: true, zeroed: reserveSegmentBytes},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, z := openZeroCounter(t)
			must(t, writeBatches(l, c.large, 1<<20))
			must(t, writeBatches(l, c.small, 100))
			z.zeroed, z.sparse = 0, c.sparse
			must(t, l.Prepare())
			if size, err := l.segs.next.file.Size(); z.zeroed != c.zeroed || size != reserveSegmentBytes {
				t.Errorf("%d bytes were zeroed, want %d; the segment has %d (%v)", z.zeroed, c.zeroed, size, err)
			}
		})
	}
}

func TestZeroingEndsWhenTheWriterWaits(t *testing.T) {
	l, z := openZeroCounter(t)
	must(t, writeBatches(l, 1, reserveSegmentBytes-2*blockSize)) // the segment is full
	written := make(chan error, 1)
	z.afterZeros = func() {
		z.afterZeros = nil
		go func() { written <- writeBatches(l, 1, 100) }()
		for !l.segs.awaited.Load() && len(written) == 0 {
			runtime.Gosched()
		}
	}
	must(t, l.Prepare())
	must(t, <-written)
	if z.zeroed != fillSyncBytes || l.writer.cur.seq != 2 {
		t.Errorf("%d bytes were zeroed, want %d; the writer is in segment %d", z.zeroed, fillSyncBytes, l.writer.cur.seq)
	}
}

// A segment that is only allocated still finds a full disk before the writer does.
func TestNoSpaceForAnAllocatedSegment(t *testing.T) {
	l, z := openZeroCounter(t)
	z.SetCapacity(reserveSegmentBytes + 1<<20)
	if err := writeBatches(l, 3, 1<<20); !errors.Is(err, ErrNoSpace) {
		t.Fatalf("on a full disk: %v", err)
	}
	z.SetCapacity(1 << 40)
	must(t, writeBatches(l, 1, 1<<20))
	if z.zeroed != 0 {
		t.Errorf("the writer waited for %d bytes of zeros", z.zeroed)
	}
}
