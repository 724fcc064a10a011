// Package topology is what the masters of the file system agree on: which targets have copies of what, who of them may
// answer reads, and who gets writes. A target is the part of a disk that has one chain's copy.
//
//	writes ─▶ head ──▶ target ──▶ target ──▶ target      target
//	         serving   serving    serving    syncing       out
//	            └─────────┴──────────┴─▶     is brought    its disk or process is gone,
//	                                 reads   up to date    or it waits for its turn
//
// When too few serving targets are left for writes, those that were serving until then are [Last]: they have every
// acknowledged write. A chain without a serving target waits for one of them.
//
// Every change makes a new version of the chain, and messages of other versions are refused. The leading master decides
// with a [Judge], from what the targets report.
package topology

import "slices"

// TargetID names a target; 0 is none. It belongs to one chain for ever.
type TargetID uint64

// TargetOf names the target of a chain on a disk.
func TargetOf(chain uint32, s Slot) TargetID { return TargetID(chain+1)<<32 | TargetID(s) }

// Chain is the chain's number.
func (t TargetID) Chain() uint32 { return uint32(t>>32) - 1 }

// Slot is where the target's disk is.
func (t TargetID) Slot() Slot { return Slot(t) }

// State is what a target may do.
type State uint8

// The states, in the order in which the members of a chain are.
const (
	Serving State = iota // its copy is whole: it answers reads
	Syncing              // it gets all writes, and copies of what was written before
	Last                 // it is away, and no write has been acknowledged without it
	Out                  // its copy may be old
)

// String names the state as people see it.
func (s State) String() string { return [...]string{"serving", "syncing", "last", "out"}[s] }

// Member is a target of a chain.
type Member struct {
	Target TargetID `cbor:"1,keyasint"`
	State  State    `cbor:"2,keyasint,omitempty"`
	// Disk is the number that the masters gave to the target when it was made on its disk, and Life how often a process
	// has opened it since. Both are those that had this state: a replaced disk has a higher Disk, a restarted process a
	// higher Life.
	Disk uint64 `cbor:"3,keyasint"`
	Life uint64 `cbor:"4,keyasint,omitempty"`
	// WasLast says of a syncing member of a read-only chain that it has every acknowledged write already. It is Last
	// again if the resync is interrupted.
	WasLast bool `cbor:"5,keyasint,omitempty"`

	// What follows needs LevelElastic.

	// Joining is why the member was added. It is 0 once the member has been up to date.
	Joining Reason `cbor:"6,keyasint,omitempty"`
	// Outgoing is why the member is to be removed as soon as enough others are up to date; 0: it stays.
	Outgoing Reason `cbor:"7,keyasint,omitempty"`
	// Fenced says that a serving member passes writes on, but answers no clients. Once it knows that, it can be removed
	// without waiting for the end of its lease.
	Fenced bool `cbor:"8,keyasint,omitempty"`
	// Admitted is the version of the chain in which its last resync began.
	Admitted uint64 `cbor:"9,keyasint,omitempty"`
	// Replaces is the disk of the member that a joining one is to replace; 0: none.
	Replaces Slot `cbor:"10,keyasint,omitempty"`
}

// Reason is why a replica moves. Lower ones are more urgent. The numbers are on disks.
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
	Members []Member `cbor:"3,keyasint"`           // by state; the serving ones in the order in which writes go through them
	Rev     uint64   `cbor:"4,keyasint,omitempty"` // of the Fleet that had this version first
	// Min is how many serving members a write needs; 0, at the initial feature level, stands for 1.
	Min int `cbor:"5,keyasint,omitempty"`
	// Restored is the version that restored metadata had, until the chain has been reconciled with its disks.
	Restored uint64 `cbor:"6,keyasint,omitempty"`
	// Copies is the chain's replication factor; 0 while its members have never changed. See [Chain.Want].
	Copies int `cbor:"7,keyasint,omitempty"`
	// Forked is the version in which the chain last went on from a replica that may have lacked writes: after a restore
	// or a promotion.
	Forked uint64 `cbor:"8,keyasint,omitempty"`
}

// Want is how many up-to-date members the chain should have. During a move it has more members than that.
func (c *Chain) Want() int {
	if c.Copies > 0 {
		return c.Copies
	}
	return len(c.Members)
}

// Serving is how many members are up to date.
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

// Replicas is how many servers are up to date.
func (c *Chain) Replicas() int { return c.Count(func(m Member) bool { return m.State == Serving }) }

// Writable says whether enough servers are up to date for a write.
func (c *Chain) Writable() bool { return c.Replicas() >= max(c.Min, 1) }

// Member returns a target's entry.
func (c *Chain) Member(t TargetID) (Member, bool) {
	if i := c.index(t); i >= 0 {
		return c.Members[i], true
	}
	return Member{}, false
}

// Writes says whether a target gets writes.
func (c *Chain) Writes(t TargetID) bool {
	m, ok := c.Member(t)
	return ok && m.State <= Syncing
}

// Head is the target that takes clients' writes; 0 if the chain stands still.
func (c *Chain) Head() TargetID {
	if len(c.Members) == 0 || c.Members[0].State != Serving {
		return 0
	}
	return c.Members[0].Target
}

// Before is the target from which another one gets writes; 0 if it is the head, or gets none.
func (c *Chain) Before(t TargetID) TargetID {
	if i := c.index(t); i > 0 && c.Members[i].State <= Syncing {
		return c.Members[i-1].Target
	}
	return 0
}

// After is the member that a target passes writes on to; its Target is 0 if there is none.
func (c *Chain) After(t TargetID) Member {
	if i := c.index(t) + 1; i > 0 && i < len(c.Members) && c.Members[i].State <= Syncing {
		return c.Members[i]
	}
	return Member{}
}

// Behind is how many get a target's writes after it.
func (c *Chain) Behind(t TargetID) (n int) {
	for i := c.index(t) + 1; i > 0 && i < len(c.Members) && c.Members[i].State <= Syncing; i++ {
		n++
	}
	return n
}

// Take makes next the chain if it is the version after this one, and says whether it was. See [Judge.Decide] for when
// it may.
func (c *Chain) Take(next Chain) bool {
	if next.Version != c.Version+1 {
		return false
	}
	*c = next
	return true
}

func (c *Chain) index(t TargetID) int {
	return slices.IndexFunc(c.Members, func(m Member) bool { return m.Target == t })
}
