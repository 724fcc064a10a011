package ops

import (
	"context"
	"maps"
	"slices"
	"sync"

	"gopherwood/internal/sim/bubble"
)

// ledger is what the clients were told, which no server can forget. Any goroutine may use it.
type ledger struct {
	trace *bubble.Trace

	mu        sync.Mutex
	histories map[uint64]*history // by ensemble ID
	zxid      int64               // the highest that was acknowledged
	holder    context.Context     // live while a client believes that it holds the lock
	token     int64               // that client's fencing token
}

// history is the writes of one ensemble. A restore or a recovery begins another.
type history struct {
	positions map[string]position // of the creates that any server has applied
	required  []string            // paths that were acknowledged or inherited, in that order
	forbidden string              // if not empty, why this ensemble must not acknowledge anything
	forked    bool                // it has gone back in time without a witness, so nothing is promised any more
}

// position is a place in the Raft log.
type position struct{ index, term uint64 }

func newLedger(t *bubble.Trace) *ledger { return &ledger{trace: t, histories: map[uint64]*history{}} }

// update calls f with the ledger locked.
func (l *ledger) update(ensemble uint64, f func(*history)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.histories[ensemble] == nil {
		l.histories[ensemble] = &history{positions: map[string]position{}}
	}
	f(l.histories[ensemble])
}

// applied checks that all servers apply a create at the same position.
func (l *ledger) applied(ensemble uint64, path string, at position) {
	l.update(ensemble, func(h *history) {
		if was, ok := h.positions[path]; !ok {
			h.positions[path] = at
		} else if was != at && !h.forked {
			l.trace.Failf("%s was applied at %v and at %v", path, was, at)
		}
	})
}

// acknowledged records a create that was sent when floor was the highest zxid.
func (l *ledger) acknowledged(ensemble uint64, path string, zxid, floor int64) {
	l.update(ensemble, func(h *history) {
		switch l.zxid = max(l.zxid, zxid); {
		case h.forked:
		case h.forbidden != "":
			l.trace.Failf("split brain: %s was acknowledged by %s", path, h.forbidden)
		case zxid <= floor:
			l.trace.Failf("zxids went back: %s has %#x, after %#x was acknowledged", path, zxid, floor)
		default:
			h.required = append(h.required, path)
		}
	})
}

// locked records that a client holds the lock until held ends.
func (l *ledger) locked(held context.Context, ensemble uint64, token int64) {
	l.update(ensemble, func(h *history) {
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

// forbid makes it a failure if the ensemble acknowledges a write.
func (l *ledger) forbid(ensemble uint64, which string) {
	l.update(ensemble, func(h *history) { h.forbidden = which })
}

// required returns the paths that the ensemble must hold.
func (l *ledger) required(ensemble uint64) (paths []string) {
	l.update(ensemble, func(h *history) { paths = slices.Clone(h.required) })
	return paths
}

// requiredAt returns those of them whose position passes the test. Inherited paths have the zero position.
func (l *ledger) requiredAt(ensemble uint64, test func(position) bool) []string {
	var positions map[string]position
	paths := l.required(ensemble)
	l.update(ensemble, func(h *history) { positions = maps.Clone(h.positions) })
	return slices.DeleteFunc(paths, func(path string) bool { return !test(positions[path]) })
}

func (l *ledger) highestZxid() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.zxid
}
