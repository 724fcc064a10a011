package slow

import (
	"fmt"
	"time"
)

// fault is a kind of slowness.
type fault string

const (
	slowSync  fault = "sync"
	stall     fault = "stall"
	roundTrip fault = "rtt"
	narrow    fault = "narrow"
	outage    fault = "outage"
	sidecar   fault = "sidecar"
	blackHole fault = "mtu"
	readHerd  fault = "herd-read"
	listHerd  fault = "herd-list"
)

func (f fault) isOfDisks() bool { return f == slowSync || f == stall }
func (f fault) isHerd() bool    { return f == readHerd || f == listHerd }
func (f fault) isOfLinks() bool { return !f.isOfDisks() && !f.isHerd() }

// scope says which servers have the fault.
type scope string

const (
	onLeader     scope = "leader"
	onFollower   scope = "follower"
	onAll        scope = "all"
	onStandalone scope = "standalone"
)

// roles name the servers by what they are when the fault begins, in the order of the connect string.
var roles = []string{"leader", "follower1", "follower2"}

// cell is one experiment.
type cell struct {
	fault  fault
	amount time.Duration // of a sync, the stall, an outage or a round trip
	scope  scope
	kill   bool          // the leader, at killAt
	window time.Duration // how long to count
}

// allCells returns the rows of the table.
func allCells() []cell {
	var cells []cell
	for _, c := range []cell{
		{fault: slowSync, amount: 500 * time.Millisecond},
		{fault: slowSync, amount: 1500 * time.Millisecond},
		{fault: slowSync, amount: 5 * time.Second},
		{fault: roundTrip, amount: 300 * time.Millisecond},
		{fault: roundTrip, amount: time.Second},
		{fault: stall, amount: 13 * time.Second},
		{fault: stall, amount: 60 * time.Second},
	} {
		c.window = steadyWindow
		if c.fault == stall {
			c.window = c.amount + recoveryWindow
		}
		for _, c.scope = range []scope{onLeader, onFollower, onAll} {
			for _, c.kill = range []bool{false, true} {
				cells = append(cells, c)
			}
		}
		if c.fault != roundTrip {
			c.scope, c.kill = onStandalone, false
			cells = append(cells, c)
		}
	}
	for _, s := range []scope{onLeader, onAll} {
		cells = append(cells, cell{fault: narrow, scope: s, window: steadyWindow})
	}
	for d := time.Second; d <= longestOutage; d += time.Second {
		cells = append(cells, cell{fault: outage, amount: d, scope: onAll, window: steadyWindow})
	}
	for _, f := range []fault{sidecar, blackHole} {
		for _, s := range []scope{onLeader, onFollower} {
			cells = append(cells, cell{fault: f, scope: s, window: steadyWindow})
		}
	}
	for _, f := range []fault{readHerd, listHerd} {
		cells = append(cells, cell{fault: f, scope: onLeader, window: herdWindow})
	}
	return cells
}

// String returns the cell's name, such as sync-1.5s-all-kill.
func (c cell) String() string {
	name := string(c.fault)
	if c.fault == narrow {
		name += fmt.Sprintf("-%dmbit", narrowMbits)
	} else if c.amount != 0 {
		name += fmt.Sprintf("-%gs", c.amount.Seconds())
	}
	name += "-" + string(c.scope)
	if c.kill {
		name += "-kill"
	}
	return name
}

func (c cell) servers() int {
	if c.scope == onStandalone {
		return 1
	}
	return len(roles)
}

// hasSlowSurvivors says whether the leader is killed and the remaining servers have a long round trip between them.
func (c cell) hasSlowSurvivors() bool { return c.fault == roundTrip && c.kill && c.scope != onLeader }

// affects says whether the server with this index in roles has the fault.
func (c cell) affects(role int) bool {
	switch c.scope {
	case onLeader:
		return role == 0
	case onFollower:
		return role == 1
	}
	return true
}
