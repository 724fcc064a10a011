package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"gopherwood/internal/platform/vfs"
)

const (
	segmentMagic      = 0x31475747 // "GWG1"
	segmentHeaderSize = 32         // in a block of its own
	logSuffix         = ".log"
	spareSuffix       = ".spare"
	tmpSuffix         = ".tmp"
)

// segment is one file of the log. Constant while it is in use, its bytes belong to the Writer; once it is free it belongs to prepare.
type segment struct {
	seq    uint64
	name   string
	size   int64 // a multiple of blockSize
	file   vfs.File
	direct bool
	spare  bool // it has the name of one, durably
}

// segmentHeader encodes the first block of a segment into zeros.
func segmentHeader(b []byte, id Identity, seq uint64) {
	le := binary.LittleEndian
	le.PutUint32(b, segmentMagic)
	copy(b[8:], id[:])
	le.PutUint64(b[24:], seq)
	le.PutUint32(b[4:], crc32.Checksum(b[8:segmentHeaderSize], castagnoli))
}

// parseSegmentHeader returns what the first block says; ok if it is one.
func parseSegmentHeader(b []byte) (id Identity, seq uint64, ok bool) {
	le := binary.LittleEndian
	if len(b) < segmentHeaderSize || le.Uint32(b) != segmentMagic || le.Uint32(b[4:]) != crc32.Checksum(b[8:segmentHeaderSize], castagnoli) {
		return id, 0, false
	}
	copy(id[:], b[8:])
	return id, le.Uint64(b[24:]), true
}

// segments is the set of segment files, shared by the Log, the Writer and Prepare.
type segments struct {
	fs  vfs.FS
	dir string
	o   Options

	preparing sync.Mutex // held while files are made, recycled or removed; taken before mu

	// Set by the Writer; see reserve.
	awaited      atomic.Bool // it waits for the next segment
	largeBatches atomic.Bool // its recent batches have largeBatchBytes on average

	purges atomic.Int32 // under way; no segment is recycled meanwhile

	mu    sync.Mutex
	live  []*segment // by seq; the writer is in the last one
	next  *segment   // prepared; nil if there is none
	free  []*segment // no longer needed for the newest snapshot; by seq
	keep  uint64     // the free ones from this number on would be needed if the newest snapshot were lost: they are not recycled yet
	trash []string   // paths of files to be removed
}

func (s *segments) path(name string) string { return path.Join(s.dir, name) }

func seqName(seq uint64, suffix string) string { return fmt.Sprintf("%016x%s", seq, suffix) }

// parseName returns the number in a name that ends so.
func parseName(name, suffix string) (uint64, bool) {
	digits, ok := strings.CutSuffix(name, suffix)
	if !ok || len(digits) != 16 {
		return 0, false
	}
	seq, err := strconv.ParseUint(digits, 16, 64)
	return seq, err == nil && seqName(seq, suffix) == name
}

func (s *segments) open(name string, create bool) (vfs.File, bool, error) {
	if s.o.NoDirect {
		if create {
			f, err := s.fs.Create(s.path(name))
			return f, false, err
		}
		f, err := s.fs.Open(s.path(name))
		return f, false, err
	}
	return s.fs.OpenLog(s.path(name), create)
}

// wanted says whether prepare has something to do.
func (s *segments) wanted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.next == nil || len(s.free) > 0 && !s.free[len(s.free)-1].spare || len(s.trash) > 0
}

// prepare sees to it that there is a next segment of at least minSize bytes, and tidies up.
func (s *segments) prepare(minSize int64) error {
	s.preparing.Lock()
	defer s.preparing.Unlock()
	s.mu.Lock()
	next := s.next
	last := s.live[len(s.live)-1]
	s.mu.Unlock()

	if next != nil && next.size < minSize {
		grown, err := s.grow(next, minSize)
		if err != nil {
			return fmt.Errorf("raftlog: grow segment %d to %d bytes: %w", next.seq, minSize, noSpace(err))
		}
		s.setNext(grown)
	}
	if next == nil {
		size := alignUp(max(minSize, min(2*last.size, s.o.SegmentBytes)))
		made, err := s.make(last.seq+1, size)
		if errors.Is(noSpace(err), ErrNoSpace) {
			made, err = s.makeDo(last.seq+1, size)
		}
		if err != nil {
			return fmt.Errorf("raftlog: prepare segment %d of %d bytes: %w", last.seq+1, size, noSpace(err))
		}
		s.setNext(made)
	}
	if err := s.tidy(); err != nil {
		return fmt.Errorf("raftlog: remove old files: %w", noSpace(err))
	}
	return nil
}

func (s *segments) setNext(g *segment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next = g
}

// take returns the next segment for the writer, which goes on in it.
func (s *segments) take(minSize int64) (*segment, error) {
	s.mu.Lock()
	ready := s.next != nil && s.next.size >= minSize
	s.mu.Unlock()
	if !ready {
		s.awaited.Store(true)
		defer s.awaited.Store(false)
		if err := s.prepare(minSize); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.next
	s.live, s.next = append(s.live, g), nil
	return g, nil
}

// release gives back the segments before seq.
func (s *segments) release(seq uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for n < len(s.live)-1 && s.live[n].seq < seq {
		n++
	}
	s.free = append(s.free, s.live[:n]...)
	s.live = slices.Clone(s.live[n:])
}

// keepFrom says which free segments are still to be kept: those from seq on.
func (s *segments) keepFrom(seq uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keep = seq
}

// discard has a file removed by the next prepare.
func (s *segments) discard(file string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trash = append(s.trash, file)
}

// make gives a segment that is ready for the writer: a recycled file, or a new one.
func (s *segments) make(seq uint64, size int64) (*segment, error) {
	if old, err := s.reusable(size); err != nil {
		return nil, err
	} else if old != nil {
		return s.recycle(old, seq)
	}
	tmp := seqName(seq, tmpSuffix)
	f, direct, err := s.open(tmp, true)
	if err != nil {
		return nil, err
	}
	g := &segment{seq: seq, name: seqName(seq, logSuffix), size: size, file: f, direct: direct}
	err = s.reserve(g)
	if err == nil {
		err = s.label(g, tmp)
	}
	if err != nil {
		f.Close()
		_ = s.fs.Remove(s.path(tmp)) // what it has of a full disk's space; if it stays, the next Open removes it
		return nil, err
	}
	return g, nil
}

// makeDo is make on a full disk: it removes what nobody needs, and then also uses what is kept in case the newest snapshot is lost.
func (s *segments) makeDo(seq uint64, size int64) (*segment, error) {
	if err := s.tidy(); err != nil {
		return nil, err
	}
	g, err := s.make(seq, size)
	if errors.Is(noSpace(err), ErrNoSpace) {
		s.keepFrom(math.MaxUint64)
		g, err = s.make(seq, size)
	}
	return g, err
}

// reusable takes the oldest free segment that need not be kept. Those that have the wrong size are removed.
func (s *segments) reusable(size int64) (*segment, error) {
	for {
		s.mu.Lock()
		if len(s.free) == 0 || s.free[0].seq >= s.keep || s.purges.Load() > 0 {
			s.mu.Unlock()
			return nil, nil
		}
		g := s.free[0]
		s.mu.Unlock()

		if g.size < size || g.size > 2*size {
			if err := errors.Join(g.file.Close(), removeDurably(s.fs, s.dir, g.name)); err != nil {
				return nil, err
			}
			s.dropFree()
			continue
		}
		if err := s.retire(g); err != nil {
			return nil, err
		}
		s.dropFree()
		return g, nil
	}
}

// retire gives a free segment, durably, a name without a place in the chain: the next Open then does not read it. Always the oldest first: were a newer one the
// first, the older one would be a log that ends too early for what comes after the hole.
func (s *segments) retire(g *segment) error {
	if g.spare {
		return nil
	}
	if spare := seqName(g.seq, spareSuffix); g.name != spare {
		if err := s.fs.Rename(s.path(g.name), s.path(spare)); err != nil {
			return err
		}
		g.name = spare
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	g.spare = true
	return nil
}

func (s *segments) dropFree() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free = slices.Clone(s.free[1:])
}

// recycle gives a spare segment another number. Its blocks are written already, which makes writing to them cheaper than to new ones; what they hold
// names another segment.
func (s *segments) recycle(old *segment, seq uint64) (*segment, error) {
	g := &segment{seq: seq, name: seqName(seq, logSuffix), size: old.size, file: old.file, direct: old.direct}
	if err := s.label(g, old.name); err != nil {
		old.file.Close()
		s.discard(s.path(old.name))
		return nil, err
	}
	return g, nil
}

// label writes the header of a file that has another name yet, makes all of it durable and gives it its name.
func (s *segments) label(g *segment, from string) error {
	b := vfs.AlignedBuffer(blockSize)
	segmentHeader(b, s.o.Identity, g.seq)
	if _, err := g.file.WriteAt(b, 0); err != nil {
		return err
	}
	if err := g.file.Sync(); err != nil {
		return err
	}
	if err := s.fs.Rename(s.path(from), s.path(g.name)); err != nil {
		return err
	}
	return s.fs.SyncDir(s.dir)
}

// reserve gives a new segment its disk space. It writes zeros, which spare each later write an update of the file
// system's metadata. But they double the bytes written, so the rest is only allocated once that costs more than it saves:
// when batches are large, or the writer is waiting.
func (s *segments) reserve(g *segment) error {
	for off := int64(0); off < g.size; off += fillSyncBytes {
		if s.awaited.Load() || s.largeBatches.Load() {
			return s.allocate(g, off)
		}
		if err := s.fill(g, off, min(off+fillSyncBytes, g.size)); err != nil {
			return err
		}
	}
	return nil
}

// allocate takes the space from off on without writing it. Where that leaves a sparse file it writes zeros after all: a
// full disk must show here, where the writer can wait, and not in an append.
func (s *segments) allocate(g *segment, off int64) error {
	if err := vfs.Allocate(g.file, off, g.size-off); err != nil {
		return err
	}
	if taken, err := vfs.Allocated(g.file); err != nil || taken >= g.size {
		return err
	}
	return s.fill(g, off, g.size)
}

// zeros is what new segments are filled with.
var zeros = sync.OnceValue(func() []byte { return vfs.AlignedBuffer(fillBytes) })

// fill writes zeros to [from, to).
func (s *segments) fill(g *segment, from, to int64) error {
	unsynced := int64(0)
	for from < to {
		b := zeros()
		b = b[:min(int64(len(b)), to-from)]
		if _, err := g.file.WriteAt(b, from); err != nil {
			return err
		}
		from += int64(len(b))
		if unsynced += int64(len(b)); !g.direct && unsynced >= fillSyncBytes {
			if err := g.file.Sync(); err != nil {
				return err
			}
			unsynced = 0
		}
	}
	return nil
}

// grow makes a prepared segment larger.
func (s *segments) grow(g *segment, size int64) (*segment, error) {
	larger := *g
	larger.size = alignUp(size)
	if err := s.fill(&larger, g.size, larger.size); err != nil {
		return nil, err
	}
	return &larger, larger.file.Sync()
}

// tidy removes what nobody needs. The oldest goes first and durably, so that a crash leaves no hole in the numbers.
func (s *segments) tidy() error { return s.tidyDownTo(maxFree, 0) }

// tidyDownTo leaves so many segments for recycling, and keeps none before a number for the previous snapshot.
func (s *segments) tidyDownTo(spare int, before uint64) error {
	s.mu.Lock()
	old := 0
	for old < len(s.free) && s.free[old].seq < max(s.keep, before) {
		old++
	}
	drop := slices.Clone(s.free[:max(0, old-spare)])
	stay := slices.Clone(s.free[len(drop):])
	files := slices.Clone(s.trash)
	s.mu.Unlock()

	for _, g := range drop {
		if err := errors.Join(g.file.Close(), removeDurably(s.fs, s.dir, g.name)); err != nil {
			return err
		}
		s.dropFree()
	}
	for _, g := range stay {
		if err := s.retire(g); err != nil {
			return err
		}
	}
	for _, file := range files {
		if err := removeDurably(s.fs, path.Dir(file), path.Base(file)); err != nil {
			return err
		}
		s.mu.Lock()
		s.trash = s.trash[1:] // discard appends
		s.mu.Unlock()
	}
	return nil
}

// close closes the files.
func (s *segments) close() error {
	s.preparing.Lock()
	defer s.preparing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, g := range slices.Concat(s.live, s.free) {
		errs = append(errs, g.file.Close())
	}
	if s.next != nil {
		errs = append(errs, s.next.file.Close())
	}
	s.live, s.free, s.next = nil, nil, nil
	return errors.Join(errs...)
}
