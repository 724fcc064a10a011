package server

import (
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
)

// A new tree is below tree.BaseLevel, and so are most that 0.5.0 has stored. A server raises it while it catches up, so
// that no request of its clients is applied at a lower level.

// raiseToBaseLevel proposes tree.BaseLevel. That needs no negotiation, because every member supports it.
func (s *Server) raiseToBaseLevel(w replica.Waiter) error {
	raise := tree.Command{Kind: tree.KindLevel, Level: tree.BaseLevel}
	return s.rep.TryPropose(raise.Append(nil), w)
}

// requireBaseLevel is for a caller that may be admitted before the server has caught up. What it proposes afterwards is
// applied at tree.BaseLevel, because the origin stream keeps its order.
func (s *Server) requireBaseLevel() error {
	if s.atBaseLevel.Load() {
		return nil
	}
	return s.raiseToBaseLevel(nil)
}
