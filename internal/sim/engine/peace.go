package engine

import (
	"fmt"
	"strings"
)

// unrest says what is not yet as it has to be after the faults; nothing if all is well.
func (s *Simulation) unrest() string {
	if s.ghost.conf() == nil {
		return "no configuration is known"
	}
	for _, v := range s.Servers {
		p := v.Process
		switch {
		case p == nil:
			return fmt.Sprintf("server %d is down", v.ID)
		case p.Node == nil:
			return fmt.Sprintf("server %d has not joined", v.ID)
		case p.done != p.seq || p.pending > 0:
			return fmt.Sprintf("server %d has been told of its commands up to %d of %d", v.ID, p.done, p.seq)
		case p.barriers > 0:
			return fmt.Sprintf("server %d waits for %d barriers", v.ID, p.barriers)
		case p.unanswered():
			return fmt.Sprintf("server %d waits for the answer to a question", v.ID)
		case p.restoring:
			return fmt.Sprintf("server %d is restoring a snapshot", v.ID)
		case p.applier != nil && p.audit.views > 0:
			return fmt.Sprintf("server %d has %d open views", v.ID, p.audit.views)
		case p.checked != s.ghost.maxIndex:
			return fmt.Sprintf("server %d is at index %d, and %d was applied somewhere", v.ID, p.checked, s.ghost.maxIndex)
		}
	}
	if s.service != nil {
		if why := s.service.Unrest(); why != "" {
			return why
		}
	}
	if s.voterLost() {
		return "a voter whose disk is gone has not been replaced"
	}
	if s.misplaced() {
		return fmt.Sprintf("the configuration is still %v", s.ghost.conf())
	}
	if s.contest != nil {
		return s.contest.unrest()
	}
	return ""
}

// unanswered says whether a question of the server has waited for long. It asks all the time, so some are always new.
func (p *Process) unanswered() bool {
	for _, since := range p.questions { // any order
		if p.sim.Now-since > second {
			return true
		}
	}
	return false
}

// accounts is what each server says of itself, for a report.
func (s *Simulation) accounts() string {
	var b strings.Builder
	for _, v := range s.Servers {
		p := v.Process
		if p == nil || p.Node == nil {
			fmt.Fprintf(&b, "server %d (%x): no node\n", v.ID, v.raftID)
			continue
		}
		fmt.Fprintf(&b, "server %d: %+v\n  told %d of %d, %d pending, %d barriers, %d appends, writing %v\n", v.ID, p.Node.Status(), p.done, p.seq, p.pending, p.barriers, p.appends, p.writing)
	}
	return b.String()
}
