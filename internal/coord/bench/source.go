package bench

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// source makes a connection's requests. next appends one to c.out and says which kind of request it is; false means
// that there are no more.
type source interface {
	next(c *conn) (slot int, ok bool)
}

// nameDigits is the width of the number at the end of every path, so that a prepared frame can be patched in place.
const nameDigits = 9

// numbered is a prepared frame with a number in it.
type numbered struct {
	frame []byte
	at    int // of the number
}

// firstOf is path followed by the number 0.
func firstOf(path string) string { return path + strings.Repeat("0", nameDigits) }

// newNumbered prepares a request on path followed by a number. The path in body is firstOf(path).
func newNumbered(op zk.OpCode, path string, body wire.Record) numbered {
	at := wire.FrameHeaderSize + 8 + 4 + len(path) // length; xid, type; length of the string
	return numbered{frame: wire.AppendRequest(nil, 0, op, body), at: at}
}

// put appends the frame with number n, and returns it.
func (t *numbered) put(c *conn, n int) []byte {
	f := c.frame(t.frame)
	for i := t.at + nameDigits - 1; i >= t.at; i-- {
		f[i] = byte('0' + n%10)
		n /= 10
	}
	return f
}

func setOf(path string, data []byte) numbered {
	return newNumbered(zk.OpSetData, path, &wire.Op{Type: zk.OpSetData, Path: firstOf(path), Data: data, Version: -1})
}

func getOf(path string) numbered {
	return newNumbered(zk.OpGetData, path, &wire.ReadRequest{Path: firstOf(path)})
}

func createOf(path string, data []byte) numbered {
	return newNumbered(zk.OpCreate, path, &wire.Op{Type: zk.OpCreate, Path: firstOf(path), Data: data, ACL: zk.OpenACL()})
}

func deleteOf(path string) numbered {
	return newNumbered(zk.OpDelete, path, &wire.Op{Type: zk.OpDelete, Path: firstOf(path), Version: -1})
}

// The kinds of request that a run tells apart.
const (
	slotMain  = iota // the operation itself; gets in OpMixed, events in OpWatch
	slotWrite        // sets in OpMixed and OpWatch
	slots
)

// random makes gets and sets of random keys without end.
type random struct {
	get, set numbered
	keys     int
	writes   uint64 // of 1<<32
	setSlot  int
	rng      *rand.PCG
}

func (s *random) next(c *conn) (int, bool) {
	r := s.rng.Uint64()
	n := int((r >> 32) * uint64(s.keys) >> 32)
	if r&(1<<32-1) < s.writes {
		// Each set changes the value, as real ones do: history stores an unchanged value only once.
		f := s.set.put(c, n)
		var fresh [8]byte
		binary.LittleEndian.PutUint64(fresh[:], r)
		copy(f[s.set.at+nameDigits+4:len(f)-4], fresh[:]) // between the data's length and the version
		return s.setSlot, true
	}
	s.get.put(c, n)
	return slotMain, true
}

// counted makes requests with the numbers from, from+step, … below to. With to < 0 there is no end.
type counted struct {
	numbered
	n, step, to int
}

func (s *counted) next(c *conn) (int, bool) {
	if s.to >= 0 && s.n >= s.to {
		return 0, false
	}
	s.put(c, s.n)
	s.n += s.step
	return slotMain, true
}
