// Package member names the members of an ensemble.
package member

import (
	"fmt"
	"strconv"

	"gopherwood/internal/platform/lists"
)

// ID names one incarnation of a server, as raft knows it: the server's number in the upper 16 bits, and below them 48
// that no other incarnation has. A server whose disk was lost comes back under another ID. An origin, which names one
// start of a server's process, is an ID too.
//
// Zero is nobody's: it stands for an ID that is not known, or not there yet.
type ID uint64

const lowBits = 48

// MakeID joins a server's number with the lower 48 bits of low.
func MakeID(server uint16, low uint64) ID { return ID(server)<<lowBits | ID(low&(1<<lowBits-1)) }

// Server is the server's number inside; people see Number.
func (id ID) Server() uint16 { return uint16(id >> lowBits) }

// Number is the server's number as people have it.
func (id ID) Number() uint64 { return Number(id.Server()) }

// String shows an ID to people, as the server's number and the incarnation in hexadecimal: "2-a2"; "none" for 0.
func (id ID) String() string {
	if id == 0 {
		return "none"
	}
	return fmt.Sprintf("%d-%x", id.Number(), uint64(id&(1<<lowBits-1)))
}

// Format keeps %x and %d what they are for a number; without it fmt would take %x for the hexadecimal of String.
func (id ID) Format(f fmt.State, verb rune) {
	if verb == 'v' || verb == 's' {
		fmt.Fprintf(f, fmt.FormatString(f, 's'), id.String())
		return
	}
	fmt.Fprintf(f, fmt.FormatString(f, verb), uint64(id))
}

// Stateful sets number their pods from 0, and so do people who write server.0. Inside, 0 is nobody's: there server 0 is
// 65535. Configurations, /zookeeper/config, logs, metrics and commands have the number that people know.

// MaxNumber is the highest number that a server can have in a configuration. The lowest is 0.
const MaxNumber = 65534

// zero is server 0 inside.
const zero = MaxNumber + 1

// Inside is the number by which raft, the members' messages and package replica know a server.
func Inside(number uint64) uint16 {
	if number == 0 {
		return zero
	}
	return uint16(number)
}

// Number is the number that people know a server by.
func Number(inside uint16) uint64 {
	if inside == zero {
		return 0
	}
	return uint64(inside)
}

// Numbers is Number for several.
func Numbers(inside []uint16) []uint64 {
	return lists.Map(inside, Number)
}

// ParseNumber reads a server's number as people write it.
func ParseNumber(text string) (number uint64, ok bool) {
	n, err := strconv.ParseUint(text, 10, 64)
	return n, err == nil && n <= MaxNumber
}
