package detector

import (
	"cmp"
	"maps"
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// Stalled records replicas that wait for their successors.
func (d *Detector) Stalled(now int64, stalls []topology.Stall) {
	for _, s := range stalls {
		seen, known := d.stalls[s]
		if !known || (now-seen.last > d.times.Settle && seen.last-seen.since < d.times.Settle) {
			seen.since = now
		}
		d.stalls[s] = span{seen.since, now}
	}
}

// link is a complaint of one server about another.
type link struct {
	from, to uint16
	stall    *topology.Stall // nil: the server can't be reached
	present  bool            // otherwise it is a stall that has ended
}

// brokenLinks returns the complaints of servers that have lasted, and by server the client hosts that can't reach it.
// It also returns the hosts that miss several servers, and so are probably at fault themselves.
func (d *Detector) brokenLinks(now, settle int64) (links []link, clients map[uint16][]string, brokenHosts []string) {
	clients = make(map[uint16][]string)
	d.eachObserver(func(w Observer, complaints []lasting) {
		var missed []uint16
		isSteady := func(id uint16) bool { return d.isSteady(now, d.observers[w].at, id) }
		for _, c := range complaints {
			if c.Kind == Unreachable && now-c.since >= settle && (c.Server == d.self || isSteady(c.Server)) {
				missed = append(missed, c.Server)
			}
		}
		if w.Server == 0 && len(missed) > 1 {
			brokenHosts = append(brokenHosts, w.Host)
		}
		for _, id := range missed {
			switch {
			case w.Server == 0:
				clients[id] = append(clients[id], w.Host)
			case isSteady(w.Server) || (id == d.self && len(missed) == 1): // which explains its silence
				links = append(links, link{from: w.Server, to: id, present: true})
			}
		}
	})
	maps.DeleteFunc(d.stalls, func(_ topology.Stall, s span) bool { return now-s.last > stallMemory*d.times.Settle })
	for _, s := range slices.SortedFunc(maps.Keys(d.stalls), func(a, b topology.Stall) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	}) {
		from, to, seen := s.From.Server(), s.To.Server(), d.stalls[s]
		if seen.last-seen.since >= settle && d.isLive(now, from) && d.isLive(now, to) {
			links = append(links, link{from, to, &s, now-seen.last <= d.times.Settle})
		}
	}
	return links, clients, brokenHosts
}

// suspect is a server with all the complaints that involve it.
type suspect struct {
	id                uint16
	accusers, accused []uint16
	current           []uint16 // those of them that have trouble with it now
	clients           []string
	byClients         bool  // the writes of most clients wait for it
	unreachable       bool  // a complaint is about the network
	stalled           bool  // writes are waiting now
	disks             []int // of this server, that are involved in stalls
}

func suspectOf(id uint16, links []link) suspect {
	s := suspect{id: id}
	for _, l := range links {
		var disk topology.Slot
		peer := l.from
		switch stall := cmp.Or(l.stall, &topology.Stall{}); id {
		case l.to:
			s.accusers, disk = append(s.accusers, l.from), stall.To
		case l.from:
			s.accused, disk, peer = append(s.accused, l.to), stall.From, l.to
		default:
			continue
		}
		if l.present {
			s.current = append(s.current, peer)
		}
		if l.stall == nil {
			s.unreachable = true
		} else {
			s.stalled, s.disks = s.stalled || l.present, append(s.disks, int(disk.Disk()))
		}
	}
	s.accusers, s.accused, s.disks = sortedSet(s.accusers), sortedSet(s.accused), sortedSet(s.disks)
	s.current = sortedSet(s.current)
	return s
}

func (s *suspect) peers() []uint16 { return sortedSet(slices.Concat(s.accusers, s.accused)) }

// weight counts the independent parties that have trouble with the server. Most clients count as two.
func (s *suspect) weight() int {
	if s.byClients {
		return len(s.peers()) + 2
	}
	return len(s.peers())
}

// present reports whether anything is wrong now.
func (s *suspect) present() bool { return s.unreachable || s.stalled || s.byClients }

// exclusion returns the smallest one that ends the complaints.
func (s *suspect) exclusion() topology.Exclusion {
	e := topology.Exclusion{Server: s.id, Disk: topology.AllDisks, Unreachable: s.unreachable}
	if !s.unreachable && !s.byClients && len(s.disks) == 1 {
		e.Disk = s.disks[0]
	}
	if s.weight() == 1 {
		e.Peer = s.peers()[0]
	}
	return e
}

func (s *suspect) fault() Fault {
	f := Fault{Kind: Unreachable, Server: s.id, Disk: s.exclusion().Disk, Servers: s.accusers, Avoid: s.weight() > 1}
	f.Blocking = s.stalled
	switch {
	case len(s.accused) > len(s.accusers) && !s.byClients:
		f.Kind, f.Servers = Isolated, s.accused
	case !s.unreachable && !s.byClients:
		f.Kind = Stalled
	default:
		f.Clients = s.clients
	}
	return f
}

// suspects returns a small set of servers that all complaints involve, the one with the most first.
func (d *Detector) suspects(now int64, v View) (all []suspect) {
	links, clients, brokenHosts := d.brokenLinks(now, max(d.times.Settle, d.settleUnderLoad(now, v)))
	brokenHosts = sortedSet(brokenHosts)
	isBroken := func(host string) bool { _, found := slices.BinarySearch(brokenHosts, host); return found }
	ids := slices.Collect(maps.Keys(clients))
	// Without one server, others become the heads of its chains, which must not stop the writes of other clients.
	missed := slices.DeleteFunc(slices.Clone(ids), func(id uint16) bool {
		return !slices.ContainsFunc(clients[id], func(host string) bool { return !isBroken(host) })
	})
	for _, l := range links {
		ids = append(ids, l.from, l.to)
	}
	var candidates []suspect
	for _, id := range sortedSet(ids) {
		s := suspectOf(id, links)
		s.clients = sortedSet(clients[id])
		s.byClients = slices.Equal(missed, []uint16{id}) && v.mostClients(slices.DeleteFunc(d.blockedHosts(id), isBroken))
		candidates = append(candidates, s)
	}
	slices.SortStableFunc(candidates, d.compare)
	for _, c := range candidates {
		s := suspectOf(c.id, links) // without what the earlier ones explain
		if s.clients, s.byClients = c.clients, c.byClients; s.weight() > 0 || len(s.clients) > 0 {
			all = append(all, s)
		}
		links = slices.DeleteFunc(links, func(l link) bool { return l.from == c.id || l.to == c.id })
	}
	return all
}

// settleUnderLoad is how long complaints must last while heartbeats are late everywhere. Servers that can't reach the
// leader are silent too, so their silence must not delay its handover.
func (d *Detector) settleUnderLoad(now int64, v View) int64 {
	return d.usualSilence(now, View{Servers: d.live(now, v)})
}

// compare orders suspects, by the present trouble of servers before that of the past and of clients. Of the two ends of
// one broken link, it prefers the one that is already excluded, then one that is not the leader, and then the accused.
func (d *Detector) compare(a, b suspect) int {
	prefer := func(x, y bool) int {
		switch {
		case x == y:
			return 0
		case x:
			return -1
		}
		return 1
	}
	return cmp.Or(
		cmp.Compare(len(b.current), len(a.current)), cmp.Compare(b.weight(), a.weight()),
		prefer(d.isExcluded(a.id), d.isExcluded(b.id)),
		prefer(a.id != d.self, b.id != d.self), cmp.Compare(len(b.accusers), len(a.accusers)), cmp.Compare(b.id, a.id))
}
