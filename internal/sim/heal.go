package sim

import (
	"slices"

	"gopherwood/internal/platform/member"
)

// heal ends the fault phase: everything works again, and soon everything has to be done and equal. What is damaged on a disk stays damaged.
func (s *simulation) heal() {
	s.log(0, lineHeals, 0, 0, 0)
	s.calm, s.badUntil, s.troubleAt = true, 0, s.now
	s.each(func(l *link) {
		l.slowUntil = 0
		if l.blocked > 0 {
			l.blocked = 0
			l.release()
		}
	})
	for _, v := range s.servers {
		v.slow = slowdown{}
		v.disk.disarm()
		v.disk.readErrorsUntil, v.disk.syncError, v.disk.lie = 0, false, writeTrue
		s.makeSpace(v, v.disk)
		if v.proc != nil {
			v.proc.stalled = 0
			if a := v.proc.applier; a != nil {
				a.slowUntil, a.hungUntil = 0, 0
			}
			v.proc.resume()
		} else {
			v.restartIn(v.downtime())
		}
	}
	s.after(newRandom(s.script.seed, streamPlan, 1).between(200, 2000)*millisecond, func() {
		s.quietSince = s.now
		s.settleBy = s.now + convergeWithin
		if s.script.mode == Beyond {
			s.settleBy = s.now + beyondPatience
		}
		s.waitForPeace()
	})
}

// quiet says that the clients have had enough.
func (s *simulation) quiet() bool { return s.quietSince > 0 }

// waitForPeace ends the simulation once everything is answered and equal.
func (s *simulation) waitForPeace() {
	if c := s.ghost.conf(); c != nil && s.misplaced() {
		s.everybodyInPlace()
	}
	why := s.unrest()
	if why == "" {
		if s.barriersAsked {
			s.stats.Whole++
			s.end()
			return
		}
		s.barriersAsked = true
		for _, v := range s.servers {
			p := v.proc
			p.run(p.barrier)
		}
	}
	if s.now > s.settleBy {
		if s.script.mode == Beyond {
			s.stats.Halted++
			s.end()
			return
		}
		s.fail("%d s after the last fault: %s\n%s", (s.now-s.quietSince)/second, why, s.accounts())
	}
	s.after(50*millisecond, s.waitForPeace)
}

// end ends the simulation, with the clients' last word. The processes end, too: their servers' tasks would stay for ever, and with them all that there was.
func (s *simulation) end() {
	s.done = true
	if s.service != nil {
		s.service.End()
	}
	for _, v := range s.servers {
		v.kill()
	}
}

// voterLost says whether some voter's disk is gone and its successor has not taken over.
func (s *simulation) voterLost() bool {
	return slices.ContainsFunc(s.ghost.conf().GetVoters(), func(id uint64) bool { return s.of(id).raftID != member.ID(id) })
}

// misplaced says whether somebody votes or observes who did not at first, or is left over from before a disk was lost.
func (s *simulation) misplaced() bool {
	c := s.ghost.conf()
	if len(c.GetVotersOutgoing()) > 0 || len(c.GetVoters())+len(c.GetLearners()) != len(s.servers) {
		return true
	}
	return slices.ContainsFunc(c.GetVoters(), func(id uint64) bool { return s.of(id).observer }) ||
		slices.ContainsFunc(c.GetLearners(), func(id uint64) bool {
			v := s.of(id)
			return !v.observer || v.raftID != member.ID(id)
		})
}

// of is the server of a member of a configuration.
func (s *simulation) of(id uint64) *server { return s.servers[member.ID(id).Server()-1] }
