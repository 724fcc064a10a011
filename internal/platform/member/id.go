// Package member names the members of an ensemble.
package member

import "fmt"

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
