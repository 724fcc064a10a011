package admission

import (
	"sync/atomic"

	"gopherwood/internal/platform/task"
)

// bufferLine makes connections wait for memory under a limit, in the order in which they came.
type bufferLine struct {
	// constant
	time  *task.Runner
	room  *atomic.Int64 // Memory.Buffers
	total *atomic.Int64 // the bytes in use
	share int64         // total, apart from Lent, is bounded by this fraction of Memory.Buffers
	front Turnstile     // has the connection that is the first

	Lent atomic.Int64 // the part of total that has passed the line
}

func (l *bufferLine) init(time *task.Runner, room, total *atomic.Int64, share int64) {
	l.time, l.room, l.total, l.share, l.front.Limit = time, room, total, share, 1
}

// fits reports whether n more bytes do. One buffer always does.
func (l *bufferLine) fits(n int64) bool {
	room, used := l.room.Load(), l.total.Load()-l.Lent.Load()
	return room == 0 || used <= 0 || used+n <= room/l.share
}

// isOpen reports whether n more bytes need not wait.
func (l *bufferLine) isOpen(n int64) bool { return !l.HasWaiters() && l.fits(n) }

// HasWaiters reports whether a connection is waiting.
func (l *bufferLine) HasWaiters() bool {
	first, _ := l.front.Load()
	return first > 0
}

// Await waits until n more bytes of c fit. It returns false if the connection ends first.
func (l *bufferLine) Await(c Client, n int64) bool {
	if l.isOpen(n) {
		return true
	}
	stay := c.WhileUnread()
	if !l.front.Pass(stay) {
		return false
	}
	defer l.front.Leave()
	for !l.fits(n) {
		if !stay() || !l.time.Sleep(bufferRetry) {
			return false
		}
	}
	return true
}

// Borrow lets a request of n bytes pass the line if it is arriving quickly, and adds it to Lent. A buffer is held for
// as long as its request takes to arrive, so slow senders would otherwise delay all others. Up to taken bytes of
// it have left the kernel already.
func (l *bufferLine) Borrow(c Client, n, taken int64) bool {
	for untilNs := l.time.Nanos() + int64(promptSending); !l.isOpen(n) && l.time.Nanos() < untilNs; {
		if c.QueuedBytes() >= min(n-taken, promptBytes) {
			if l.Lent.Add(n) <= l.room.Load()/l.share/2 {
				return true
			}
			l.Lent.Add(-n)
		}
		if !l.time.Sleep(bufferRetry) {
			break
		}
	}
	return false
}
