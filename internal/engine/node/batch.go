package node

import (
	"encoding/binary"
	"errors"
	"fmt"

	"gopherwood/internal/platform/fields"
	"gopherwood/internal/platform/member"
)

// An entry's data is one batch:
//
//	byte    1              the format
//	int64   time stamp     milliseconds since the Unix epoch, little endian
//	segments until the end:
//	  uint64  origin       little endian
//	  uvarint first        number of the first command
//	  uvarint count        of commands, ≥ 1
//	  uvarint size         bytes of commands
//	  count × (uvarint length, bytes)
//
// docs/format/batch.md draws it. An entry without data is raft's own of a new term.
const batchFormat = 1

var errBatch = errors.New("node: malformed batch")

// segment is a run of commands of one origin: numbers first … first+count-1.
type segment struct {
	origin member.ID
	first  uint64
	count  uint64
	data   []byte // count × (uvarint length, bytes)
}

func (s *segment) last() uint64 { return s.first + s.count - 1 }

// skipTo drops the commands below number first. It must lie within the segment.
func (s *segment) skipTo(first uint64) error {
	for s.first < first {
		n, k := binary.Uvarint(s.data)
		if k <= 0 || n > uint64(len(s.data)-k) {
			return errBatch
		}
		s.data = s.data[k+int(n):]
		s.first++
		s.count--
	}
	return nil
}

func appendBatchHeader(b []byte, timeMs int64) []byte {
	b = append(b, batchFormat)
	return binary.LittleEndian.AppendUint64(b, uint64(timeMs))
}

func appendSegment(b []byte, s *segment) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(s.origin))
	b = binary.AppendUvarint(b, s.first)
	b = binary.AppendUvarint(b, s.count)
	b = binary.AppendUvarint(b, uint64(len(s.data)))
	return append(b, s.data...)
}

// batchReader walks a batch; segments alias its bytes.
type batchReader struct {
	timeMs int64
	rest   []byte
}

func readBatch(b []byte) (batchReader, error) {
	if len(b) > 0 && b[0] != batchFormat {
		return batchReader{}, &FormatError{Format: b[0]}
	}
	if len(b) < 9 {
		return batchReader{}, errBatch
	}
	return batchReader{timeMs: int64(binary.LittleEndian.Uint64(b[1:])), rest: b[9:]}, nil
}

// next fills s with the next segment; false at the end.
func (r *batchReader) next(s *segment) (bool, error) {
	if len(r.rest) == 0 {
		return false, nil
	}
	d := fields.Decoder{Rest: r.rest}
	*s = segment{origin: member.ID(d.Uint64()), first: d.Uvarint(), count: d.Uvarint(), data: d.Take(d.Uvarint())}
	if d.Failed() || s.count == 0 || s.count > uint64(len(s.data)) || s.first == 0 || s.first+s.count < s.first {
		return false, errBatch
	}
	r.rest = d.Rest
	return true, nil
}

// FormatError says that a later version has written an entry.
type FormatError struct{ Format byte }

// Error implements error.
func (e *FormatError) Error() string {
	return fmt.Sprintf("batch format %d is unknown to this version; upgrade this server", e.Format)
}
