package journal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gopherwood/internal/platform/vfs"
)

// The header of a segment file.
const (
	segmentMagic       = "GWHISTRY"
	formatVersion      = 2 // a segment without values and evictions is marked as version 1, which it equals
	segmentHeaderBytes = 28
)

// valuesSuffix is added to the name of a segment that is kept only because others refer to its values.
const valuesSuffix = ".values.seg"

// segment is one file of blocks. Readers use only its name; the rest belongs to the writer.
type segment struct {
	name segmentName

	sizeBytes        int64
	blocks           int  // that the file has
	hasRecords       bool // in any of them
	hasEvictions     bool // in any of them
	hasJunk          bool // bytes that belong to no block
	startMs, untilMs int64
	boundMs          int64 // replaces untilMs while that is in the future; 0 otherwise

	refersTo map[segmentName]bool // the files with the values of its blocks; nil if they have none
	written  places               // nil once no more blocks may refer to it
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
	s.blocks, s.boundMs, s.hasEvictions = s.blocks+1, 0, s.hasEvictions || b.evicted != nil
	s.untilMs = max(s.untilMs, b.untilMs)
	b.segment = s
	if s.refersTo == nil && len(b.values) > 0 {
		s.refersTo = map[segmentName]bool{}
	}
	for i := range b.values {
		s.refersTo[b.values[i].file] = true
	}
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
	s := &segmentFile{file: f, end: segmentHeaderBytes, durable: segmentHeaderBytes}
	s.segment = &segment{name: name, written: places{}}
	if err := s.writeHeader(0); err != nil {
		f.Close()
		return nil, err
	}
	return s, nil
}

// writeHeader needs no sync of its own, and an update may even fail: an older header only makes Open verify more.
func (s *segmentFile) writeHeader(indexBytes int) error {
	version := uint32(formatVersion)
	if s.refersTo == nil && !s.hasEvictions {
		version = 1
	}
	h := le.AppendUint32([]byte(segmentMagic), version)
	h = le.AppendUint32(le.AppendUint64(h, uint64(s.durable)), uint32(indexBytes))
	_, err := s.file.WriteAt(le.AppendUint32(h, checksum(h)), 0)
	return err
}

// write appends a block, and sets its segment and offset. It may refer to the values of the sources.
func (s *segmentFile) write(b *block, payload []byte, sources []*segment) error {
	values, added := s.placeValues(b, sources)
	index, offset := b.appendHeader(s.index), s.end
	for _, part := range slices.Concat([][]byte{index[len(s.index):]}, values, [][]byte{payload}) {
		if len(part) == 0 {
			continue
		}
		if _, err := s.file.WriteAt(part, offset); err != nil {
			return err
		}
		offset += int64(len(part))
	}
	b.offset, b.records = s.end, nil
	s.add(b)
	maps.Copy(s.written, added)
	for _, source := range sources {
		if s.refersTo[source.name] { // s keeps that file, and so must end and expire as if it had its records
			s.startMs = min(s.startMs, source.startMs)
		}
	}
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
