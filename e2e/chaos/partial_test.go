package chaos

import (
	"fmt"
	"net/netip"
	"slices"

	"gopherwood/e2e/internal/lan"
)

// partialCase is one fault on one server.
type partialCase struct {
	partialFault
	role    string // of the server, when the fault begins
	sidecar bool   // all servers connect to each other through proxies
}

// String returns the case's name, such as leader-size-out-one-sidecar.
func (c partialCase) String() string {
	if c.sidecar {
		return c.role + "-" + c.name + "-sidecar"
	}
	return c.role + "-" + c.name + "-direct"
}

// partialCases returns every combination.
func partialCases() (all []partialCase) {
	for _, role := range []string{"leader", "follower", "observer"} {
		for _, f := range partialFaults() {
			all = append(all, partialCase{f, role, false}, partialCase{f, role, true})
		}
	}
	return all
}

// partialFault loses some of one server's packets.
type partialFault struct {
	name      string
	drops     func(*site, lan.Packet) bool
	harmless  bool // every server can still serve, if need be over new connections
	mayBeIdle bool // no packet needs to match
}

// site is where a fault applies.
type site struct {
	self, partner netip.Addr // the partner of the leader is a follower; that of the others is the leader
	servers       []netip.Addr
	clients       netip.Addr

	peerPort, electionPort, clientPort, adminPort int

	connections []lan.Connection // between self and partner, the busiest first
	existing    lan.Filter
}

func (s *site) uses(p lan.Packet, port int) bool {
	own := netip.AddrPortFrom(s.self, uint16(port))
	return p.From == own || p.To == own
}

func (s *site) betweenServers(p lan.Packet) bool {
	return slices.Contains(s.servers, p.From.Addr()) && slices.Contains(s.servers, p.To.Addr())
}

// These faults have further expectations.
const (
	peerPortFault  = "port-peer"
	adminPortFault = "port-admin"
)

func partialFaults() []partialFault {
	all := []partialFault{
		{name: peerPortFault, drops: func(s *site, p lan.Packet) bool { return s.uses(p, s.peerPort) }},
		{name: "port-outgoing", drops: func(s *site, p lan.Packet) bool {
			return s.betweenServers(p) && !s.uses(p, s.peerPort)
		}},
		{name: "port-election", harmless: true, mayBeIdle: true, drops: func(s *site, p lan.Packet) bool {
			return s.uses(p, s.electionPort)
		}},
		{name: "port-client", harmless: true, drops: func(s *site, p lan.Packet) bool {
			return s.uses(p, s.clientPort) && p.From.Addr() == s.clients
		}},
		{name: adminPortFault, harmless: true, drops: func(s *site, p lan.Packet) bool { return s.uses(p, s.adminPort) }},
		{name: "connection-all", harmless: true, drops: func(s *site, p lan.Packet) bool {
			return s.betweenServers(p) && s.existing(p)
		}},
	}
	for i := range maxPeerConnections {
		drops := func(s *site, p lan.Packet) bool { return p.Connection() == s.connections[i%len(s.connections)] }
		all = append(all, partialFault{name: fmt.Sprint("connection-", i+1), drops: drops, harmless: true, mayBeIdle: i > 0})
	}
	for _, way := range []partialFault{
		{name: "in-all", drops: func(s *site, p lan.Packet) bool { return s.betweenServers(p) && p.To.Addr() == s.self }},
		{name: "out-all", drops: func(s *site, p lan.Packet) bool { return s.betweenServers(p) && p.To.Addr() != s.self }},
		{name: "in-one", drops: func(s *site, p lan.Packet) bool { return p.From.Addr() == s.partner }},
		{name: "out-one", drops: func(s *site, p lan.Packet) bool { return p.To.Addr() == s.partner }},
	} {
		large := func(s *site, p lan.Packet) bool { return p.IsLarge() && way.drops(s, p) }
		all = append(all, partialFault{name: "direction-" + way.name, drops: way.drops})
		all = append(all, partialFault{name: "size-" + way.name, drops: large})
	}
	return all
}
