package engine

import (
	"fmt"
	"slices"
)

// FaultPair is the two overlapping faults of a run of the profile Pairs. All timeouts are production's. A Service
// schedules them, and has the checks.
type FaultPair [2]TimedFault

// TimedFault lasts from start to end, or repeats during that time. The checks regard what it hits as unusable
// throughout, also between repetitions.
type TimedFault struct {
	Kind         Outage
	start, end   int64
	downUs, UpUs int64 // of each repetition; UpUs is 0 if the fault is continuous

	// The distances of victim and peer from the server that leads at the start.
	VictimOffset, PeerOffset int

	victim, peer *Server // nil before the start; peer is the other end of a link
}

// Outage is a kind of TimedFault.
type Outage int

const (
	OutageCrash Outage = iota
	OutagePower
	OutagePause
	OutageIsolation
	OutageStalledDisk
	OutageFullDisk
	OutageLink
	OutageOneWayLink
	OutageSlowDisk
	OutageSlowLinks
	outageKinds
)

var outageNames = [outageKinds]string{
	"crash", "power loss", "pause", "isolation", "stalled disk", "full disk", "broken link", "one-way link",
	"slow disk", "slow links",
}

func (o Outage) disablesServer() bool { return o <= OutageFullDisk }
func (o Outage) breaksLink() bool     { return o == OutageLink || o == OutageOneWayLink }
func (o Outage) blocksDisk() bool     { return o == OutageStalledDisk || o == OutageFullDisk }

// DrawFaultPair returns the two overlapping faults that a seed gives an ensemble of that many servers.
func DrawFaultPair(seed uint64, servers int) *FaultPair {
	r := newRandom(seed, streamPairs, 1)
	first := drawTimedFault(r, servers)
	first.start, first.end = EpisodeStart, EpisodeStart+r.Between(pairFaultUs/2, pairFaultUs)
	other := drawTimedFault(r, servers)
	other.start = EpisodeStart + r.Between(0, 1)*r.Between(0, pairFaultUs/3)
	other.end = other.start + r.Between(second, pairFaultUs)
	return &FaultPair{first, other}
}

func drawTimedFault(r Random, servers int) TimedFault {
	f := TimedFault{Kind: Outage(r.Pick([]int{4, 2, 2, 3, 2, 1, 4, 2, 1, 1}))}
	if r.Chance(0.6) { // the period is shorter than a session's timeout
		longest := PairSessionMs * millisecond * 2 / 5
		f.downUs, f.UpUs = r.Between(100*millisecond, longest), r.Between(100*millisecond, longest)
	}
	follower := 1 + r.IntN(servers-1)
	switch r.Pick([]int{3, 4, 2}) {
	case 0:
		f.PeerOffset = follower
	case 1:
		f.VictimOffset = follower
	default:
		f.VictimOffset, f.PeerOffset = follower, 1+follower%(servers-1)
	}
	return f
}

// End is when both faults are over.
func (p *FaultPair) End() int64 { return max(p[0].end, p[1].end) }

// String tells what was drawn.
func (p *FaultPair) String() string { return p[0].String() + "; " + p[1].String() }

// String tells what was drawn.
func (f *TimedFault) String() string {
	text := fmt.Sprintf("%s at leader+%d", outageNames[f.Kind], f.VictimOffset)
	if f.Kind.breaksLink() {
		text += fmt.Sprintf(" to leader+%d", f.PeerOffset)
	}
	text += fmt.Sprintf(" from %d to %d ms", f.start/millisecond, f.end/millisecond)
	if f.UpUs > 0 {
		text += fmt.Sprintf(", for %d ms of every %d", f.downUs/millisecond, (f.downUs+f.UpUs)/millisecond)
	}
	return text
}

// pairFaults makes what was drawn a healthy ensemble with production's settings, for the profile Pairs.
func (p *Params) pairFaults(r Random, o *Options) {
	if o.Servers == 0 {
		p.servers = 3 + r.Pick([]int{5, 1, 4})
	}
	p.makeHealthy()
	if p.servers == 4 {
		p.Observers = 1
	}
	p.Pairs, p.Workload, p.downUs = true, "server", 50*millisecond
	p.FaultPhase = DrawFaultPair(o.Seed, p.servers).End() + RecoverWithin + second
}

// NewFaultPair returns the faults of this run.
func (s *Simulation) NewFaultPair() *FaultPair { return DrawFaultPair(s.script.seed, s.Params.servers) }

// Schedule lets each fault begin at its time. leader returns the server that leads then.
func (p *FaultPair) Schedule(s *Simulation, leader func() *Server) {
	for i := range p {
		f := &p[i]
		s.After(f.start-s.Now, func() { f.begin(s, leader()) })
	}
}

// begin chooses the victim, and starts the fault.
func (f *TimedFault) begin(s *Simulation, leader *Server) {
	at := func(offset int) *Server { return s.Servers[(int(leader.ID)-1+offset)%len(s.Servers)] }
	f.victim, f.peer = at(f.VictimOffset), at(f.PeerOffset)
	f.repeat(s)
}

func (f *TimedFault) repeat(s *Simulation) {
	us := f.end - s.Now
	if us <= 0 {
		return
	}
	if f.UpUs > 0 {
		us = min(us, f.downUs)
		s.After(f.downUs+f.UpUs, func() { f.repeat(s) })
	}
	s.trace.add(traceLine{at: s.Now, server: f.victim.ID, format: lineFault, note: outageNames[f.Kind]})
	f.inject(s, us)
}

// inject causes the fault once, for a given time.
func (f *TimedFault) inject(s *Simulation, us int64) {
	v, until := f.victim, s.Now+us
	switch f.Kind {
	case OutageCrash:
		v.Kill()
		v.RestartIn(us)
	case OutagePower:
		v.LosePower()
		v.RestartIn(us)
	case OutagePause:
		if v.Process != nil && !v.Process.Paused {
			v.Process.pause(us)
		}
	case OutageIsolation:
		s.Isolate(v, us)
	case OutageStalledDisk:
		v.slow.stallUntil = max(v.slow.stallUntil, until)
	case OutageFullDisk:
		if !v.disk.full {
			v.disk.fill(0)
			s.After(us, func() { s.makeSpace(v, v.disk) })
		}
	case OutageLink:
		s.block([]*link{v.links[f.peer.ID-1], f.peer.links[v.ID-1]}, us)
	case OutageOneWayLink:
		s.block([]*link{v.links[f.peer.ID-1]}, us)
	case OutageSlowDisk:
		v.slow.syncUs, v.slow.syncUntil = pairSlowUs, until
	case OutageSlowLinks:
		v.slow.lagUs, v.slow.lagUntil = pairSlowUs/2, until
	}
}

// Active returns the faults that have begun and not ended.
func (p *FaultPair) Active(now int64) ActiveFaults {
	var active ActiveFaults
	for i := range p {
		if f := &p[i]; f.victim != nil && now < f.end {
			active = append(active, f)
		}
	}
	return active
}

// ActiveFaults says what the servers could still do. Slowness takes nothing away.
type ActiveFaults []*TimedFault

// connects reports whether two servers work and reach each other. They may be the same.
func (a ActiveFaults) connects(v, w *Server) bool {
	return !slices.ContainsFunc(a, func(f *TimedFault) bool {
		if f.Kind.breaksLink() {
			return f.victim == v && f.peer == w || f.victim == w && f.peer == v
		}
		return f.Kind.disablesServer() && (f.victim == v || f.victim == w)
	})
}

// Spares reports whether a server and all of its links work.
func (a ActiveFaults) Spares(v *Server) bool {
	return a.connects(v, v) && !slices.ContainsFunc(a, func(f *TimedFault) bool {
		return f.Kind.breaksLink() && (f.victim == v || f.peer == v)
	})
}

// BlocksDisk reports whether some disk takes no writes.
func (a ActiveFaults) BlocksDisk() bool {
	return slices.ContainsFunc(a, func(f *TimedFault) bool { return f.Kind.blocksDisk() })
}

// ReachesMajority reports whether a server is connected to a majority of the voters.
func (a ActiveFaults) ReachesMajority(v *Server, voters []*Server) bool {
	count := 0
	for _, w := range voters {
		if a.connects(v, w) {
			count++
		}
	}
	return count > len(voters)/2
}

// LeavesMajority reports whether some voter could lead.
func (a ActiveFaults) LeavesMajority(voters []*Server) bool {
	return slices.ContainsFunc(voters, func(v *Server) bool { return a.ReachesMajority(v, voters) })
}
