package server

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/internal/platform/task"
)

var errWatchMemory = errors.New("watches have used up this server's memory, and this client has the most; " +
	"look for a leak in it, or raise the memory limit")

// watchGuard has the server's watches. It ends a shortage of memory that they cause, by closing the connections that
// have the most. Refusing writes would not help, and would affect every client of the ensemble.
type watchGuard struct {
	// constant
	time  *task.Runner
	conns *registry

	mu         sync.Mutex // guards the rest
	table      *watch.Table
	capped     map[int64]watchCap // by session
	settledNs  int64              // until then the heap's measurement may include watches that are gone
	leavingNs  int64              // until then a closed connection is still giving up its watches
	shortNs    int64              // when the heap was last seen short
	neededNs   int64              // when most of the table's memory was last in use
	data, used int64              // bytes of the znodes and of the watches when that shortage began
}

// watchCap keeps a client that was closed from restoring all its watches.
type watchCap struct{ bytes, untilNs int64 }

type watchHolder struct {
	c     *conn
	bytes int64
}

// checkCapLocked returns an error if c has more watches than it may. The caller holds c.mu and g.mu.
func (g *watchGuard) checkCapLocked(c *conn) error {
	limit, capped := g.capped[c.session]
	if capped && g.table.BytesOf(c.handle) > limit.bytes && g.time.Nanos() < limit.untilNs {
		return errWatchMemory
	}
	return nil
}

// tidy frees the table's spare memory once that has not been needed for a while. Clients that reconnect, or set their
// watches again, thus find it in place.
func (g *watchGuard) tidy() {
	now := g.time.Nanos()
	g.mu.Lock()
	defer g.mu.Unlock()
	if used, spare := g.table.Bytes(); spare <= max(used, minWatchSpare) {
		g.neededNs = now
	} else if now-g.neededNs >= int64(watchSpareLasts) && g.table.Counts().Records <= maxCompactedWatches {
		g.table.Compact()
	}
}

// HeapNeeded is the heap that the watches need beside the data, including the copy that their table makes when it
// grows. Unlike the measured heap, it does not lag behind a fast leak.
func (g *watchGuard) HeapNeeded(data int64) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	used, spare := g.table.Bytes()
	return data + used + max(spare, used/watchCopyShare)
}

// Relieve is called while the live heap is high. It reports whether watches are the cause of a shortage.
func (g *watchGuard) Relieve(plan memlimit.Plan, live, data int64) (isCause bool) {
	victims, isCause := g.choose(plan, live, data)
	for _, v := range victims {
		v.c.mu.Lock()
		g.mu.Lock()
		g.capped[v.c.session] = watchCap{v.bytes / 2, g.time.Nanos() + int64(watchCapLasts)}
		g.mu.Unlock()
		v.c.killLocked(errWatchMemory.Error())
		v.c.mu.Unlock()
	}
	return isCause
}

// choose returns the connections to close. It first tries to free the table's spare memory instead.
func (g *watchGuard) choose(plan memlimit.Plan, live, data int64) (victims []watchHolder, isCause bool) {
	now, margin := g.time.Nanos(), plan.Buffer()
	g.mu.Lock()
	defer g.mu.Unlock()
	if now < g.settledNs {
		return nil, true
	}
	used, spare := g.table.Bytes()
	// Watches are to blame if they outweigh all else but the znodes, or if one client takes more than the znodes leave.
	isCause = 2*(used+spare) >= live-data
	if live >= plan.Heap {
		if g.shortNs == 0 || now-g.shortNs > int64(admission.MemoryReportLasts) {
			g.data, g.used = data, used
		}
		g.shortNs = now + 1
		isCause = isCause && data-g.data < max(used-g.used, 0)+margin/dataGrowthShare // or else the data is growing
	}
	critical := isCause && live >= plan.Heap+margin // the process is about to be killed
	// Compacting stalls the server, so it waits for watches that are about to go, and for a small table if it can.
	switch small := g.table.Counts().Records <= maxCompactedWatches; {
	case spare < margin/2:
	case now >= g.leavingNs && (small || (critical && spare > used)):
		g.table.Compact()
		g.settledNs = now + int64(watchSettling)
		return nil, true
	case now < g.leavingNs || spare > used: // the remaining clients are not to blame
		return nil, isCause
	}
	if live < plan.Heap || used < margin || (!isCause && used < plan.Data-data) {
		return nil, false
	}
	holders, total := g.holdersLocked()
	switch {
	case critical:
		for excess := live - plan.Heap + margin; excess > 0 && len(holders) > 0; holders = holders[1:] {
			if len(victims) > 0 && holders[0].bytes*watchDominance < victims[0].bytes {
				break
			}
			victims, excess = append(victims, holders[0]), excess-holders[0].bytes
		}
	case len(holders) > 0 && 2*holders[0].bytes > total && isDominant(holders):
		victims = holders[:1]
	default:
		return nil, isCause
	}
	maps.DeleteFunc(g.capped, func(_ int64, c watchCap) bool { return now >= c.untilNs })
	g.settledNs = now + int64(watchSettling)
	return victims, true
}

// holdersLocked returns the connections with watches, those with the most first.
func (g *watchGuard) holdersLocked() (holders []watchHolder, total int64) {
	for _, c := range g.conns.conns() {
		if n := g.table.BytesOf(c.handle); n > 0 {
			holders, total = append(holders, watchHolder{c, n}), total+n
		}
	}
	slices.SortStableFunc(holders, func(a, b watchHolder) int { return cmp.Compare(b.bytes, a.bytes) })
	return holders, total
}

// isDominant reports whether the first holder has by far the most.
func isDominant(holders []watchHolder) bool {
	return len(holders) == 1 || holders[0].bytes >= watchDominance*holders[1].bytes
}
