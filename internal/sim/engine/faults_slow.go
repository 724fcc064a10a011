package engine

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
	r := newRandom(s.seed, StreamSlowness, 0)
	if o.Profile != Mixed && o.Profile != Async && o.Profile != Durable || !r.Chance(0.4) {
		return
	}
	for range r.Between(1, 4) {
		kind := faultSlowDisks + r.IntN(faultKinds-faultSlowDisks)
		s.Faults = append(s.Faults, planned{at: r.Between(500*millisecond, s.params.FaultPhase), kind: kind, rand: r.Uint64()})
	}
	slices.SortStableFunc(s.Faults, func(a, b planned) int { return int(a.at - b.at) })
}

// victims are all servers, or else that one.
func (s *Simulation) victims(v *Server) []*Server {
	if s.faults.Chance(0.6) {
		return s.Servers
	}
	return []*Server{v}
}

func (s *Simulation) faultSlowDisks(v *Server) bool {
	each, until := s.faults.Between(20, 1<<(5+s.faults.IntN(7)))*millisecond, s.Now+s.faults.Between(500, 6000)*millisecond
	for _, w := range s.victims(v) {
		w.slow.syncUs, w.slow.syncUntil = each, until
		s.Log(w.ID, "has syncs of %d ms", uint64(each/millisecond), 0, 0)
	}
	return true
}

func (s *Simulation) faultSlowLinks(v *Server) bool {
	lag, until := s.faults.Between(10, 1<<(4+s.faults.IntN(6)))*millisecond, s.Now+s.faults.Between(500, 6000)*millisecond
	for _, w := range s.victims(v) {
		w.slow.lagUs, w.slow.lagUntil = lag, until
		s.Log(w.ID, "has links that take %d ms longer", uint64(lag/millisecond), 0, 0)
	}
	return true
}

// faultWrongClock sets a clock hours off, and corrects it a while later.
func (s *Simulation) faultWrongClock(v *Server) bool {
	v.stepClock(s.faults.Between(-12, 12)*hourMs, s.faults.Between(100, 5000)*millisecond)
	return true
}

func (v *Server) stepClock(byMs, forUs int64) {
	v.offsetMs += byMs
	v.sim.Log(v.ID, "has its clock set to %d", uint64(v.ClockMs()), 0, 0)
	v.sim.After(forUs, func() { v.offsetMs -= byMs })
}

// syncExtraUs is how much longer a sync takes that begins now.
func (v *Server) syncExtraUs() int64 {
	now, extra := v.sim.Now, int64(0)
	if now < v.slow.syncUntil {
		extra = v.slow.syncUs
	}
	return max(extra, v.slow.stallUntil-now)
}

// lagUs is how much longer a message takes that is sent now.
func (l *link) lagUs() (us int64) {
	for _, v := range [...]*Server{l.from, l.to} {
		if l.sim.Now < v.slow.lagUntil {
			us = max(us, v.slow.lagUs)
		}
	}
	return us
}

// throttle returns when a frame has arrived whose first byte does at a given time, and tells the receiver of its
// progress meanwhile, as the transport does.
func (l *link) throttle(at int64, size int) int64 {
	for _, v := range [...]*Server{l.from, l.to} {
		if l.sim.Now >= v.slow.rateUntil {
			continue
		}
		end, p, from := at+int64(size)*second/v.slow.rate, l.tp, l.from.raftID
		for at += progressUs; at < end; at += progressUs {
			p.At(at-l.sim.Now, func() { p.Node.Receiving(from) })
		}
		return end
	}
	return at
}
