package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/klauspost/compress/s2"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
)

// block holds every record with a zxid in (after, through]. It ends with a whole log entry. It is immutable once stored.
type block struct {
	after, through  int64
	index           uint64 // of the last log entry
	timeMs          int64  // of the last log entry
	fromMs, untilMs int64  // zxids up to after were stamped by fromMs, and those up to through by untilMs
	oldestMs        int64  // of the records, if there are any
	resets          []reset
	rawBytes        int      // of the records
	evicted         []string // subtrees whose records were removed

	records []byte  // only while they are in no file
	values  []value // in the order of the records

	// valueBytes is the size of the values: of all while the block is in memory, and then of those behind its header.
	valueBytes int

	segment      *segment // nil until it is stored
	offset       int64    // of the header in the segment
	payloadBytes int      // less than rawBytes if the records are compressed
	payloadSum   uint32
	filter       pathFilter
	inherited    bool // it was recorded before Open
}

// reset is a record with change.CauseReset.
type reset struct{ zxid, timeMs int64 }

// errDamaged marks bytes that are not what was written.
var errDamaged = errors.New("damaged")

// errUnread marks a failed attempt to read, which says nothing about the stored bytes.
var errUnread = errors.New("cannot read the history")

// fixedHeaderBytes is the size of a block's header without its resets, evicted subtrees, filter and values.
const fixedHeaderBytes = 80

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// successor returns an empty block that continues b.
func (b *block) successor() block {
	return block{
		after: b.through, through: b.through, index: b.index, timeMs: b.timeMs, fromMs: b.untilMs, untilMs: b.untilMs,
		inherited: b.inherited,
	}
}

// note accounts for records that are added to b. It reports false if they are malformed.
func (b *block) note(records []byte) bool {
	for len(records) > 0 {
		r, rest, err := changelog.Next(records)
		if err != nil {
			return false
		}
		timeMs := r.TimeMs()
		if b.rawBytes == 0 || timeMs < b.oldestMs {
			b.oldestMs = timeMs
		}
		if r.Cause() == change.CauseReset {
			b.resets = append(b.resets, reset{r.Zxid(), timeMs})
		}
		b.untilMs = max(b.untilMs, timeMs)
		b.rawBytes += len(r)
		records = rest
	}
	return true
}

// advance notes the log time of zxids that are added to b. The first one overrides a time from the server's clock, which
// may be ahead: b would otherwise claim to cover zxids that a gap after it has lost.
func (b *block) advance(timeMs int64) {
	if b.through == b.after {
		b.fromMs, b.untilMs = min(b.fromMs, timeMs), timeMs
	}
	b.untilMs = max(b.untilMs, timeMs)
}

// hasBefore reports whether b has a record stamped before a time.
func (b *block) hasBefore(timeMs int64) bool { return b.rawBytes > 0 && b.oldestMs < timeMs }

func (b *block) headerBytes() int {
	return int(headerBytes(int64(len(b.resets)), int64(len(b.filter)), int64(len(b.values)))) + len(b.evictedText())
}

// evictedText is b.evicted as the header has it.
func (b *block) evictedText() string { return strings.Join(b.evicted, "\x00") }

func headerBytes(resets, words, values int64) int64 {
	return fixedHeaderBytes + 16*resets + 8*words + 4*min(values, 1) + placeBytes*values
}

// end is the offset of the next block in the segment.
func (b *block) end() int64 { return b.offset + int64(b.headerBytes()+b.valueBytes+b.payloadBytes) }

func (b *block) appendHeader(to []byte) []byte {
	start, evicted := len(to), b.evictedText()
	to = le.AppendUint32(to, 0)
	for _, v := range [...]int{len(b.resets) | len(evicted)<<16, len(b.filter) | len(b.values)<<16, b.rawBytes, b.payloadBytes} {
		to = le.AppendUint32(to, uint32(v))
	}
	to = le.AppendUint32(to, b.payloadSum)
	for _, v := range [...]int64{b.after, b.through, int64(b.index), b.timeMs, b.fromMs, b.untilMs, b.oldestMs} {
		to = le.AppendUint64(to, uint64(v))
	}
	for _, r := range b.resets {
		to = le.AppendUint64(le.AppendUint64(to, uint64(r.zxid)), uint64(r.timeMs))
	}
	for _, word := range b.filter {
		to = le.AppendUint64(to, word)
	}
	to = append(to, evicted...)
	if len(b.values) > 0 {
		to = le.AppendUint32(to, uint32(b.valueBytes))
	}
	for i := range b.values {
		to = b.values[i].append(to)
	}
	le.PutUint32(to[start:], checksum(to[start+4:]))
	return to
}

// headerLength returns the size of the header that begins with the given fixedHeaderBytes.
func headerLength(fixed []byte) int64 {
	count := func(at int) int64 { return int64(le.Uint16(fixed[at:])) }
	return headerBytes(count(4), count(8), count(10)) + count(6)
}

// parseHeader decodes the header at the start of h.
func parseHeader(h []byte) (*block, error) {
	if len(h) < fixedHeaderBytes || headerLength(h) > int64(len(h)) || le.Uint32(h) != checksum(h[4:headerLength(h)]) {
		return nil, fmt.Errorf("block header: %w", errDamaged)
	}
	resets, evicted, words, values := le.Uint16(h[4:]), le.Uint16(h[6:]), le.Uint16(h[8:]), int(le.Uint16(h[10:]))
	raw, payload := le.Uint32(h[12:]), le.Uint32(h[16:])
	b := &block{rawBytes: int(raw), payloadBytes: int(payload), payloadSum: le.Uint32(h[20:]), inherited: true}
	h = h[24:]
	next := func() int64 {
		v := le.Uint64(h)
		h = h[8:]
		return int64(v)
	}
	b.after, b.through, b.index = next(), next(), uint64(next())
	b.timeMs, b.fromMs, b.untilMs, b.oldestMs = next(), next(), next(), next()
	if raw > maxBlockBytes || payload > raw || words&(words-1) != 0 || b.through < b.after {
		return nil, fmt.Errorf("block header: %w", errDamaged)
	}
	for range resets {
		b.resets = append(b.resets, reset{next(), next()})
	}
	b.filter = make(pathFilter, words)
	for i := range b.filter {
		b.filter[i] = uint64(next())
	}
	if evicted > 0 {
		b.evicted, h = strings.Split(string(h[:evicted]), "\x00"), h[evicted:]
	}
	for i := range values {
		v := parseValue(h[4+i*placeBytes:])
		if v.rawBytes > maxBlockBytes || v.storedBytes > v.rawBytes || v.rawBytes == 0 {
			return nil, fmt.Errorf("block header: %w", errDamaged)
		}
		b.values, b.valueBytes = append(b.values, v), int(le.Uint32(h))
	}
	return b, nil
}

// packer turns records into a block's payload. It keeps its buffers between blocks.
type packer struct {
	words      pathFilter
	compressed []byte
}

// pack sets the fields of b that describe its payload, and returns that. It is valid until the next call.
func (p *packer) pack(b *block, records []byte) []byte {
	payload := b.compress(p.compressed, records, 0)
	if len(payload) < len(records) && len(records) <= blockBytes {
		p.compressed = payload
	}
	b.payloadBytes, b.payloadSum = len(payload), checksum(payload) // first: its sequential reads fill the CPU's cache faster
	b.filter = p.filterOf(records)
	return payload
}

// compress returns data itself, unless that and the bytes before it have come slowly, and it becomes shorter.
func (b *block) compress(buf, data []byte, before int) []byte {
	if len(data) == 0 || int64(before+len(data))/compressBytesPerMs >= b.untilMs-b.fromMs {
		return data
	}
	//lint:ignore SA1019 The stored format has S2 blocks.
	if compressed := s2.Encode(buf[:cap(buf)], data); len(compressed) < len(data) {
		return compressed
	}
	return data
}

// decompress undoes compress.
func decompress(buf, stored []byte, rawBytes int) ([]byte, error) {
	if len(stored) == rawBytes {
		return stored, nil
	}
	if n, err := s2.DecodedLen(stored); err != nil || n != rawBytes {
		return nil, fmt.Errorf("compressed length: %w", errDamaged)
	}
	raw, err := s2.Decode(buf[:cap(buf)], stored)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	return raw, nil
}
