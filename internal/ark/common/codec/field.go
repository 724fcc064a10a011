package codec

import (
	"errors"
	"math"
)

// CBOR's major types.
const (
	majorUint  = 0
	majorBytes = 2
	majorText  = 3
	majorArray = 4
	majorMap   = 5
	majorTag   = 6
)

var errMalformed = errors.New("codec: the record is malformed")

// DecodeField is Decode for the one field that a path of keys leads to. It leaves v unchanged if the record lacks that
// field. It only skips the fields before that, which is several times faster than decoding the record.
func DecodeField(record []byte, v any, path ...uint64) error {
	c := cursor{rest: record}
	for _, key := range path {
		if !c.enter(key) {
			return c.err
		}
	}
	_, err := Next(c.rest, v)
	return err
}

// cursor reads the items of an encoding. After an error it yields zeros.
type cursor struct {
	rest []byte
	err  error
}

// enter moves from the start of a record to the value of a field, and reports whether there is one.
func (c *cursor) enter(key uint64) bool {
	major, fields := c.head()
	if major != majorMap {
		c.err = errMalformed
	}
	for ; fields > 0 && c.err == nil; fields-- {
		if major, k := c.head(); major != majorUint {
			c.err = errMalformed
		} else if k == key {
			return c.err == nil
		}
		c.skip()
	}
	return false
}

// skip moves past an item.
func (c *cursor) skip() {
	for items := uint64(1); items > 0 && c.err == nil; items-- {
		major, n := c.head()
		switch n = min(n, math.MaxUint32); major { // a greater length fails like that one
		case majorBytes, majorText:
			c.take(n)
		case majorArray:
			items += n
		case majorMap:
			items += 2 * n
		case majorTag:
			items++
		}
	}
}

// head reads an item's type, and its value or length. Append never omits a length.
func (c *cursor) head() (major byte, n uint64) {
	const firstLong, lastLong = 24, 27 // the value follows in 1, 2, 4 or 8 bytes
	first := c.take(1)
	if first == nil {
		return 0, 0
	}
	major, short := first[0]>>5, first[0]&0x1f
	switch {
	case short < firstLong:
		return major, uint64(short)
	case short > lastLong:
		c.err = errMalformed
		return 0, 0
	}
	for _, b := range c.take(1 << (short - firstLong)) {
		n = n<<8 | uint64(b)
	}
	return major, n
}

func (c *cursor) take(n uint64) (b []byte) {
	if c.err != nil || n > uint64(len(c.rest)) {
		c.err = errMalformed
		return nil
	}
	b, c.rest = c.rest[:n], c.rest[n:]
	return b
}
