package ops

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/sim/bubble"
)

// ledger is what the clients were told, which no server can forget. Any goroutine may use it.
type ledger struct {
	trace *bubble.Trace

	mu        sync.Mutex
	histories map[uint64]*ensembleHistory // by ensemble ID
	receipts  map[string]receipt          // of all acknowledged creates, by path
	zxid      int64                       // the highest that was acknowledged
	holder    context.Context             // live while a client believes that it holds the lock
	token     int64                       // that client's fencing token
}

// ensembleHistory is the writes of one ensemble. A restore or a recovery begins another.
type ensembleHistory struct {
	positions map[string]position // of the creates that any server has applied
	required  []string            // paths that were acknowledged or inherited, in that order
	forbidden string              // if not empty, why this ensemble must not acknowledge anything
	forked    bool                // it has gone back in time without a witness, so nothing is promised any more
}

// position is a place in the Raft log.
type position struct{ index, term uint64 }

// receipt is what a client knows of a create. All hosts share one clock, so the leader has stamped it between the two times.
type receipt struct {
	zxid           int64
	sent, received time.Time
}

func newLedger(t *bubble.Trace) *ledger {
	return &ledger{trace: t, histories: map[uint64]*ensembleHistory{}, receipts: map[string]receipt{}}
}

// update calls f with the ledger locked.
func (l *ledger) update(ensemble uint64, f func(*ensembleHistory)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.histories[ensemble] == nil {
		l.histories[ensemble] = &ensembleHistory{positions: map[string]position{}}
	}
	f(l.histories[ensemble])
}

// applied checks that all servers apply a create at the same position.
func (l *ledger) applied(ensemble uint64, path string, at position) {
	l.update(ensemble, func(h *ensembleHistory) {
		if was, ok := h.positions[path]; !ok {
			h.positions[path] = at
		} else if was != at && !h.forked {
			l.trace.Failf("%s was applied at %v and at %v", path, was, at)
		}
	})
}

// acknowledged records a create that was sent when floor was the highest zxid.
func (l *ledger) acknowledged(ensemble uint64, path string, r receipt, floor int64) {
	zxid := r.zxid
	l.update(ensemble, func(h *ensembleHistory) {
		switch l.zxid = max(l.zxid, zxid); {
		case h.forked:
		case h.forbidden != "":
			l.trace.Failf("split brain: %s was acknowledged by %s", path, h.forbidden)
		case zxid <= floor:
			l.trace.Failf("zxids went back: %s has %#x, after %#x was acknowledged", path, zxid, floor)
		default:
			h.required, l.receipts[path] = append(h.required, path), r
		}
	})
}

// locked records that a client holds the lock until held ends.
func (l *ledger) locked(held context.Context, ensemble uint64, token int64) {
	l.update(ensemble, func(h *ensembleHistory) {
		switch {
		case h.forked, held.Err() != nil:
		case l.holder != nil && l.holder.Err() == nil:
			l.trace.Failf("two clients hold the lock, with tokens %#x and %#x", l.token, token)
		case token <= l.token:
			l.trace.Failf("zxids went back: fencing token %#x follows %#x", token, l.token)
		default:
			l.holder, l.token = held, token
		}
	})
}

// forbid makes it a failure if the ensemble acknowledges a write. An empty reason allows it again.
func (l *ledger) forbid(ensemble uint64, which string) {
	l.update(ensemble, func(h *ensembleHistory) { h.forbidden = which })
}

// required returns the paths that the ensemble must hold.
func (l *ledger) required(ensemble uint64) (paths []string) {
	l.update(ensemble, func(h *ensembleHistory) { paths = slices.Clone(h.required) })
	return paths
}

// requiredAt returns those of them whose position passes the test. Inherited paths have the zero position.
func (l *ledger) requiredAt(ensemble uint64, test func(position) bool) []string {
	var positions map[string]position
	paths := l.required(ensemble)
	l.update(ensemble, func(h *ensembleHistory) { positions = maps.Clone(h.positions) })
	return slices.DeleteFunc(paths, func(path string) bool { return !test(positions[path]) })
}

// requiredIf returns those of them whose receipt passes the test.
func (l *ledger) requiredIf(ensemble uint64, test func(receipt) bool) (paths []string) {
	l.update(ensemble, func(h *ensembleHistory) {
		paths = slices.DeleteFunc(slices.Clone(h.required), func(path string) bool { return !test(l.receipts[path]) })
	})
	return paths
}

func (l *ledger) highestZxid() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.zxid
}
