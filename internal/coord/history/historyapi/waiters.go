package historyapi

import (
	"context"
	"strings"
	"sync"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/platform/concurrent"
)

// waiters wakes the readers that wait for a change. One goroutine, which runs while there are any, passes over new records
// for all of them and looks up only the paths. So a write costs the same for one waiter as for a thousand.
type waiters struct {
	journal *journal.Journal
	isLive  func() bool
	closing context.Context

	mu       sync.Mutex // guards the rest
	byPath   map[string]map[*waiter]bool
	count    int
	position int64     // the zxid through which the last pass went
	movedAt  time.Time // when position was set
	running  bool
	done     sync.WaitGroup
}

// waiter is one of them.
type waiter struct {
	filter       change.Filter
	after, until int64
	woken        chan struct{}

	quiet int64 // nothing is selected from where add returned through this zxid
}

// add registers a reader, who is woken by a selected change above both after and from, when a pass reaches until (0: never),
// and by anything else that it should look into. It has to read through from by itself.
func (ws *waiters) add(f change.Filter, after, until int64) (w *waiter, from int64) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if !ws.running && ws.closing.Err() == nil {
		if time.Since(ws.movedAt) > maxRoundAge {
			ws.position, ws.movedAt = ws.journal.Position().Zxid, time.Now()
		}
		ws.running = true
		ws.done.Go(ws.run)
	}
	w = &waiter{filter: f, after: after, until: until, woken: make(chan struct{})}
	if ws.byPath[f.Path] == nil {
		ws.byPath[f.Path] = map[*waiter]bool{}
	}
	ws.byPath[f.Path][w] = true
	ws.count++
	return w, ws.position
}

// remove ends a wait, and returns the zxid through which nothing was selected. It may be called again.
func (ws *waiters) remove(w *waiter) (quiet int64) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.byPath[w.filter.Path][w] {
		ws.wake(w)
	}
	return w.quiet
}

// wake needs mu.
func (ws *waiters) wake(w *waiter) {
	same := ws.byPath[w.filter.Path]
	if delete(same, w); len(same) == 0 {
		delete(ws.byPath, w.filter.Path)
	}
	ws.count--
	w.quiet = ws.position
	close(w.woken)
}

// close waits for the goroutine, after closing has ended.
func (ws *waiters) close() {
	ws.mu.Lock() // an add that saw closing open has started its goroutine by now
	ws.running = true
	ws.mu.Unlock()
	ws.done.Wait()
}

func (ws *waiters) run() {
	for {
		after, count := ws.next()
		if count == 0 {
			return
		}
		ctx, cancel := context.WithTimeout(ws.closing, liveCheck)
		ws.journal.Wait(ctx, after)
		cancel()
		if ws.pass() {
			concurrent.Sleep(ws.closing, roundPause+time.Duration(count)*roundPausePerWaiter)
		}
	}
}

// next returns the position and the number of waiters. If that is 0, the goroutine must end.
func (ws *waiters) next() (position int64, count int) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.count == 0 || ws.closing.Err() != nil {
		ws.running = false
		return 0, 0
	}
	return ws.position, ws.count
}

// pass looks at the new records, and reports whether to pause before the next pass. It holds mu, so that whoever is added
// sees either all of a pass or none of it.
func (ws *waiters) pass() (pause bool) {
	live := ws.isLive()
	ws.mu.Lock()
	defer ws.mu.Unlock()
	from, end := ws.position, ws.journal.Position().Zxid
	through, err := from, error(nil)
	if end > from {
		through, err = ws.journal.Scan(ws.closing, from, change.Everything, ws.match)
	}
	lost := err != nil || end < from // a gap or a reset, which each reader finds for itself
	if !lost {
		ws.position = through
	}
	for _, same := range ws.byPath {
		for w := range same {
			if lost || !live || w.until != 0 && w.until <= through {
				ws.wake(w)
			}
		}
	}
	if ws.movedAt = time.Now(); lost {
		ws.position = end
	}
	return lost || end > from && through >= end
}

// match wakes those who select a change of the record. It needs mu.
func (ws *waiters) match(r changelog.Record) {
	if ws.count == 0 {
		return
	}
	zxid, isReset := r.Zxid(), r.Cause() == change.CauseReset
	err := r.Paths(func(op change.Op, path string) bool {
		for top := path; ; top = top[:max(strings.LastIndexByte(top, '/'), 1)] {
			for w := range ws.byPath[top] {
				if zxid > w.after && w.filter.Matches(op, path) {
					ws.wake(w)
				}
			}
			if len(top) == 1 {
				return true
			}
		}
	})
	if err != nil || isReset {
		for _, same := range ws.byPath {
			for w := range same {
				ws.wake(w)
			}
		}
	}
}
