package cutover

import (
	"sync"
	"time"

	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/sim/cutover/zkmodel"
)

// side is where a client connects.
type side int

const (
	oldSide side = iota
	newSide
)

func (s side) String() string { return [...]string{"old", "new"}[s] }

// ledger is what the clients were told. Any goroutine may use it.
type ledger struct {
	trace *bubble.Trace

	mu         sync.Mutex
	required   []string        // acknowledged paths, in order; only appended to
	void       map[string]bool // paths that a second ensemble has proposed in a documented window
	rivalWrite string          // the last of those that it has acknowledged
	last       [2]time.Time    // when the last acknowledged write of each side was sent
}

func newLedger(t *bubble.Trace) *ledger { return &ledger{trace: t, void: map[string]bool{}} }

// writes are all that were acknowledged so far.
func (l *ledger) writes() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.required
}

// discard releases a write from all promises.
func (l *ledger) discard(path string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.void[path] = true
}

// write is a create that a client has sent.
type write struct {
	path   string
	side   side
	sent   time.Time
	before []string // were acknowledged by then
}

// acknowledged records a write, and checks that the server that has answered it has the writes before it. If two sides
// take writes, or one has gone back in time, the next acknowledgement shows it.
func (l *ledger) acknowledged(w write, server zkmodel.Data) {
	missing := firstMissing(server, w.before[max(0, len(w.before)-recentWrites):])
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.void[w.path] && w.side == newSide:
		l.trace.Failf("split brain: a new server has passed %s on to a ZooKeeper that is not the source of truth", w.path)
	case l.void[w.path]:
		l.rivalWrite = w.path
	case missing != "":
		l.trace.Failf("acknowledged writes are lost: the %v side has acknowledged %s without %s", w.side, w.path, missing)
	default:
		l.required, l.last[w.side] = append(l.required, w.path), w.sent
	}
}

// lastWrite is when the last acknowledged write of a side was sent.
func (l *ledger) lastWrite(s side) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last[s]
}

func (l *ledger) lastRivalWrite() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rivalWrite
}

// abandonRivalWrites records that the end of a rollback has given up what a rival has acknowledged.
func (l *ledger) abandonRivalWrites() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rivalWrite = ""
}

// firstMissing is the first of paths that a server lacks; empty if it has all.
func firstMissing(server zkmodel.Data, paths []string) string {
	for _, path := range paths {
		if _, exists := server(path); !exists {
			return path
		}
	}
	return ""
}
