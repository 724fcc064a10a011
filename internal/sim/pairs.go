package sim

import (
	"fmt"
	"slices"
)

// faultPair is the two overlapping faults of a run of the profile Pairs. All timeouts are production's. A Service
// schedules them, and has the checks.
type faultPair [2]timedFault

// timedFault lasts from start to end, or repeats during that time. The checks regard what it hits as unusable
// throughout, also between repetitions.
type timedFault struct {
	kind         outage
	start, end   int64
	downUs, upUs int64 // of each repetition; upUs is 0 if the fault is continuous

	// The distances of victim and peer from the server that leads at the start.
	victimOffset, peerOffset int

	victim, peer *server // nil before the start; peer is the other end of a link
}

// outage is a kind of timedFault.
type outage int

const (
	outageCrash outage = iota
	outagePower
	outagePause
	outageIsolation
	outageStalledDisk
	outageFullDisk
	outageLink
	outageOneWayLink
	outageSlowDisk
	outageSlowLinks
	outageKinds
)

var outageNames = [outageKinds]string{
	"crash", "power loss", "pause", "isolation", "stalled disk", "full disk", "broken link", "one-way link",
	"slow disk", "slow links",
}

func (o outage) disablesServer() bool { return o <= outageFullDisk }
func (o outage) breaksLink() bool     { return o == outageLink || o == outageOneWayLink }
func (o outage) blocksDisk() bool     { return o == outageStalledDisk || o == outageFullDisk }

func drawFaultPair(seed uint64, servers int) *faultPair {
	r := newRandom(seed, streamPairs, 1)
	first := drawTimedFault(r, servers)
	first.start, first.end = episodeStart, episodeStart+r.between(pairFaultUs/2, pairFaultUs)
	other := drawTimedFault(r, servers)
	other.start = episodeStart + r.between(0, 1)*r.between(0, pairFaultUs/3)
	other.end = other.start + r.between(second, pairFaultUs)
	return &faultPair{first, other}
}

func drawTimedFault(r random, servers int) timedFault {
	f := timedFault{kind: outage(r.pick([]int{4, 2, 2, 3, 2, 1, 4, 2, 1, 1}))}
	if r.chance(0.6) { // the period is shorter than a session's timeout
		longest := pairSessionMs * millisecond * 2 / 5
		f.downUs, f.upUs = r.between(100*millisecond, longest), r.between(100*millisecond, longest)
	}
	follower := 1 + r.IntN(servers-1)
	switch r.pick([]int{3, 4, 2}) {
	case 0:
		f.peerOffset = follower
	case 1:
		f.victimOffset = follower
	default:
		f.victimOffset, f.peerOffset = follower, 1+follower%(servers-1)
	}
	return f
}

// end is when both faults are over.
func (p *faultPair) end() int64 { return max(p[0].end, p[1].end) }

// String tells what was drawn.
func (p *faultPair) String() string { return p[0].String() + "; " + p[1].String() }

// String tells what was drawn.
func (f *timedFault) String() string {
	text := fmt.Sprintf("%s at leader+%d", outageNames[f.kind], f.victimOffset)
	if f.kind.breaksLink() {
		text += fmt.Sprintf(" to leader+%d", f.peerOffset)
	}
	text += fmt.Sprintf(" from %d to %d ms", f.start/millisecond, f.end/millisecond)
	if f.upUs > 0 {
		text += fmt.Sprintf(", for %d ms of every %d", f.downUs/millisecond, (f.downUs+f.upUs)/millisecond)
	}
	return text
}

// pairFaults makes what was drawn a healthy ensemble with production's settings, for the profile Pairs.
func (p *params) pairFaults(r random, o *Options) {
	if o.Servers == 0 {
		p.servers = 3 + r.pick([]int{5, 1, 4})
	}
	p.makeHealthy()
	if p.servers == 4 {
		p.observers = 1
	}
	p.pairs, p.workload, p.downUs = true, "server", 50*millisecond
	p.faultPhase = drawFaultPair(o.Seed, p.servers).end() + recoverWithin + second
}

// NewFaultPair returns the faults of this run.
func (s *simulation) NewFaultPair() *faultPair { return drawFaultPair(s.script.seed, s.p.servers) }

// schedule lets each fault begin at its time. leader returns the server that leads then.
func (p *faultPair) schedule(s *simulation, leader func() *server) {
	for i := range p {
		f := &p[i]
		s.after(f.start-s.now, func() { f.begin(s, leader()) })
	}
}

// begin chooses the victim, and starts the fault.
func (f *timedFault) begin(s *simulation, leader *server) {
	at := func(offset int) *server { return s.servers[(int(leader.id)-1+offset)%len(s.servers)] }
	f.victim, f.peer = at(f.victimOffset), at(f.peerOffset)
	f.repeat(s)
}

func (f *timedFault) repeat(s *simulation) {
	us := f.end - s.now
	if us <= 0 {
		return
	}
	if f.upUs > 0 {
		us = min(us, f.downUs)
		s.after(f.downUs+f.upUs, func() { f.repeat(s) })
	}
	s.trace.add(traceLine{at: s.now, server: f.victim.id, format: lineFault, note: outageNames[f.kind]})
	f.inject(s, us)
}

// inject causes the fault once, for a given time.
func (f *timedFault) inject(s *simulation, us int64) {
	v, until := f.victim, s.now+us
	switch f.kind {
	case outageCrash:
		v.kill()
		v.restartIn(us)
	case outagePower:
		v.losePower()
		v.restartIn(us)
	case outagePause:
		if v.proc != nil && !v.proc.paused {
			v.proc.pause(us)
		}
	case outageIsolation:
		s.isolate(v, us)
	case outageStalledDisk:
		v.slow.stallUntil = max(v.slow.stallUntil, until)
	case outageFullDisk:
		if !v.disk.full {
			v.disk.fill(0)
			s.after(us, func() { s.makeSpace(v, v.disk) })
		}
	case outageLink:
		s.block([]*link{v.links[f.peer.id-1], f.peer.links[v.id-1]}, us)
	case outageOneWayLink:
		s.block([]*link{v.links[f.peer.id-1]}, us)
	case outageSlowDisk:
		v.slow.syncUs, v.slow.syncUntil = pairSlowUs, until
	case outageSlowLinks:
		v.slow.lagUs, v.slow.lagUntil = pairSlowUs/2, until
	}
}

// active returns the faults that have begun and not ended.
func (p *faultPair) active(now int64) activeFaults {
	var active activeFaults
	for i := range p {
		if f := &p[i]; f.victim != nil && now < f.end {
			active = append(active, f)
		}
	}
	return active
}

// activeFaults says what the servers could still do. Slowness takes nothing away.
type activeFaults []*timedFault

// connects reports whether two servers work and reach each other. They may be the same.
func (a activeFaults) connects(v, w *server) bool {
	return !slices.ContainsFunc(a, func(f *timedFault) bool {
		if f.kind.breaksLink() {
			return f.victim == v && f.peer == w || f.victim == w && f.peer == v
		}
		return f.kind.disablesServer() && (f.victim == v || f.victim == w)
	})
}

// spares reports whether a server and all of its links work.
func (a activeFaults) spares(v *server) bool {
	return a.connects(v, v) && !slices.ContainsFunc(a, func(f *timedFault) bool {
		return f.kind.breaksLink() && (f.victim == v || f.peer == v)
	})
}

// blocksDisk reports whether some disk takes no writes.
func (a activeFaults) blocksDisk() bool {
	return slices.ContainsFunc(a, func(f *timedFault) bool { return f.kind.blocksDisk() })
}

// reachesMajority reports whether a server is connected to a majority of the voters.
func (a activeFaults) reachesMajority(v *server, voters []*server) bool {
	count := 0
	for _, w := range voters {
		if a.connects(v, w) {
			count++
		}
	}
	return count > len(voters)/2
}

// leavesMajority reports whether some voter could lead.
func (a activeFaults) leavesMajority(voters []*server) bool {
	return slices.ContainsFunc(voters, func(v *server) bool { return a.reachesMajority(v, voters) })
}
