// Package topology is the replicated cluster configuration: which targets hold the replicas of each chain, which of
// them serve reads, and which receive writes. A target is one chain's replica on one disk.
//
//	writes ─▶ head ──▶ target ──▶ target ──▶ target      target
//	         serving   serving    serving    syncing       out
//	            └─────────┴──────────┴─▶     is brought    its disk or process is gone,
//	                                 reads   up to date    or it waits for a resync
//
// When too few serving targets are left for writes, those that were serving until then are [Last]: they have every
// acknowledged write. A chain without a serving target waits for one of them.
//
// Every change creates a new version of the chain, and messages of other versions are refused. The metadata leader
// decides on changes with a [Coordinator], from the targets' reports.
package topology

import "slices"

// TargetID identifies a target; 0 is none. A target never changes its chain.
type TargetID uint64

// TargetOf returns the ID of a chain's target on a disk.
func TargetOf(chain uint32, s Slot) TargetID { return TargetID(chain+1)<<32 | TargetID(s) }

// Chain is the chain's number.
func (t TargetID) Chain() uint32 { return uint32(t>>32) - 1 }

// Slot is where the target's disk is.
func (t TargetID) Slot() Slot { return Slot(t) }

// State is what a target may do.
type State uint8

// The states, in the order in which a chain lists its members.
const (
	Serving State = iota // up to date: it serves reads
	Syncing              // it receives all writes, and a resync of earlier data
	Last                 // down, but no write has been acknowledged without it
	Out                  // its replica may be stale
)

// String returns the state's display name.
func (s State) String() string { return [...]string{"serving", "syncing", "last", "out"}[s] }

// Member is a target of a chain.
type Member struct {
	Target TargetID `cbor:"1,keyasint"`
	State  State    `cbor:"2,keyasint,omitempty"`
	// Disk is the generation number that the metadata servers assigned to the target's disk, and Incarnation counts how
	// often a process has opened it since. Both identify the process that had this state: a replaced disk has a higher
	// Disk, a restarted process a higher Incarnation.
	Disk        uint64 `cbor:"3,keyasint"`
	Incarnation uint64 `cbor:"4,keyasint,omitempty"`
	// WasLast marks a syncing member of a read-only chain that already has every acknowledged write. It becomes Last
	// again if the resync is interrupted.
	WasLast bool `cbor:"5,keyasint,omitempty"`

	// Joining is why the member was added. It is 0 once the member has been up to date.
	Joining Reason `cbor:"6,keyasint,omitempty"`
	// Outgoing is why the member is to be removed as soon as enough others are up to date; 0: it stays.
	Outgoing Reason `cbor:"7,keyasint,omitempty"`
	// Fenced marks a serving member that forwards writes, but serves no clients. Once it knows that, it can be removed
	// without waiting for its lease to expire.
	Fenced bool `cbor:"8,keyasint,omitempty"`
	// Admitted is the version of the chain in which its last resync began.
	Admitted uint64 `cbor:"9,keyasint,omitempty"`
	// Replaces is the disk of the member that a joining one is to replace; 0: none.
	Replaces Slot `cbor:"10,keyasint,omitempty"`
}

// Reason is why a replica moves. Lower values are more urgent. The numbers are stored on disk.
type Reason uint8

// The reasons.
const (
	Heal      Reason = iota + 1 // its disk is lost
	Replicate                   // the replication factor has changed
	Drain                       // its disk is being drained
	Spread                      // it shares a rack or a server with another one
	Balance                     // its disk has more than its share
	Adopted                     // it was found outside its chain, and may have data that the chain lacks
)

// String names the reason.
func (r Reason) String() string {
	if r < Heal || r > Adopted {
		return "unknown"
	}
	return [...]string{"heal", "replicate", "drain", "spread", "balance", "adopted"}[r-Heal]
}

// interrupt ends the resync of a member.
func (m *Member) interrupt() {
	if m.State = Out; m.WasLast {
		m.State, m.WasLast = Last, false
	}
}

// Chain is a list of targets with the same data.
type Chain struct {
	ID      uint32   `cbor:"1,keyasint,omitempty"`
	Version uint64   `cbor:"2,keyasint"`           // of this list; the first is 1
	Members []Member `cbor:"3,keyasint"`           // sorted by state; the serving ones from head to tail
	Rev     uint64   `cbor:"4,keyasint,omitempty"` // of the Cluster that first had this version
	// Min is how many serving members a write needs; 0, from version 0.2.0, stands for 1.
	Min int `cbor:"5,keyasint,omitempty"`
	// Restored is the version that restored metadata had, until the chain has been reconciled with its disks.
	Restored uint64 `cbor:"6,keyasint,omitempty"`
	// Copies is the chain's replication factor; 0 while its members have never changed. See [Chain.ReplicationFactor].
	Copies int `cbor:"7,keyasint,omitempty"`
	// Forked is the version in which the chain last resumed from a replica that may have lacked writes: after a restore
	// or a promotion.
	Forked uint64 `cbor:"8,keyasint,omitempty"`
}

// ReplicationFactor returns how many up-to-date members the chain should have. During a move it has more members.
func (c *Chain) ReplicationFactor() int {
	if c.Copies > 0 {
		return c.Copies
	}
	return len(c.Members)
}

// Serving returns the number of up-to-date members.
func (c *Chain) Serving() (n int) {
	for _, m := range c.Members {
		if m.State == Serving {
			n++
		}
	}
	return n
}

// Count counts the members that qualify. Two on one server, as during a move between its disks, count as one: they fail
// together.
func (c *Chain) Count(qualifies func(Member) bool) (n int) {
	for i, m := range c.Members {
		twin := func(o Member) bool { return o.Target.Slot().Server() == m.Target.Slot().Server() && qualifies(o) }
		if qualifies(m) && (c.Copies == 0 || !slices.ContainsFunc(c.Members[:i], twin)) {
			n++
		}
	}
	return n
}

// Replicas returns the number of servers with an up-to-date replica.
func (c *Chain) Replicas() int { return c.Count(func(m Member) bool { return m.State == Serving }) }

// WriteQuorum returns how many servers must be up to date for a write.
func (c *Chain) WriteQuorum() int { return max(c.Min, 1) }

// Writable reports whether enough servers are up to date for a write.
func (c *Chain) Writable() bool { return c.Replicas() >= c.WriteQuorum() }

// Member returns a target's entry.
func (c *Chain) Member(t TargetID) (Member, bool) {
	if i := c.index(t); i >= 0 {
		return c.Members[i], true
	}
	return Member{}, false
}

// ReceivesWrites reports whether a target is on the write path.
func (c *Chain) ReceivesWrites(t TargetID) bool {
	m, ok := c.Member(t)
	return ok && m.State <= Syncing
}

// Head returns the target that accepts client writes; 0 if the chain is unavailable.
func (c *Chain) Head() TargetID {
	if len(c.Members) == 0 || c.Members[0].State != Serving {
		return 0
	}
	return c.Members[0].Target
}

// Predecessor returns the target that forwards writes to t; 0 if t is the head, or receives no writes.
func (c *Chain) Predecessor(t TargetID) TargetID {
	if i := c.index(t); i > 0 && c.Members[i].State <= Syncing {
		return c.Members[i-1].Target
	}
	return 0
}

// Successor returns the member that t forwards writes to; its Target is 0 if there is none.
func (c *Chain) Successor(t TargetID) Member {
	if i := c.index(t) + 1; i > 0 && i < len(c.Members) && c.Members[i].State <= Syncing {
		return c.Members[i]
	}
	return Member{}
}

// Downstream returns the number of members after t on the write path.
func (c *Chain) Downstream(t TargetID) (n int) {
	for i := c.index(t) + 1; i > 0 && i < len(c.Members) && c.Members[i].State <= Syncing; i++ {
		n++
	}
	return n
}

// Advance replaces the chain with next if that is the following version, and reports whether it did. See
// [Coordinator.Decide] for when that is safe.
func (c *Chain) Advance(next Chain) bool {
	if next.Version != c.Version+1 {
		return false
	}
	*c = next
	return true
}

func (c *Chain) index(t TargetID) int {
	return slices.IndexFunc(c.Members, func(m Member) bool { return m.Target == t })
}
