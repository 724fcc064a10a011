package storage

import (
	"cmp"
	"errors"
	"syscall"

	"gopherwood/internal/ark/common/topology"
)

// reconciler keeps a disk's records and its set of targets in line with the topology.
type reconciler struct {
	d             *disk
	opened        bool                         // see openStored
	rev           uint64                       // of the topology that it last reconciled
	deleted       map[topology.TargetID]uint64 // by this process: in which version of the chain
	warnedOfLevel bool
	savedAccess   *accessFile // see saveAccess
}

func newReconciler(d *disk) *reconciler {
	w := &reconciler{d: d, deleted: make(map[topology.TargetID]uint64)}
	w.openStored()
	return w
}

// openStored opens the targets that have data on the disk, whether or not they are in their chains: the leader decides
// what becomes of them. It does so once, as soon as the feature level allows.
func (w *reconciler) openStored() {
	f, _ := w.d.s.cfg.Router.Cluster()
	if w.opened || f.Level < topology.MinLevel {
		return
	}
	w.opened = true
	for _, id := range w.d.Targets() {
		if id.Slot() == w.d.slot {
			w.open(id)
		}
	}
}

func (w *reconciler) run() {
	d := w.d
	for {
		f, changed := d.s.cfg.Router.Cluster()
		if f.Level >= topology.MinLevel { // a leader of version 0.5.0 raises it only when all servers are running
			err := cmp.Or(d.NoteTopology(&f), w.saveAccess())
			if err != nil && !errors.Is(err, syscall.ENOSPC) { // a full disk gets another chance
				d.fail(err)
				return
			}
			d.identity.Store(new(d.Identity()))
			w.openStored()
			w.discard()
			w.reconcile(&f)
		} else if f.ID != 0 && !w.warnedOfLevel {
			w.warnedOfLevel = true
			d.log.Warn("this disk waits for the cluster to reach the feature level of 0.5.0, which it does when all " +
				"servers are running. If some are older than 0.5.0, " + topology.OldServersRemedy)
		}
		select {
		case <-changed:
		case <-d.discards:
		case <-d.s.ctx.Done():
			return
		}
	}
}

// reconcile opens the targets that are placed on this disk, and triggers a heartbeat if one of their chains has
// changed.
func (w *reconciler) reconcile(f *topology.Cluster) {
	for i := range f.Chains {
		c := &f.Chains[i]
		if c.Rev <= w.rev {
			continue
		}
		id := topology.TargetOf(c.ID, w.d.slot)
		if _, member := c.Member(id); member && c.Version > w.deleted[id] {
			w.open(id)
		}
		if t := w.d.s.targets.get(id); t != nil && t.knownChain().Version < c.Version {
			w.d.s.heartbeater.Trigger()
		}
	}
	w.rev = f.Rev
}

func (w *reconciler) open(id topology.TargetID) {
	if s := w.d.s; s.targets.get(id) == nil {
		s.targets.add(newTarget(s, id))
	}
}

// discard deletes the targets that the leader has discarded.
func (w *reconciler) discard() {
	d := w.d
	for _, t := range d.targets() {
		if version, ok := t.close(); ok {
			d.s.targets.remove(t)
			d.Delete(t.id, version)
			d.Reclaim()
			w.deleted[t.id], w.rev = version, 0 // it may have been added again since
			d.log.Info("deleted a replica that has moved", "chain", t.id.Chain())
		}
	}
}

// close shuts a target down permanently if the leader has discarded it in its current chain version, and returns that
// version.
func (t *target) close() (version uint64, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.discarded == 0 || t.discarded != t.chain.Version {
		return 0, false
	}
	t.closed = true
	t.rejectAll()
	t.releaseHeld()
	return t.discarded, true
}
