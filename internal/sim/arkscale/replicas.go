package arkscale

import (
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/heartbeat"
)

// replicas are the targets of a simulated server, as far as its heartbeats show them.
type replicas struct {
	mu    sync.Mutex
	rooms []wire.DiskState
	disks [][]target
}

type target struct {
	topology.Report
	wholeAt time.Time // when its resync ends; zero: there is none
}

func newReplicas(disks []uint64) *replicas {
	r := &replicas{disks: make([][]target, len(disks))}
	for _, number := range disks {
		r.rooms = append(r.rooms, wire.DiskState{Disk: number, Capacity: diskBytes})
	}
	return r
}

// reopen makes the targets forget what a restart loses, and returns the numbers of the disks.
func (r *replicas) reopen() (numbers []uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for disk, targets := range r.disks {
		numbers = append(numbers, r.rooms[disk].Disk)
		for i := range targets {
			t := &targets[i]
			t.Incarnation, t.Chain, t.SyncedIn, t.wholeAt = t.Incarnation+1, 0, 0, time.Time{}
		}
	}
	return numbers
}

// place opens the target of a member if it is new, and says whether it has yet to hear of that version of its chain.
func (r *replicas) place(m topology.Member, version uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	disk, i := r.findLocked(m.Target)
	if i >= 0 {
		return r.disks[disk][i].Chain < version
	}
	t := target{Report: topology.Report{Target: m.Target, Disk: r.rooms[disk].Disk, Incarnation: 1}}
	if m.Joining == 0 {
		t.Bytes = replicaBytes
	}
	r.disks[disk] = append(r.disks[disk], t)
	return true
}

// report returns the state of the disks and their targets. With written, each has been overwritten since the last time.
func (r *replicas) report(written bool) ([]wire.DiskState, [][]topology.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, reports := time.Now(), make([][]topology.Report, len(r.disks))
	for disk, targets := range r.disks {
		room := &r.rooms[disk]
		room.Stored, reports[disk] = 0, make([]topology.Report, len(targets))
		for i := range targets {
			t := &targets[i]
			if !t.wholeAt.IsZero() && !now.Before(t.wholeAt) {
				t.SyncedIn, t.Bytes, t.wholeAt = t.Chain, replicaBytes, time.Time{}
			}
			if written {
				t.Fresh.Stored = [2]uint64{t.Chain, uint64(now.UnixMicro())}
				t.Fresh.Committed = t.Fresh.Stored
				room.Mark++
			}
			room.Stored, reports[disk][i] = room.Stored+t.Bytes, t.Report
		}
		room.Free = room.Capacity - uint64(room.Stored)
	}
	return slices.Clone(r.rooms), reports
}

// take follows the leader's answers.
func (r *replicas) take(grants []heartbeat.Grant) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range grants {
		if g.Chain == nil && !g.Discard {
			continue
		}
		switch disk, i := r.findLocked(g.Report.Target); {
		case i < 0:
		case g.Discard:
			r.disks[disk] = slices.Delete(r.disks[disk], i, i+1)
		case g.Chain.Version > r.disks[disk][i].Chain:
			r.disks[disk][i].enter(g.Chain)
		}
	}
}

func (r *replicas) findLocked(id topology.TargetID) (disk uint8, index int) {
	disk = id.Slot().Disk()
	return disk, slices.IndexFunc(r.disks[disk], func(t target) bool { return t.Target == id })
}

// enter takes a new version of the target's chain, which restarts its resync.
func (t *target) enter(c *topology.Chain) {
	t.Chain, t.wholeAt = c.Version, time.Time{}
	switch m, member := c.Member(t.Target); {
	case !member:
	case m.State == topology.Serving && c.Writable():
		t.Fresh.Served = c.Version
	case m.State == topology.Syncing && m.Joining != 0:
		t.wholeAt = time.Now().Add(moveTime)
	case m.State == topology.Syncing:
		t.SyncedIn = c.Version
	}
}
