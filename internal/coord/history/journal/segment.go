package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/klauspost/compress/s2"

	"gopherwood/internal/platform/vfs"
)

// The header of a segment file.
const (
	segmentMagic       = "GWHISTRY"
	formatVersion      = 1
	segmentHeaderBytes = 28
)

// segment is one file of blocks. Readers use only its name; the rest belongs to the writer.
type segment struct {
	name segmentName

	sizeBytes        int64
	blocks           int  // that the file has
	hasRecords       bool // in any of them
	hasJunk          bool // bytes that belong to no block
	startMs, untilMs int64
	boundMs          int64 // replaces untilMs while that is in the future; 0 otherwise
}

// segmentName orders segments. A rewritten segment keeps its number and gets the next revision.
type segmentName struct{ number, revision uint64 }

const segmentNameFormat = "%016x-%04x.seg"

// String is the file's name.
func (n segmentName) String() string { return fmt.Sprintf(segmentNameFormat, n.number, n.revision) }

func (n segmentName) compare(o segmentName) int {
	return cmp.Or(cmp.Compare(n.number, o.number), cmp.Compare(n.revision, o.revision))
}

func parseSegmentName(file string) (n segmentName, ok bool) {
	_, err := fmt.Sscanf(file, "%x-%x.seg", &n.number, &n.revision)
	return n, err == nil && n.String() == file
}

// add accounts for the next block of the file.
func (s *segment) add(b *block) {
	if s.blocks == 0 {
		s.startMs = b.untilMs
	}
	if b.rawBytes > 0 {
		s.hasRecords, s.startMs = true, min(s.startMs, b.oldestMs)
	}
	s.blocks, s.boundMs = s.blocks+1, 0
	s.untilMs = max(s.untilMs, b.untilMs)
	b.segment = s
}

// segmentFile appends blocks to a segment.
type segmentFile struct {
	*segment
	file    vfs.File
	end     int64  // of the last block
	durable int64  // the offset up to which blocks are synced
	index   []byte // a copy of each block's header
}

func createSegment(fsys vfs.FS, file string, name segmentName) (*segmentFile, error) {
	f, err := fsys.Create(file)
	if err != nil {
		return nil, err
	}
	s := &segmentFile{segment: &segment{name: name}, file: f, end: segmentHeaderBytes, durable: segmentHeaderBytes}
	if err := s.writeHeader(0); err != nil {
		f.Close()
		return nil, err
	}
	return s, nil
}

// writeHeader needs no sync of its own, and an update may even fail: an older header only makes Open verify more.
func (s *segmentFile) writeHeader(indexBytes int) error {
	h := le.AppendUint32([]byte(segmentMagic), formatVersion)
	h = le.AppendUint32(le.AppendUint64(h, uint64(s.durable)), uint32(indexBytes))
	_, err := s.file.WriteAt(le.AppendUint32(h, checksum(h)), 0)
	return err
}

// write appends a block, and sets its segment and offset.
func (s *segmentFile) write(b *block, payload []byte) error {
	index := b.appendHeader(s.index)
	header := index[len(s.index):]
	_, err := s.file.WriteAt(header, s.end)
	if err == nil && len(payload) > 0 {
		_, err = s.file.WriteAt(payload, s.end+int64(len(header)))
	}
	if err != nil {
		return err
	}
	b.offset, b.records = s.end, nil
	s.add(b)
	s.index, s.end, s.sizeBytes = index, b.end(), b.end()
	return nil
}

func (s *segmentFile) sync() error {
	if s.durable == s.end {
		return nil
	}
	if err := s.file.Sync(); err != nil {
		return err
	}
	s.durable = s.end
	_ = s.writeHeader(0)
	return nil
}

// finish cuts off what follows the last block, appends the index, syncs and closes. The index is optional, so that a full
// disk does not fail it.
func (s *segmentFile) finish() error {
	defer s.file.Close()
	s.hasJunk = s.file.Truncate(s.end) != nil || s.hasJunk
	if _, err := s.file.WriteAt(s.index, s.end); err != nil {
		s.index = nil
	}
	s.sizeBytes = s.end + int64(len(s.index))
	if err := s.file.Sync(); err != nil {
		return err
	}
	s.durable = s.end
	_ = s.writeHeader(len(s.index))
	return nil
}

// blockReader reads the records of stored blocks. It keeps one file open, and its buffers between blocks.
type blockReader struct {
	fs  vfs.FS
	dir string

	segment      *segment
	file         vfs.File
	payload, raw []byte
}

// records returns those of b, valid until the next call. If they are lost, the error matches errDamaged.
func (r *blockReader) records(b *block) ([]byte, error) {
	if b.records != nil || b.rawBytes == 0 {
		return b.records, nil
	}
	if r.segment != b.segment {
		r.close()
		f, err := r.fs.Open(path.Join(r.dir, b.segment.name.String()))
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%w: %w", errDamaged, err)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errUnread, err)
		}
		r.segment, r.file = b.segment, f
	}
	if err := r.readPayload(r.file, b); err != nil {
		return nil, err
	}
	if b.payloadBytes == b.rawBytes {
		return r.payload, nil
	}
	if n, err := s2.DecodedLen(r.payload); err != nil || n != b.rawBytes {
		return nil, fmt.Errorf("compressed length: %w", errDamaged)
	}
	raw, err := s2.Decode(r.raw[:cap(r.raw)], r.payload)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	r.raw = raw
	return raw, nil
}

func (r *blockReader) readPayload(f io.ReaderAt, b *block) error {
	r.payload = slices.Grow(r.payload[:0], b.payloadBytes)[:b.payloadBytes]
	if err := readFull(f, r.payload, b.end()-int64(b.payloadBytes)); err != nil {
		return err
	}
	if checksum(r.payload) != b.payloadSum {
		return fmt.Errorf("block checksum: %w", errDamaged)
	}
	return nil
}

func (r *blockReader) close() {
	if r.file != nil {
		r.file.Close()
	}
	r.segment, r.file = nil, nil
}

// readFull fills b. Its error matches errDamaged if the file is too short, and otherwise errUnread.
func readFull(f io.ReaderAt, b []byte, offset int64) error {
	switch n, err := f.ReadAt(b, offset); {
	case n == len(b):
		return nil
	case errors.Is(err, io.EOF):
		return fmt.Errorf("%w: %w", errDamaged, err)
	default:
		return fmt.Errorf("%w: %w", errUnread, err)
	}
}
