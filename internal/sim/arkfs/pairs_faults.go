package arkfs

import (
	"slices"
	"time"

	"gopherwood/internal/sim/bubble"
)

// farHosts are two further machines of clients, which can lose routes that bubble.ClientHost keeps.
var farHosts = []uint16{bubble.MaxHosts - 1, bubble.MaxHosts}

// lastingFault is a fault that lasts until the operator ends it. Its fields are all that the oracle knows of it.
type lastingFault struct {
	name string
	// drops matches the connections that are lost, given the faulty server h and any other one.
	drops     func(h, other, from, to uint16, port int) bool
	clients   bool          // it concerns farHosts
	dead      bool          // the server is down
	slowSync  time.Duration // of one of its disks
	roundTrip time.Duration // is added to its links
}

var lastingFaultTable = []lastingFault{
	{name: "dead server", dead: true},
	{name: "closed port", drops: func(h, _, _, to uint16, port int) bool { return to == h && port == mainPort }},
	{name: "no outbound connections", drops: func(h, _, from, _ uint16, port int) bool {
		return from == h && port == mainPort
	}},
	{name: "broken link", drops: func(h, other, from, to uint16, port int) bool {
		return port == mainPort && ((from == h && to == other) || (from == other && to == h))
	}},
	{name: "one-way link", drops: func(h, other, from, to uint16, port int) bool {
		return port == mainPort && from == other && to == h
	}},
	{name: "closed Raft port", drops: func(h, _, from, to uint16, port int) bool {
		return port == raftPort && (from == h || to == h)
	}},
	{name: "one client without a route", clients: true, drops: func(h, _, from, to uint16, _ int) bool {
		return from == farHosts[0] && to == h
	}},
	{name: "most clients without a route", clients: true, drops: func(h, _, from, to uint16, _ int) bool {
		return slices.Contains(farHosts, from) && to == h
	}},
	{name: "slow link", roundTrip: 200 * time.Millisecond},
	{name: "slow disk", slowSync: 300 * time.Millisecond},
	{name: "very slow disk", slowSync: 4 * time.Second},
}

// activeFault is a lastingFault of a certain server.
type activeFault struct {
	lastingFault
	h, other *host
}

// begin starts the fault.
func (f activeFault) begin(op *operator) (end func()) {
	op.Count("pair: "+f.name, "server ", f.h.id, ", or its link to ", f.other.id)
	switch {
	case f.dead:
		op.crash(f.h)
		return func() { op.start(f.h) }
	case f.slowSync > 0:
		d := f.h.mounted()[0]
		d.slowSync.Add(int64(f.slowSync))
		return func() { d.slowSync.Add(-int64(f.slowSync)) }
	case f.roundTrip > 0:
		return op.Net.SlowLinks(f.roundTrip, func(from, to uint16) bool { return (from == f.h.id) != (to == f.h.id) })
	}
	return op.Net.BlockPorts(func(from, to uint16, port int) bool { return f.drops(f.h.id, f.other.id, from, to, port) })
}

// faultSet tells what the servers could do in spite of some faults.
type faultSet []activeFault

func (all faultSet) isAlive(id uint16) bool {
	return !slices.ContainsFunc(all, func(f activeFault) bool { return f.dead && f.h.id == id })
}

// hasVerySlowDisk reports whether a server has a disk on which a write may take longer than stalledAfter.
func (all faultSet) hasVerySlowDisk(id uint16) bool {
	return slices.ContainsFunc(all, func(f activeFault) bool { return f.slowSync > time.Second && f.h.id == id })
}

func (all faultSet) reaches(from, to uint16, port int) bool {
	return all.isAlive(from) && all.isAlive(to) && (from == to || !slices.ContainsFunc(all, func(f activeFault) bool {
		return f.drops != nil && f.drops(f.h.id, f.other.id, from, to, port)
	}))
}

// hasMetadata reports whether two metadata servers can form a quorum, and the clients can reach one of them.
func (all faultSet) hasMetadata() bool {
	return anyPair([]uint16{1, 2, 3}, func(a, b uint16) bool {
		return all.reaches(a, b, raftPort) && all.reaches(bubble.ClientHost, a, mainPort)
	})
}

// canWrite reports whether two of a chain's servers reach each other, get leases, and are reached by the clients. A
// leader with a closed port is no excuse, because it has to hand over.
func (all faultSet) canWrite(servers []uint16, leader uint16) bool {
	isFit := func(id, peer uint16) bool {
		return all.reaches(id, peer, mainPort) && all.reaches(bubble.ClientHost, id, mainPort) &&
			(all.reaches(id, leader, mainPort) || !all.reaches(bubble.ClientHost, leader, mainPort))
	}
	return anyPair(servers, func(a, b uint16) bool { return isFit(a, b) && isFit(b, a) })
}

func anyPair(ids []uint16, holds func(a, b uint16) bool) bool {
	return slices.ContainsFunc(ids, func(a uint16) bool {
		return slices.ContainsFunc(ids, func(b uint16) bool { return a != b && holds(a, b) })
	})
}
