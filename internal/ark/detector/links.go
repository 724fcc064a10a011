package detector

import (
	"cmp"
	"maps"
	"slices"

	"gopherwood/internal/ark/topology"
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
	clients           []string
	byClients         bool  // most clients can't reach it
	unreachable       bool  // a complaint is about the network
	stalled           bool  // writes are waiting now
	disks             []int // of this server, that are involved in stalls
}

func suspectOf(id uint16, links []link) suspect {
	s := suspect{id: id}
	for _, l := range links {
		var disk topology.Slot
		switch stall := cmp.Or(l.stall, &topology.Stall{}); id {
		case l.to:
			s.accusers, disk = append(s.accusers, l.from), stall.To
		case l.from:
			s.accused, disk = append(s.accused, l.to), stall.From
		default:
			continue
		}
		if l.stall == nil {
			s.unreachable = true
		} else {
			s.stalled, s.disks = s.stalled || l.present, append(s.disks, int(disk.Disk()))
		}
	}
	s.accusers, s.accused, s.disks = sortedSet(s.accusers), sortedSet(s.accused), sortedSet(s.disks)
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
	e := topology.Exclusion{Server: s.id, Disk: topology.AllDisks}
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
	for _, l := range links {
		ids = append(ids, l.from, l.to)
	}
	var candidates []suspect
	for _, id := range sortedSet(ids) {
		s := suspectOf(id, links)
		s.clients = sortedSet(clients[id])
		s.byClients = v.mostClients(slices.DeleteFunc(slices.Clone(s.clients), isBroken))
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

// compare orders suspects. Of the two ends of one broken link, it prefers the one that is already excluded, then one
// that is not the leader, and then the accused.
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
		cmp.Compare(b.weight(), a.weight()), prefer(a.id == d.excluded.Server, b.id == d.excluded.Server),
		prefer(a.id != d.self, b.id != d.self), cmp.Compare(len(b.accusers), len(a.accusers)), cmp.Compare(b.id, a.id))
}

// exclusionState is the exclusion in force.
type exclusionState struct {
	topology.Exclusion
	fault   Fault
	backoff *backoff
	present bool // the complaints continue
}

func (d *Detector) checkLinks(now int64, v View, verdict *Verdict) {
	suspects := d.suspects(now, v)
	d.review(now, v, suspects)
	faulty := slices.DeleteFunc(slices.Clone(suspects), func(s suspect) bool { return s.weight() == 0 || !s.present() })
	if widespread := len(faulty) > 1 && 2*len(faulty) >= len(d.live(now, v)); !widespread {
		d.act(now, v, faulty)
	}
	for _, s := range suspects {
		if s.id == d.self && s.weight() > 1 && (s.unreachable || s.byClients) {
			verdict.StepDown = true
		}
		switch {
		case s.id == d.excluded.Server:
		case s.present():
			if verdict.Faults = append(verdict.Faults, s.fault()); !slices.Contains(v.Servers, s.id) {
				verdict.Down = append(verdict.Down, topology.Exclusion{Server: s.id, Disk: topology.AllDisks})
			}
		case len(s.clients) > 0:
			f := Fault{Kind: Unreachable, Server: s.id, Disk: topology.AllDisks, Clients: s.clients}
			verdict.Faults = append(verdict.Faults, f)
		}
	}
	if verdict.Exclusion = d.excluded.Exclusion; d.excluded.Server != 0 {
		verdict.Faults = slices.Insert(verdict.Faults, 0, d.excluded.fault)
	}
	if e := d.lastExclusion; e.Server != 0 && e.Peer == 0 && (e.Exclusion == verdict.Exclusion || d.isOnTrial(now)) {
		verdict.Down = append(verdict.Down, e.Exclusion)
	}
}

// isOnTrial reports whether a server that was excluded repeatedly has only just been readmitted. The grace period of
// self-healing must not start again with each such attempt.
func (d *Detector) isOnTrial(now int64) bool {
	p := d.lastExclusion.backoff
	return p.repeats > 1 && now-p.ended < 2*d.times.HoldOff
}

// review widens the exclusion for new evidence, or ends it.
func (d *Detector) review(now int64, v View, suspects []suspect) {
	c := &d.excluded
	if c.Server == 0 {
		return
	}
	c.backoff.ended, c.present = now, false
	if i := slices.IndexFunc(suspects, func(s suspect) bool { return s.id == c.Server && s.present() }); i >= 0 {
		e := suspects[i].exclusion()
		if e.Disk != c.Disk {
			c.Disk = topology.AllDisks
		}
		if e.Peer != c.Peer {
			c.Peer = 0
		}
		c.present, c.fault = true, suspects[i].fault()
		c.fault.Excluded, c.fault.Disk = true, c.Disk
		d.lastExclusion = *c
	}
	down := now-d.servers[c.Server].heard > d.times.MaxPatience
	if down || !slices.Contains(v.Servers, c.Server) || (!c.present && now >= c.backoff.until) {
		*c = exclusionState{}
	}
}

// act excludes the first faulty server that has replicas, unless another one is excluded for as good a reason.
func (d *Detector) act(now int64, v View, faulty []suspect) {
	for _, s := range faulty {
		c, e := &d.excluded, s.exclusion()
		outranks := e.Peer == 0 && (c.Peer != 0 || (!c.present && (s.unreachable || s.byClients)))
		switch {
		case s.id == c.Server:
			return
		case !slices.Contains(v.Servers, s.id) || !d.isLive(now, s.id):
		case e.Peer != 0 && !s.stalled: // one server's complaint counts only if it holds up writes
		case c.Server == 0 || outranks:
			*c = exclusionState{e, s.fault(),
				d.beginBackoff(now, backoffKey{kind: Unreachable, server: s.id}, d.times.HoldOff), true}
			c.fault.Excluded = true
			d.lastExclusion = *c
			return
		}
	}
}
