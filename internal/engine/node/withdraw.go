package node

import (
	"encoding/binary"
	"slices"
)

// Withdrawable is a Waiter whose owner may take its command back, on any goroutine, until the command is first handed to a
// leader. Its chunk must have MayShrink set. A withdrawn command's waiter is not told.
type Withdrawable interface {
	// Claim ends the time for that, and is false if the command was withdrawn.
	Claim() bool
	// Unclaim says that the command was not handed over after all.
	Unclaim()
	// Withdrawn reports whether the command was taken back.
	Withdrawn() bool
}

// mayShrink reports whether commands can still be taken out of c.
func (o *origin) mayShrink(c *Chunk) bool { return c.MayShrink && c.first > o.released }

func (c *Chunk) claim() bool {
	for _, w := range c.Waiters {
		if w, ok := w.(Withdrawable); ok && !w.Claim() {
			return false
		}
	}
	return true
}

func (c *Chunk) unclaim() {
	for _, w := range c.Waiters {
		if w, ok := w.(Withdrawable); ok {
			w.Unclaim()
		}
	}
}

func isWithdrawn(w Waiter) bool {
	x, ok := w.(Withdrawable)
	return ok && x.Withdrawn()
}

// shrink takes the withdrawn commands out of c, and appends their numbers to gone.
func (c *Chunk) shrink(gone []uint64) []uint64 {
	data, waiters, rest := c.Data[:0], c.Waiters[:0], c.Data
	for i, w := range c.Waiters {
		size, k := binary.Uvarint(rest)
		command := rest[:k+int(size)]
		if rest = rest[len(command):]; isWithdrawn(w) {
			gone = append(gone, c.first+uint64(i))
			c.Dropped += len(command)
		} else {
			data, waiters = append(data, command...), append(waiters, w)
		}
	}
	clear(c.Waiters[len(waiters):])
	c.Data, c.Waiters = data, waiters
	return gone
}

// dropWithdrawn takes the withdrawn commands out of the stream. No leader has seen their numbers or later ones, so the
// later commands and barriers move up.
func (n *Node) dropWithdrawn() {
	o := &n.origin
	if o.released == o.next-1 {
		return
	}
	var gone []uint64
	o.chunks = slices.DeleteFunc(o.chunks, func(c *Chunk) bool {
		first := c.first - uint64(len(gone))
		if o.mayShrink(c) && slices.ContainsFunc(c.Waiters, isWithdrawn) {
			gone = c.shrink(gone)
		}
		if c.first = first; c.count() > 0 {
			return false
		}
		n.host.Acked(c)
		return true
	})
	if len(gone) == 0 {
		return
	}
	o.next -= uint64(len(gone))
	o.withdrawn += uint64(len(gone))
	for _, p := range o.passing {
		before, _ := slices.BinarySearch(gone, p.after+1)
		p.after -= uint64(before)
	}
	if len(o.passing) > 0 && !n.restoring { // Restored passes them
		n.beginBatch()
		n.passBarriers()
		n.endBatch()
	}
}
