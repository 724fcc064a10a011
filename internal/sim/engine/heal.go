package engine

import (
	"slices"

	"gopherwood/internal/platform/member"
)

// heal ends the fault phase: everything works again, and soon everything has to be done and equal. What is damaged on a disk stays damaged.
func (s *Simulation) heal() {
	s.Log(0, lineHeals, 0, 0, 0)
	s.Calm, s.badUntil, s.TroubleAt = true, 0, s.Now
	s.each(func(l *link) {
		l.slowUntil = 0
		if l.blocked > 0 {
			l.blocked = 0
			l.release()
		}
	})
	for _, v := range s.Servers {
		v.slow = slowdown{}
		v.disk.disarm()
		v.disk.readErrorsUntil, v.disk.syncError, v.disk.lie = 0, false, writeTrue
		s.makeSpace(v, v.disk)
		if v.Process != nil {
			v.Process.stalled = 0
			if a := v.Process.applier; a != nil {
				a.slowUntil, a.hungUntil = 0, 0
			}
			v.Process.resume()
		} else {
			v.RestartIn(v.downtime())
		}
	}
	s.After(newRandom(s.script.seed, streamPlan, 1).Between(200, 2000)*millisecond, func() {
		s.quietSince = s.Now
		s.settleBy = s.Now + convergeWithin
		if s.script.mode == Beyond {
			s.settleBy = s.Now + beyondPatience
		}
		s.waitForPeace()
	})
}

// Quiet says that the clients have had enough.
func (s *Simulation) Quiet() bool { return s.quietSince > 0 }

// waitForPeace ends the simulation once everything is answered and equal.
func (s *Simulation) waitForPeace() {
	if c := s.ghost.conf(); c != nil && s.misplaced() {
		s.everybodyInPlace()
	}
	why := s.unrest()
	if why == "" {
		if s.barriersAsked {
			s.Stats.Whole++
			s.end()
			return
		}
		s.barriersAsked = true
		for _, v := range s.Servers {
			p := v.Process
			p.run(p.barrier)
		}
	}
	if s.Now > s.settleBy {
		if s.script.mode == Beyond {
			s.Stats.Halted++
			s.end()
			return
		}
		s.Fail("%d s after the last fault: %s\n%s", (s.Now-s.quietSince)/second, why, s.accounts())
	}
	s.After(50*millisecond, s.waitForPeace)
}

// end ends the simulation, with the clients' last word. The processes end, too: their servers' tasks would stay for ever, and with them all that there was.
func (s *Simulation) end() {
	s.done = true
	if s.service != nil {
		s.service.End()
	}
	for _, v := range s.Servers {
		v.Kill()
	}
}

// voterLost says whether some voter's disk is gone and its successor has not taken over.
func (s *Simulation) voterLost() bool {
	return slices.ContainsFunc(s.ghost.conf().GetVoters(), func(id uint64) bool { return s.of(id).raftID != member.ID(id) })
}

// misplaced says whether somebody votes or observes who did not at first, or is left over from before a disk was lost.
func (s *Simulation) misplaced() bool {
	c := s.ghost.conf()
	if len(c.GetVotersOutgoing()) > 0 || len(c.GetVoters())+len(c.GetLearners()) != len(s.Servers) {
		return true
	}
	return slices.ContainsFunc(c.GetVoters(), func(id uint64) bool { return s.of(id).observer }) ||
		slices.ContainsFunc(c.GetLearners(), func(id uint64) bool {
			v := s.of(id)
			return !v.observer || v.raftID != member.ID(id)
		})
}

// of is the server of a member of a configuration.
func (s *Simulation) of(id uint64) *Server { return s.Servers[member.ID(id).Server()-1] }
