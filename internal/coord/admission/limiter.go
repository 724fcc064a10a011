package admission

import (
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// Limiter applies the usage limits of one quota on this server. It is replaced when they change.
type Limiter struct {
	Path   string           // constant
	Limits tree.UsageLimits // constant

	// What this server's clients have used. The server counts the watches, if there is a limit on them.
	Requests, Bytes, Watches atomic.Int64
	// Throttled counts the requests that were delayed or refused.
	Throttled atomic.Int64
	// LastReply is the size of the latest reply to a read, which serves as the estimate for the next one.
	LastReply atomic.Int64
	// Replaced tells the requests that wait to apply the new limits.
	Replaced atomic.Bool

	creating atomic.Int64 // ephemeral znodes that were admitted, and are not applied yet

	mu                  sync.Mutex
	requestsNs, bytesNs int64 // guarded by mu: until when each rate is used up
}

// Take charges requests and bytes, and returns the time from which on they may be served. Only earlier charges delay
// them, so a request that is larger than a second's allowance still gets its turn.
func (l *Limiter) Take(nowNs, requests, bytes int64) (dueNs int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(spend(&l.requestsNs, nowNs, requests, l.Limits.Requests), spend(&l.bytesNs, nowNs, bytes, l.Limits.Bytes))
}

// spend is a token bucket, kept as the time until which its tokens are spent.
func spend(spentNs *int64, nowNs, n, perSecond int64) (dueNs int64) {
	if perSecond <= 0 {
		return 0
	}
	dueNs = max(*spentNs, nowNs-int64(rateBurst))
	*spentNs = dueNs + n*int64(time.Second)/perSecond
	return dueNs
}

// HasLimiters reports whether any quota has usage limits.
func (g *Quotas) HasLimiters() bool { return g.limiters.Load() != nil }

// Limiter returns that of the subtree which has a path, or nil.
func (g *Quotas) Limiter(path string) *Limiter {
	l, _ := g.limiters.Load().Covering(path)
	return l
}

// updateLimiters keeps the limiters whose limits are the same, and reports whether there are or were others.
func (g *Quotas) updateLimiters(t *tree.Tree) (changed bool) {
	old, all := g.limiters.Load(), (*tree.Subtrees[*Limiter])(nil)
	for q := range t.Quotas {
		if q.Usage == tree.NoUsageLimits {
			continue
		}
		l, _ := old.Covering(q.Path)
		if l == nil || l.Path != q.Path || l.Limits != q.Usage {
			l, changed = &Limiter{Path: q.Path, Limits: q.Usage}, true
		}
		all = all.With(q.Path, l)
	}
	g.limiters.Store(all)
	for _, l := range old.Values() {
		if g.Limiter(l.Path) != l {
			l.Replaced.Store(true)
			changed = true
		}
	}
	return changed
}

// RestartWatchCounts sets the counts of watches to zero. It returns the function with which the caller counts them
// again and from then on, or nil if no quota limits watches.
func (g *Quotas) RestartWatchCounts() (count func(path string, by int64)) {
	limiters := g.limiters.Load()
	for _, l := range limiters.Values() {
		l.Watches.Store(0)
		if l.Limits.Watches < 0 {
			continue
		}
		count = func(path string, by int64) {
			if l, found := limiters.Covering(path); found {
				l.Watches.Add(by)
			}
		}
	}
	return count
}

// AdmitEphemerals returns the index of the first operation that would exceed a limit on ephemeral znodes, or -1. It
// puts those that it admits on the ticket. unlock is as for Enforces.
func (g *Quotas) AdmitEphemerals(ticket *Ticket, ops []tree.Op, unlock func()) (failed int) {
	failed = -1
	freed := map[*Limiter]int64{} // by the earlier operations
	for i := 0; i < len(ops) && failed < 0; i++ {
		op, l := &ops[i], g.Limiter(ops[i].Path)
		effect := tree.EffectOf(op.Code)
		creates, frees := effect == tree.Creates && op.Mode.IsEphemeral(), effect == tree.Deletes && i+1 < len(ops)
		if l == nil || l.Limits.Ephemerals < 0 || !creates && !frees {
			continue
		}
		unlock()
		g.Store.Read(func(t *tree.Tree) {
			stat, _ := t.Exists(op.Path, []zk.ID{{Scheme: tree.SchemeSuper}})
			switch {
			case frees && stat.EphemeralOwner != 0:
				freed[l]++
			case creates && stat.EphemeralOwner != 0 && !op.Mode.IsSequential(): // it fails, or replaces that znode
				freed[l] = max(0, freed[l]-1)
			case creates:
				ticket.creating = append(ticket.creating, l)
				if tree.EphemeralsUnder(t, l.Path)+l.creating.Add(1)-freed[l] > l.Limits.Ephemerals {
					failed = i
				}
			}
		})
	}
	if failed >= 0 {
		ticket.returnEphemerals()
	}
	return failed
}

func (t *Ticket) returnEphemerals() {
	for _, l := range t.creating {
		l.creating.Add(-1)
	}
	t.creating = nil
}
