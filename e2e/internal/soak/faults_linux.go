package soak

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
)

// site is where a fault applies.
type site struct {
	server        *ensemble.Server
	self, partner netip.Addr
	existing      lan.Filter
	rand          *rand.Rand
}

func (s *site) toPort(p lan.Packet, port int) bool {
	return p.To == netip.AddrPortFrom(s.self, uint16(port))
}

func betweenServers(p lan.Packet) bool {
	return p.From.Addr() != clientHost && p.To.Addr() != clientHost
}

// fault loses some of one server's packets.
type fault struct {
	name  string
	link  bool // only that to the partner
	drops func(*site, lan.Packet) bool
}

var faults = []fault{
	{"dead Raft port", false, func(s *site, p lan.Packet) bool { return s.toPort(p, s.server.PeerPort) }},
	{"dead client port", false, func(s *site, p lan.Packet) bool { return s.toPort(p, s.server.ClientPort) }},
	{"inbound loss", false, func(s *site, p lan.Packet) bool { return betweenServers(p) && p.To.Addr() == s.self }},
	{"outbound loss", false, func(s *site, p lan.Packet) bool { return betweenServers(p) && p.To.Addr() != s.self }},
	{"cut link", true, func(s *site, p lan.Packet) bool { return p.To.Addr() == s.partner }},
	{"wrong MTU", false, func(_ *site, p lan.Packet) bool { return p.IsLarge() }},
	{"forgotten connections", false, func(s *site, p lan.Packet) bool { return s.existing(p) }},
	{"lossy link", false, func(s *site, _ lan.Packet) bool { return s.rand.IntN(20) == 0 }},
}

// disturb goes through the faults again and again, on random servers. The last one is over well before the end.
func (t *Test) disturb(servers []*ensemble.Server) {
	r := rand.New(rand.NewPCG(t.seed, 0))
	order := slices.Clone(faults)
	for n := 0; ; n++ {
		at := t.line.began.Add(faultPeriod/3 + time.Duration(n)*faultPeriod)
		if at.Add(longestFault+aftermath).After(t.line.ended) || !t.sleep(time.Until(at)) {
			return
		}
		if n%len(order) == 0 {
			r.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		}
		f, pair := order[n%len(order)], r.Perm(len(servers))
		server, host := servers[pair[0]], t.Hosts[pair[0]]
		s := &site{server, host.Addr(), t.Hosts[pair[1]].Addr(), lan.Existing(), rand.New(rand.NewPCG(r.Uint64(), 0))}
		i := incident{name: f.name, server: server.ID, began: time.Now()}
		if f.link {
			i.partner = servers[pair[1]].ID
		}
		host.Drop(func(p lan.Packet) bool {
			sampling := int(p.From.Port()) == server.AdminPort || int(p.To.Port()) == server.AdminPort
			return (!sampling || betweenServers(p)) && f.drops(s, p)
		})
		t.sleep(shortestFault + time.Duration(r.Int64N(int64(longestFault-shortestFault))))
		host.Drop(nil)
		i.ended = time.Now()
		t.line.incidents = append(t.line.incidents, i)
		t.Logf("%s: %v, for %.0f s", i.began.UTC().Format(time.TimeOnly), i, i.ended.Sub(i.began).Seconds())
	}
}
