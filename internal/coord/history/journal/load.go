package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"syscall"

	"gopherwood/internal/platform/vfs"
)

// load reads the block headers of all segments. What is damaged is left for the first sweep to delete.
func (w *writer) load() (stored []*block) {
	files, err := w.opts.FS.List(w.opts.Dir)
	if err != nil && !isAbsent(err) {
		w.suspend(w.opts.Dir, err)
	}
	w.held.unswept = !errors.Is(err, fs.ErrNotExist) // a missing directory is created only by the first write
	var names []segmentName
	for _, file := range files {
		if name, ok := parseSegmentName(file); ok {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, segmentName.compare)
	for i, name := range names {
		w.nextNumber = name.number + 1
		if i+1 < len(names) && names[i+1].number == name.number {
			continue // a crash interrupted its replacement
		}
		f, err := w.opts.FS.Open(w.path(name))
		if err != nil {
			w.suspend(w.path(name), err)
			break
		}
		s := &segment{name: name}
		blocks, err := s.load(f)
		if errors.Is(err, errUnread) {
			w.suspend(w.path(name), err)
			break
		}
		if err != nil {
			w.held.countError()
			w.opts.Log.Warn("cannot read a history file; the history has a gap", "file", w.path(name), "error", err)
		}
		if len(blocks) == 0 {
			continue
		}
		// A write that failed may have reached its file all the same, and was then repeated in the next.
		for len(stored) > 0 && stored[len(stored)-1].through > blocks[0].after {
			stored = stored[:len(stored)-1]
		}
		w.segments, stored = append(w.segments, s), append(stored, blocks...)
	}
	if w.suspended != nil {
		w.segments = nil
		return nil
	}
	return stored
}

func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// suspend keeps this process from using or deleting any of the files, after an error that says nothing about the
// records in them, such as a wrong owner.
func (w *writer) suspend(file string, err error) {
	w.suspended = fmt.Errorf("the stored history is kept, but not used; repair or remove %s, and restart: %w",
		file, err)
}

// load returns the segment's blocks, and an error if any are lost. If a crash left it unfinished, load finishes it.
// It closes f. After errUnread, the file is unchanged.
func (s *segment) load(f vfs.File) (_ []*block, err error) {
	var durable, indexBytes int64
	if s.sizeBytes, err = f.Size(); err == nil {
		durable, indexBytes, err = readSegmentHeader(f, s.sizeBytes)
	} else {
		err = fmt.Errorf("%w: %w", errUnread, err)
	}
	if err != nil || durable == 0 {
		f.Close()
		return nil, err
	}
	blocks := readIndex(f, durable, indexBytes)
	indexed := blocks != nil
	if !indexed {
		blocks, err = walk(f, s.name, durable, s.sizeBytes)
	}
	rest := segmentFile{segment: s, file: f}
	for _, b := range blocks {
		s.add(b)
		if !indexed {
			rest.index, rest.end = b.appendHeader(rest.index), b.end()
		}
	}
	if rest.end == 0 {
		f.Close()
	} else if rest.finish() != nil {
		s.hasJunk = true
	}
	return blocks, err
}

// readSegmentHeader returns a durable offset of 0 for a file whose creation a crash interrupted.
func readSegmentHeader(f io.ReaderAt, sizeBytes int64) (durable, indexBytes int64, err error) {
	var h [segmentHeaderBytes]byte
	if err := readFull(f, h[:], 0); errors.Is(err, errUnread) {
		return 0, 0, err
	}
	switch version := le.Uint32(h[8:]); {
	case h == [segmentHeaderBytes]byte{}:
		return 0, 0, nil
	case string(h[:8]) != segmentMagic:
		return 0, 0, fmt.Errorf("segment header: %w", errDamaged)
	case version == 0 || version > formatVersion:
		return 0, 0, fmt.Errorf("format version %d is not supported", version)
	case le.Uint32(h[24:]) != checksum(h[:24]):
		return segmentHeaderBytes, 0, nil
	}
	durable, indexBytes = max(int64(le.Uint64(h[12:])), segmentHeaderBytes), int64(le.Uint32(h[20:]))
	if indexBytes > sizeBytes-durable {
		indexBytes = 0
	}
	return durable, indexBytes, nil
}

// readIndex returns the blocks that a finished segment lists, or nil.
func readIndex(f io.ReaderAt, at, indexBytes int64) (blocks []*block) {
	index := make([]byte, indexBytes)
	if n, _ := f.ReadAt(index, at); n < len(index) {
		return nil
	}
	offset := int64(segmentHeaderBytes)
	for len(index) > 0 {
		b, err := parseHeader(index)
		if err != nil {
			return nil
		}
		b.offset = offset
		blocks, offset, index = append(blocks, b), b.end(), index[b.headerBytes():]
	}
	if offset != at {
		return nil
	}
	return blocks
}

// walk reads a segment block by block, up to the first that is incomplete. Beyond the durable offset that is a torn
// write, which the Raft log repeats, and no error. It never searches for a later block: a znode's data could imitate one.
// After errUnread it returns no blocks, because the end is unknown.
func walk(f io.ReaderAt, name segmentName, durable, sizeBytes int64) (blocks []*block, err error) {
	var r blockReader
	offset := int64(segmentHeaderBytes)
	for offset < sizeBytes {
		b, err := readHeader(f, offset, sizeBytes)
		if err == nil && b.end() > durable {
			err = r.verify(f, name, b)
		}
		if errors.Is(err, errUnread) {
			return nil, err
		}
		if err != nil || (len(blocks) > 0 && !follows(blocks[len(blocks)-1], b)) {
			break
		}
		blocks, offset = append(blocks, b), b.end()
	}
	if offset < durable {
		return blocks, fmt.Errorf("block at offset %d: %w", offset, errDamaged)
	}
	return blocks, nil
}

// follows tells the next block from the start of the index, which repeats the first header.
func follows(previous, b *block) bool {
	return b.after >= previous.through && b.index >= previous.index
}

func readHeader(f io.ReaderAt, offset, sizeBytes int64) (*block, error) {
	h := make([]byte, fixedHeaderBytes)
	if err := readFull(f, h, offset); err != nil {
		return nil, err
	}
	if headerLength(h) > sizeBytes-offset {
		return nil, errDamaged
	}
	h = make([]byte, headerLength(h))
	if err := readFull(f, h, offset); err != nil {
		return nil, err
	}
	b, err := parseHeader(h)
	if err != nil {
		return nil, err
	}
	if b.offset = offset; b.end() > sizeBytes {
		return nil, errDamaged
	}
	return b, nil
}

// identityFile holds the ensemble's ID, followed by its checksum.
const identityFile = "ensemble"

// loadIdentity returns "" if none is stored, or if it is unreadable.
func (w *writer) loadIdentity() string {
	file := path.Join(w.opts.Dir, identityFile)
	b, err := vfs.ReadFile(w.opts.FS, file, maxIdentityBytes)
	if isAbsent(err) {
		return ""
	}
	if n := len(b) - 4; err == nil && n >= 0 && le.Uint32(b[n:]) == checksum(b[:n]) {
		return string(b[:n])
	}
	w.suspend(file, cmp.Or(err, errDamaged))
	return ""
}

func (w *writer) storeIdentity(ensemble string) error {
	if err := w.makeDir(); err != nil {
		return err
	}
	b := []byte(ensemble)
	return vfs.WriteFile(w.opts.FS, path.Join(w.opts.Dir, identityFile), le.AppendUint32(b, checksum(b)))
}
