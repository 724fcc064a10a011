package engine

// faultPartition cuts the servers into two groups.
func (s *Simulation) faultPartition(v *Server) bool {
	return s.block(s.between(s.split(v), true, true), s.faults.Between(10, 1<<s.faults.IntN(14))*millisecond)
}

// faultOneWay cuts one direction between two groups.
func (s *Simulation) faultOneWay(v *Server) bool {
	there := s.faults.Chance(0.5)
	return s.block(s.between(s.split(v), there, !there), s.faults.Between(10, 1<<s.faults.IntN(14))*millisecond)
}

// faultFlap cuts and mends again and again, all of a group or one pair, faster than anybody's timeout or about as fast.
func (s *Simulation) faultFlap(v *Server) bool {
	links := s.between(s.split(v), true, s.faults.Chance(0.7))
	if len(links) > 0 && s.faults.Chance(0.5) {
		i := s.faults.IntN(len(links))
		links = links[i : i+1]
	}
	r, times := s.faults, 2+s.faults.IntN(20)
	down, up := s.faults.Between(1, 1<<s.faults.IntN(10))*millisecond, s.faults.Between(1, 1<<s.faults.IntN(10))*millisecond
	var again func()
	again = func() {
		if times--; times < 0 || s.Calm {
			return
		}
		d := 1 + r.About(down)
		s.block(links, d)
		s.After(d+1+r.About(up), again)
	}
	again()
	return len(links) > 0
}

// split draws who is on one side of a partition: the victim, and often some others.
func (s *Simulation) split(v *Server) []bool {
	side := make([]bool, len(s.Servers)+1)
	if s.faults.Chance(0.5) {
		for i := range side {
			side[i] = s.faults.Chance(0.5)
		}
	}
	side[v.ID] = true
	return side
}

// between is the links out of a side, into it, or both.
func (s *Simulation) between(side []bool, out, in bool) []*link {
	var links []*link
	s.each(func(l *link) {
		if a, b := side[l.from.ID], side[l.to.ID]; a && !b && out || b && !a && in {
			links = append(links, l)
		}
	})
	return links
}

// Isolate cuts a server off from all others for a while.
func (s *Simulation) Isolate(v *Server, us int64) {
	side := make([]bool, len(s.Servers)+1)
	side[v.ID] = true
	s.block(s.between(side, true, true), us)
}

// block lets nothing through some links for a while.
func (s *Simulation) block(links []*link, d int64) bool {
	for _, l := range links {
		if l.blocked++; l.blocked == 1 {
			s.Log(0, lineCut, uint64(l.from.ID), uint64(l.to.ID), 0)
		}
	}
	timeout := s.faults.Between(2000, 8000) * millisecond
	if d > timeout { // the connections do not live through it
		s.After(timeout, func() {
			for _, l := range links {
				if l.blocked > 0 {
					l.breakUp()
					s.Servers[l.to.ID-1].links[l.from.ID-1].breakUp()
				}
			}
		})
	}
	s.After(d, func() { s.unblock(links) })
	return len(links) > 0
}

func (s *Simulation) unblock(links []*link) {
	for _, l := range links {
		if l.blocked == 0 {
			continue // healed
		}
		if l.blocked--; l.blocked == 0 {
			s.Log(0, lineMended, uint64(l.from.ID), uint64(l.to.ID), 0)
			l.release()
		}
	}
}

// release sends on what a partition held up.
func (l *link) release() {
	held := l.held
	l.held = nil
	for _, frame := range held {
		l.transmit(frame)
	}
}

func (s *Simulation) faultBreakLink(v *Server) bool {
	any := false
	for _, l := range v.links {
		if l != nil && l.up() && s.faults.Chance(0.5) {
			any = true
			l.breakUp()
		}
	}
	return any
}

// pickLink is a link from the server or to it, nil if it is alone.
func (s *Simulation) pickLink(v *Server) *link {
	if len(s.Servers) < 2 {
		return nil
	}
	i := s.faults.IntN(len(s.Servers) - 1)
	if i >= int(v.ID)-1 {
		i++
	}
	if s.faults.Chance(0.5) {
		return s.Servers[i].links[v.ID-1]
	}
	return v.links[i]
}

// faultHalfOpen takes one end of a connection away: the other sends into it, without an error, until a timeout tells.
func (s *Simulation) faultHalfOpen(v *Server) bool {
	l := s.pickLink(v)
	if l == nil || !l.up() || l.silent {
		return false
	}
	s.Log(0, "the connection from server %d to %d is half open", uint64(l.from.ID), uint64(l.to.ID), 0)
	l.halfOpen = true
	number := l.number
	s.After(s.faults.Between(200, 8000)*millisecond, func() {
		if l.number == number && l.halfOpen {
			l.breakUp()
		}
	})
	return true
}

// faultSlowLink makes one link slow for a while: everything on it waits, and what follows waits behind it.
func (s *Simulation) faultSlowLink(v *Server) bool {
	l := s.pickLink(v)
	if l == nil {
		return false
	}
	l.slowBy, l.slowUntil = s.faults.Between(1, 1<<s.faults.IntN(9))*millisecond, s.Now+s.faults.Between(100, 6000)*millisecond
	s.Log(0, "the link from server %d to %d is slow by %d ms", uint64(l.from.ID), uint64(l.to.ID), uint64(l.slowBy/millisecond))
	return true
}

func (s *Simulation) faultBadNet(*Server) bool {
	s.badUntil = s.Now + s.faults.Between(10, 1<<s.faults.IntN(12))*millisecond
	s.Log(0, "the network is bad for %d ms", uint64((s.badUntil-s.Now)/millisecond), 0, 0)
	return true
}
