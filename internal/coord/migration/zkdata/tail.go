package zkdata

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/adler32"
	"io"
)

// tail decides what it means that no whole record begins at l.end.Offset:
//
//	zeros to the file's end, or nothing                   the log's end: ZooKeeper preallocates
//	the beginning of a record, then zeros or nothing      a torn record
//	zeros to the end of the sector, then something        the same: the power failed after only its end was written
//	anything else                                         corruption
//
// Corruption can make complete records look like part of one, so an apparently torn record is searched for them.
func (l *logReader) tail(f io.ReaderAt) error {
	start := l.end.Offset
	used, size, err := extent(f, start)
	if err != nil {
		return fmt.Errorf("zkdata: reading %s at byte %d: %w", l.end.File, start, err)
	}
	l.end.Abrupt = size-used < minPadding
	if used == start {
		return nil
	}
	var head [recordHead]byte
	if _, err := f.ReadAt(head[:], start); err != nil && err != io.EOF {
		return fmt.Errorf("zkdata: reading %s at byte %d: %w", l.end.File, start, err)
	}
	n := int64(int32(binary.BigEndian.Uint32(head[8:])))
	reason := ""
	switch left := used - start - recordHead; {
	case left <= 0:
	case n < 0 || n > MaxRecordBytes || left > MaxRecordBytes:
		reason = fmt.Sprintf("a transaction of %d bytes, followed by more data", n)
	case left > n && n > 0:
		reason = "a transaction fails its checksum"
	default:
		b := make([]byte, used-start)
		if _, err := f.ReadAt(b, start); err != nil && err != io.EOF {
			return fmt.Errorf("zkdata: reading %s at byte %d: %w", l.end.File, start, err)
		}
		reason = l.whyNotTorn(b, int(n))
	}
	if reason == "" {
		l.end.Torn = used - start
		return nil
	}
	reason += ". If the server was running when the file was copied, copy it " +
		"again; otherwise use another server's directory"
	if n == 0 { // with any other, ZooKeeper refuses to start
		reason += ", or start ZooKeeper on this one and create a znode: it continues without the corrupt part"
	}
	return &CorruptError{File: l.end.File, Offset: start, Reason: reason}
}

// whyNotTorn returns why b, at the log's end, is not a torn record, or "" if it is. n is the length in its header.
func (l *logReader) whyNotTorn(b []byte, n int) string {
	whole := hasRecord(b, l.end.Zxid)
	if n > 0 {
		if whole || endsEarlier(b) {
			return "a transaction has no end marker, and complete transactions follow"
		}
		return ""
	}
	if rest := sector - int(l.end.Offset%sector); len(bytes.Trim(b[:min(rest, len(b))], "\x00")) > 0 {
		return "a transaction of 0 bytes, followed by more data"
	}
	if whole {
		return "zeros, followed by complete transactions"
	}
	return ""
}

// extent returns the offset of the file's trailing zeros, at least start, and the file's size.
func extent(f io.ReaderAt, start int64) (used, size int64, err error) {
	used, size = start, start
	buf := make([]byte, bufferBytes)
	for {
		n, err := f.ReadAt(buf, size)
		if b := bytes.TrimRight(buf[:n], "\x00"); len(b) > 0 {
			used = size + int64(len(b))
		}
		size += int64(n)
		if err == io.EOF {
			return used, size, nil
		}
		if err != nil {
			return 0, 0, err
		}
	}
}

// endsEarlier reports whether b begins with a record whose only fault is that its length is too large.
func endsEarlier(b []byte) bool {
	const mod = 65521 // Adler-32's
	sum := binary.BigEndian.Uint64(b)
	low, high := uint32(1), uint32(0)
	for _, c := range b[recordHead:] {
		if c == recordEnd && uint64(high<<16|low) == sum {
			return true
		}
		low = (low + uint32(c)) % mod
		high = (high + low) % mod
	}
	return false
}

// hasRecord reports whether b contains a complete record with a zxid above last.
func hasRecord(b []byte, last int64) bool {
	const zxidAt = recordHead + 8 + 4 // after the client's ID and cxid
	for i := 1; i+zxidAt+8 < len(b); i++ {
		r := b[i:]
		if binary.BigEndian.Uint32(r) != 0 { // an Adler-32 in a long
			continue
		}
		sum, n := binary.BigEndian.Uint32(r[4:]), int(int32(binary.BigEndian.Uint32(r[8:])))
		if n > 0 && recordHead+n < len(r) && r[recordHead+n] == recordEnd &&
			int64(binary.BigEndian.Uint64(r[zxidAt:])) > last && adler32.Checksum(r[recordHead:recordHead+n]) == sum {
			return true
		}
	}
	return false
}
