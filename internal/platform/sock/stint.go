package sock

import (
	"sync/atomic"
	"time"
)

// stintShare is the part of one processor from which on a process counts as busy. Below it others get their turn by themselves.
const stintShare = 0.5

// Stint lets the other processes of a busy machine have the processor after a few pieces of work, which take some 5 µs each.
//
// The kernel takes a processor from a process that always has something to do only at its tick, up to 10 ms later, and a server whose clients answer at
// once always has. Whoever waits for the processor then, the clients and the next server among them, waits for all of that. It does not yield when it is not busy, since it would then give away a turn that it has
// just been given. docs/decisions/processors.md has the reasons.
//
// Its method may be called by many goroutines at a time.
type Stint struct {
	Pieces uint32 // between two looks at the clocks; more than 0

	done   atomic.Uint32
	began  atomic.Int64 // on clock's
	usedNs atomic.Int64 // processor time of this process until then
}

var clock = time.Now()

// Piece says that a piece of work, such as answering what a client has sent, is done.
func (s *Stint) Piece() {
	if s.done.Add(1)%s.Pieces != 0 {
		return
	}
	now, used := int64(time.Since(clock)), processorNs()
	if isBusy(now-s.began.Load(), used-s.usedNs.Load()) {
		yield()
		now, used = int64(time.Since(clock)), processorNs()
	}
	s.began.Store(now)
	s.usedNs.Store(used)
}

func isBusy(passedNs, usedNs int64) bool { return float64(usedNs) > stintShare*float64(passedNs) }
