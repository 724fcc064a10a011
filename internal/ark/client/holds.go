package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// holds keeps the session alive, and sends pins, unpins and closes to the metadata servers in batches. Most files are
// closed again before they would be pinned, and cost nothing.
type holds struct {
	c       *Client
	wake    chan struct{}        // a close is queued
	opened  chan struct{}        // a file may need a pin, or no longer
	busy    chan struct{}        // requests has reached busyRequests
	sending concurrent.Semaphore // held while a batch is in flight

	requests atomic.Int64 // to the metadata servers, since the last report

	mu      sync.Mutex // guards the fields below
	readers map[namespace.Inode]int
	session *session                 // the session that pinned belongs to
	pinned  map[namespace.Inode]bool // true unless it has no readers left
	wanted  map[namespace.Inode]int  // have readers and no pin; the number of looks that have seen that
	used    map[namespace.Inode]bool // files of caches that were opened since the last batch
	closes  []closing
}

type closing struct {
	session *session
	id      namespace.Inode
	abandon bool // not all writes were reported
}

func (h *holds) init(c *Client) {
	h.c, h.wake, h.sending = c, make(chan struct{}, 1), make(chan struct{}, 1)
	h.used = make(map[namespace.Inode]bool)
	h.opened, h.busy = make(chan struct{}, 1), make(chan struct{}, 1)
	h.readers, h.pinned, h.wanted = make(map[namespace.Inode]int), make(map[namespace.Inode]bool), make(map[namespace.Inode]int)
}

// addReaders adjusts the reader count of a file. used reports that as a use of a cache.
func (h *holds) addReaders(id namespace.Inode, by int, used bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if used {
		h.used[id] = true
		concurrent.Notify(h.opened)
	}
	if h.readers[id] += by; h.readers[id] == 0 {
		delete(h.readers, id)
	}
	switch _, pinned := h.pinned[id]; {
	case pinned:
		h.pinned[id] = h.readers[id] > 0
	case h.readers[id] > 0:
		if _, known := h.wanted[id]; !known {
			h.wanted[id] = 0
			concurrent.Notify(h.opened)
		}
	default:
		delete(h.wanted, id)
	}
}

// unpinSoon has a file unpinned before the next periodic report, if it has a pin and no readers.
func (h *holds) unpinSoon(id namespace.Inode) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if read, pinned := h.pinned[id]; pinned && !read {
		concurrent.Notify(h.opened)
	}
}

// close queues the close of a file that a session has open for writing.
func (h *holds) close(s *session, id namespace.Inode, abandon bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closes = append(h.closes, closing{s, id, abandon})
	concurrent.Notify(h.wake)
}

// ripen reports whether a file has waited for a pin since the last call, is to be unpinned or has been used, and
// whether any waits.
func (h *holds) ripen() (due, waiting bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, looks := range h.wanted {
		due, h.wanted[id] = due || looks+1 >= pinLooks, looks+1
	}
	for _, read := range h.pinned {
		due = due || !read
	}
	return due || len(h.used) > 0, len(h.wanted) > 0
}

func (h *holds) run() {
	ctx, clock := h.c.ctx, time.NewTicker(reportEvery)
	defer clock.Stop()
	var look <-chan time.Time // nil while no file waits for a pin
	if h.c.identity.wantsSession() {
		h.flush(ctx, withPins, false)
	}
	for ticks := 1; ; {
		select {
		case <-clock.C:
			h.flush(ctx, withPins, ticks%int(aliveEvery/reportEvery) == 0 || h.c.identity.hasNews())
			h.requests.Store(0)
			ticks++
		case <-h.busy:
			h.findLeader(ctx)
		case <-h.opened:
			if look == nil {
				look = time.After(pinEvery)
			}
		case <-look:
			look = nil
			if due, waiting := h.ripen(); due {
				h.flush(ctx, withPins, false)
				concurrent.Notify(h.opened)
			} else if waiting {
				look = time.After(pinEvery)
			}
		case <-h.wake:
			if concurrent.Sleep(ctx, closeDelay) {
				h.flush(ctx, someCloses, false)
			}
		case <-ctx.Done():
			return
		}
	}
}

// noteRequest counts a request to the metadata servers.
func (h *holds) noteRequest() {
	if h.requests.Add(1) == busyRequests {
		concurrent.Notify(h.busy)
	}
}

// findLeader directs the requests of a busy client to the leader.
func (h *holds) findLeader(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, findTime)
	defer cancel()
	_, _ = h.c.Space(ctx, 0) // on failure, requests keep being forwarded
}

// drain sends the queued closes and uses. Files that are still open when a session ends need length recovery.
func (h *holds) drain(ctx context.Context) {
	h.mu.Lock()
	used := len(h.used) > 0
	h.mu.Unlock()
	if used {
		h.flush(ctx, withPins, false)
	}
	h.flush(ctx, allCloses, false)
}

// flushScope says what a flush sends.
type flushScope uint8

const (
	someCloses flushScope = iota // at least those that were queued before it
	allCloses
	withPins
)

// flush sends queued changes, and with alive at least a heartbeat.
func (h *holds) flush(ctx context.Context, what flushScope, alive bool) {
	if h.sending.Acquire(ctx) != nil {
		return
	}
	defer h.sending.Unlock()
	pins := what == withPins
	for ctx.Err() == nil {
		s, err := h.c.currentSession()
		if s == nil && err == nil && pins && h.c.isUsable() && (h.reading() || h.c.identity.wantsSession()) {
			s, _ = h.c.ensureSession(ctx) // on failure, the next flush retries
		}
		if s == nil {
			return
		}
		cmd := h.next(s, pins)
		if cmd == nil && !alive {
			return
		}
		if cmd == nil {
			cmd = &wire.Command{Op: wire.OpKeepAlive}
		}
		if alive {
			h.c.identity.describe(cmd, h.c.Level())
		}
		_, _ = h.c.send(ctx, s, cmd) // it fails only when the session or the client ends
		if b := cmd.OpenFiles; b != nil && what == someCloses && len(b.Close)+len(b.Abandon) < wire.MaxOpenFileChanges {
			return // closes that have been queued meanwhile wait for others
		}
		if b := cmd.OpenFiles; b != nil && len(b.Used) > 0 && b.Longest() < wire.MaxOpenFileChanges {
			return // likewise the uses, of which there are always more
		}
		alive = false
	}
}

func (h *holds) reading() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.readers)+len(h.used) > 0
}

// next returns the next batch of a session; nil if there is none.
func (h *holds) next(s *session, pins bool) *wire.Command {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.session != s {
		h.session = s
		clear(h.pinned)
		for id := range h.readers {
			h.wanted[id] = pinLooks
		}
	}
	b := &wire.OpenFileChanges{}
	for len(h.closes) > 0 && len(b.Close)+len(b.Abandon) < wire.MaxOpenFileChanges {
		one := h.closes[0]
		switch h.closes = h.closes[1:]; {
		case one.session != s:
		case one.abandon:
			b.Abandon = append(b.Abandon, one.id)
		default:
			b.Close = append(b.Close, one.id)
		}
	}
	if pins {
		h.addPinsLocked(b)
	}
	if b.Longest() == 0 {
		return nil
	}
	return &wire.Command{Op: wire.OpUpdateOpenFiles, OpenFiles: b}
}

// addPinsLocked adds the pins, the unpins and the uses to a batch.
func (h *holds) addPinsLocked(b *wire.OpenFileChanges) {
	for id := range h.used {
		if len(b.Used) < wire.MaxOpenFileChanges {
			b.Used = append(b.Used, id)
			delete(h.used, id)
		}
	}
	for id, read := range h.pinned {
		if !read && len(b.Unpin) < wire.MaxOpenFileChanges {
			b.Unpin = append(b.Unpin, id)
			delete(h.pinned, id)
		}
	}
	for id, looks := range h.wanted {
		if looks >= pinLooks && len(b.Pin) < wire.MaxOpenFileChanges {
			b.Pin, h.pinned[id] = append(b.Pin, id), true
			delete(h.wanted, id)
		}
	}
}
