package sim

import "slices"

// slowdown is what makes a server slower for a while. It outlasts the server's processes.
type slowdown struct {
	syncUs, syncUntil int64 // every sync takes that long
	stallUntil        int64 // no sync ends before
	lagUs, lagUntil   int64 // every message to or from it takes that much longer
	rate, rateUntil   int64 // bytes per second of each link to or from it
}

// planSlowness adds faults that hit all servers at once to some seeds. Their source of chance is their own.
func (s *Script) planSlowness(o *Options) {
	r := newRandom(s.seed, streamSlowness, 0)
	if o.Profile != Mixed && o.Profile != Async && o.Profile != Durable || !r.chance(0.4) {
		return
	}
	for range r.between(1, 4) {
		kind := faultSlowDisks + r.IntN(faultKinds-faultSlowDisks)
		s.faults = append(s.faults, planned{at: r.between(500*millisecond, s.params.faultPhase), kind: kind, rand: r.Uint64()})
	}
	slices.SortStableFunc(s.faults, func(a, b planned) int { return int(a.at - b.at) })
}

// victims are all servers, or else that one.
func (s *simulation) victims(v *server) []*server {
	if s.faults.chance(0.6) {
		return s.servers
	}
	return []*server{v}
}

func (s *simulation) faultSlowDisks(v *server) bool {
	each, until := s.faults.between(20, 1<<(5+s.faults.IntN(7)))*millisecond, s.now+s.faults.between(500, 6000)*millisecond
	for _, w := range s.victims(v) {
		w.slow.syncUs, w.slow.syncUntil = each, until
		s.log(w.id, "has syncs of %d ms", uint64(each/millisecond), 0, 0)
	}
	return true
}

func (s *simulation) faultSlowLinks(v *server) bool {
	lag, until := s.faults.between(10, 1<<(4+s.faults.IntN(6)))*millisecond, s.now+s.faults.between(500, 6000)*millisecond
	for _, w := range s.victims(v) {
		w.slow.lagUs, w.slow.lagUntil = lag, until
		s.log(w.id, "has links that take %d ms longer", uint64(lag/millisecond), 0, 0)
	}
	return true
}

// faultWrongClock sets a clock hours off, and corrects it a while later.
func (s *simulation) faultWrongClock(v *server) bool {
	v.stepClock(s.faults.between(-12, 12)*hourMs, s.faults.between(100, 5000)*millisecond)
	return true
}

func (v *server) stepClock(byMs, forUs int64) {
	v.offsetMs += byMs
	v.sim.log(v.id, "has its clock set to %d", uint64(v.clockMs()), 0, 0)
	v.sim.after(forUs, func() { v.offsetMs -= byMs })
}

// syncExtraUs is how much longer a sync takes that begins now.
func (v *server) syncExtraUs() int64 {
	now, extra := v.sim.now, int64(0)
	if now < v.slow.syncUntil {
		extra = v.slow.syncUs
	}
	return max(extra, v.slow.stallUntil-now)
}

// lagUs is how much longer a message takes that is sent now.
func (l *link) lagUs() (us int64) {
	for _, v := range [...]*server{l.from, l.to} {
		if l.sim.now < v.slow.lagUntil {
			us = max(us, v.slow.lagUs)
		}
	}
	return us
}

// throttle returns when a frame has arrived whose first byte does at a given time, and tells the receiver of its
// progress meanwhile, as the transport does.
func (l *link) throttle(at int64, size int) int64 {
	for _, v := range [...]*server{l.from, l.to} {
		if l.sim.now >= v.slow.rateUntil {
			continue
		}
		end, p, from := at+int64(size)*second/v.slow.rate, l.tp, l.from.raftID
		for at += progressUs; at < end; at += progressUs {
			p.at(at-l.sim.now, func() { p.node.Receiving(from) })
		}
		return end
	}
	return at
}
