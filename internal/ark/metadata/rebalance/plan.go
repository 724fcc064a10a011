// Package rebalance plans which replicas move to which disks. It works on a snapshot of the cluster, and changes
// nothing.
//
// A plan is made in three steps, on a copy of the placement:
//
//  1. Replicas leave lost and draining disks, and chains get the replication factor; those with the fewest replicas
//     choose first.
//  2. Replicas that share a server, or a rack while there are enough racks, are separated.
//  3. Disks are levelled in proportion to their capacity. The number of replicas decides a disk's share of new data, and
//     their bytes its share of the existing data, so each move lowers the sum of the squares of both.
//
// The moves are the difference between that copy and the cluster. So no replica moves twice, and a plan that is made
// halfway through another one continues it.
package rebalance

import (
	"cmp"
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// Cluster is the input of a plan.
type Cluster struct {
	Disks   []Disk
	Chains  []Chain // by ID
	Copies  int     // replication factor
	Balance bool    // false leaves out the third step
}

// Disk is a disk that can hold replicas.
type Disk struct {
	Slot     topology.Slot
	Rack     string          // empty: its server is a rack of its own
	Capacity uint64          // 0: unknown, which counts as the mean
	Free     int64           // bytes that it can still take
	Up       bool            // it works
	Leave    topology.Reason // why its replicas have to leave; 0: they don't
}

// Chain is where a chain's replicas are, or will be when its running move has ended.
type Chain struct {
	Disks   []topology.Slot // those that Cluster.Disks lacks count as lost
	Joining topology.Slot   // the one that is being filled; 0: none
	Bytes   int64           // of one replica
	Serving int             // replicas that are up to date
	Healthy bool            // all replicas but the joining one are up to date
}

// Move moves a replica between disks. Without From it adds a replica, and without To it removes one.
type Move struct {
	Chain    uint32
	From, To topology.Slot
	Reason   topology.Reason
	Bytes    int64 // to be copied
}

// Obstacle is why a move can't be made.
type Obstacle uint8

// The obstacles.
const (
	NoServer Obstacle = iota + 1 // every running server has a replica of the chain
	NoSpace                      // or no room
	NoSource                     // the chain is unavailable
)

// Stuck is a move that is needed and has no destination.
type Stuck struct {
	Move
	Why Obstacle
}

// Plan is what has to be done, the most urgent first.
type Plan struct {
	Moves []Move
	Stuck []Stuck
}

// Make returns the plan for a cluster. Equal clusters get equal plans.
func Make(c Cluster) Plan {
	l := newLayout(c)
	stuck := l.evacuate()
	l.spread()
	if c.Balance {
		l.balance()
	}
	var moves []Move
	for i := range l.chains {
		moves = append(moves, l.difference(&l.chains[i])...)
	}
	urgency := func(m Move) int {
		if m.Reason >= topology.Spread {
			return topology.MaxCopies + 1
		}
		return c.Chains[m.Chain].Serving
	}
	slices.SortStableFunc(moves, func(a, b Move) int { return cmp.Or(urgency(a)-urgency(b), int(a.Reason)-int(b.Reason)) })
	return Plan{moves, stuck}
}

// difference returns the moves that take a chain from where it is to where it should be. A replica is replaced within
// its server or rack if it can be, so that no step in between puts two of them together.
func (l *layout) difference(c *chain) (moves []Move) {
	if slices.Equal(c.current, c.planned) {
		return nil
	}
	from := slices.DeleteFunc(slices.Clone(c.current), func(d *disk) bool { return slices.Contains(c.planned, d) })
	to := slices.DeleteFunc(slices.Clone(c.planned), func(d *disk) bool { return slices.Contains(c.current, d) })
	for _, match := range []func(a, b *disk) bool{sameServer, sameRack, func(_, _ *disk) bool { return true }} {
		from = slices.DeleteFunc(from, func(old *disk) bool {
			i := slices.IndexFunc(to, func(d *disk) bool { return match(old, d) })
			if i < 0 {
				return false
			}
			why := cmp.Or(old.Leave, topology.Balance)
			if old.Leave == 0 && l.crowding(c.current, old, old) > 0 && l.crowding(c.current, old, to[i]) < l.crowding(c.current, old, old) {
				why = topology.Spread
			}
			moves, to = append(moves, Move{c.id, old.Slot, to[i].Slot, why, c.Bytes}), slices.Delete(to, i, i+1)
			return true
		})
	}
	for _, d := range from {
		moves = append(moves, Move{Chain: c.id, From: d.Slot, Reason: topology.Replicate})
	}
	for _, d := range to {
		moves = append(moves, Move{Chain: c.id, To: d.Slot, Reason: topology.Replicate, Bytes: c.Bytes})
	}
	return moves
}
