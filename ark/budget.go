package ark

import (
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/client"
)

// loan is the memory that a stream has taken from its client's streamBytes.
type loan struct {
	all *atomic.Int64
	own atomic.Int64
}

// take reports whether n more bytes were available.
func (l *loan) take(n int64) bool {
	if l.all.Add(n) > streamBytes {
		l.all.Add(-n)
		return false
	}
	l.own.Add(n)
	return true
}

// keep returns all but n bytes.
func (l *loan) keep(n int64) {
	if excess := l.own.Load() - max(n, 0); excess > 0 {
		l.own.Add(-excess)
		l.all.Add(-excess)
	}
}

// flight bounds the chunks that a writer has in flight.
type flight struct {
	chunkBytes int64

	mu     sync.Mutex
	ended  sync.Cond
	chunks int64
	window client.StreamWindow
	loan   loan // for the chunks beyond writeBehind
}

func newFlight(f *File) *flight {
	l := &flight{chunkBytes: f.core.ChunkBytes(), loan: loan{all: f.c.streams}}
	l.ended.L = &l.mu
	return l
}

// begin waits until another chunk may be sent.
func (l *flight) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.chunks >= writeBehind {
		if l.chunks < writeBehind*l.window.Size(streamBytes)/client.MinStreamWindow && l.loan.take(l.chunkBytes) {
			break
		}
		began := time.Now()
		l.ended.Wait()
		l.window.Waited(time.Since(began))
	}
	l.chunks++
}

func (l *flight) end(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.chunks--
	l.loan.keep((l.chunks - writeBehind) * l.chunkBytes)
	l.window.Advance(time.Now(), bytes, streamBytes)
	l.ended.Broadcast()
}
