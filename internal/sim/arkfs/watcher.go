package arkfs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/topology"
)

// watcher judges every change of a chain that a metadata server applies. Any goroutine may use it.
type watcher struct {
	world *world

	mu        sync.Mutex
	seen      map[string]bool // every metadata server applies a change, and again when it replays its log
	forbidden *prohibition
	chains    uint32               // the most that there have been
	disturbed map[uint16]time.Time // when a fault last affected each server
	retiredAt time.Time            // when a replica last stopped counting by plan
}

// move is the addition of a member to a chain.
type move struct {
	reason   topology.Reason
	replaces topology.Slot
	serving  int // members
}

type prohibition struct {
	when    string
	matches func(move) bool
}

// forbid fails the run if a matching move begins before allow is called.
func (w *watcher) forbid(when string, matches func(move) bool) (allow func()) {
	set := func(p *prohibition) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.forbidden = p
	}
	set(&prohibition{when, matches})
	return func() { set(nil) }
}

// disturb notes that servers may be losing their leases.
func (w *watcher) disturb(hosts ...*host) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range hosts {
		w.disturbed[h.id] = time.Now()
	}
}

func (w *watcher) lastRetirement() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.retiredAt
}

func (w *watcher) mostChains() uint32 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.chains
}

// clusterChanged is server.Env.ClusterChanged.
func (w *watcher) clusterChanged(before, after topology.Cluster) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.chains = max(w.chains, uint32(len(after.Chains)))
	for i := range min(len(before.Chains), len(after.Chains)) {
		old, next := &before.Chains[i], &after.Chains[i]
		if old.Version == next.Version {
			continue
		}
		text := describe(next)
		if w.seen[text] {
			continue
		}
		w.seen[text] = true
		w.world.Trace.Logf("==", "%s", text)
		if err := errors.Join(w.judgeRetirements(old, next), w.judgeAdditions(old, next)); err != nil {
			w.world.Trace.Failf("%v: %s became %s", err, describe(old), text)
		}
	}
}

// judgeRetirements verifies that a serving member is fenced or removed only if enough others serve. It must be fenced
// first, unless a fault may have cost it its lease.
func (w *watcher) judgeRetirements(old, next *topology.Chain) error {
	others := map[uint16]bool{}
	for _, m := range next.Members {
		if m.State == topology.Serving && !m.Fenced {
			others[m.Target.Slot().Server()] = true
		}
	}
	for _, m := range old.Members {
		now, stays := next.Member(m.Target)
		switch {
		case stays && (m.Fenced || !now.Fenced):
			continue
		case m.State == topology.Last && !next.Writable():
			return errors.New("a replica that may have the only copy of a write is removed")
		case m.State == topology.Serving && len(others) < min(old.ReplicationFactor(), next.ReplicationFactor()):
			return errors.New("a planned move lowers redundancy")
		case m.State == topology.Serving && !stays && !m.Fenced && time.Since(w.disturbed[m.Target.Slot().Server()]) > evictedWithin:
			return errors.New("a serving replica is removed without fencing")
		}
		w.retiredAt = time.Now()
		w.world.CountSilently("check: retired replica")
	}
	return nil
}

func (w *watcher) judgeAdditions(old, next *topology.Chain) error {
	for _, m := range next.Members {
		if _, was := old.Member(m.Target); was {
			continue
		}
		added := move{cmp.Or(m.Joining, topology.Adopted), m.Replaces, old.Serving()}
		w.world.CountSilently("move: " + added.reason.String())
		if w.forbidden != nil && w.forbidden.matches(added) {
			return fmt.Errorf("a move begins %s", w.forbidden.when)
		}
	}
	return nil
}

// describe is a chain in one line.
func describe(c *topology.Chain) string {
	text := fmt.Sprintf("chain %d v%d (want %d, min %d, restored %d, forked %d)", c.ID, c.Version, c.ReplicationFactor(), c.Min, c.Restored, c.Forked)
	for _, m := range c.Members {
		marks := []string{m.State.String()}
		if m.Joining != 0 {
			marks = append(marks, "joining:"+m.Joining.String())
		}
		if m.Outgoing != 0 {
			marks = append(marks, "outgoing:"+m.Outgoing.String())
		}
		if m.Fenced {
			marks = append(marks, "fenced")
		}
		text += fmt.Sprintf(" %d:%d%v", m.Target.Slot().Server(), m.Target.Slot().Disk(), marks)
	}
	return text
}

// answering is the members that answer reads.
func answering(c *topology.Chain) []topology.Member {
	return slices.DeleteFunc(slices.Clone(c.Members), func(m topology.Member) bool { return m.State != topology.Serving || m.Fenced })
}
