package replica

import (
	"context"
	"errors"
	"fmt"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// ErrNoSuccessor says that no other server can take over leadership.
var ErrNoSuccessor = errors.New("the new leader must be another voter that is connected and up to date")

// TransferLeadership hands leadership to the member whose log is furthest and waits until another leads.
func (r *Replica) TransferLeadership(ctx context.Context) error {
	return r.TransferLeadershipTo(ctx, 0)
}

// TransferLeadershipTo hands leadership to one server, which has to be a voter; 0 stands for any.
func (r *Replica) TransferLeadershipTo(ctx context.Context, server uint16) error {
	for round := 0; ; round++ {
		h, err := ask(ctx, r, func() handOver { return r.handOver(server, round%transferTicks == 0) })
		switch {
		case err != nil:
			return err
		case h.stuck && server != 0:
			return fmt.Errorf("replica: server %d can't take over leadership: %w", member.Number(server), ErrNoSuccessor)
		case h.stuck:
			return fmt.Errorf("replica: no server can take over leadership: %w", ErrNoSuccessor)
		case !h.mine && round == 0:
			return h.refused
		case !h.mine && h.known && server != 0 && h.leader != server:
			return h.refused
		case !h.mine && h.known:
			return nil
		}
		if !concurrent.Sleep(ctx, r.cfg.Tick) {
			return ctx.Err()
		}
	}
}

// handOver is how far the handing over of leadership is.
type handOver struct {
	mine, known bool   // who leads
	leader      uint16 // 0: nobody is known to
	stuck       bool   // nobody can take over
	refused     error
}

// handOver begins to hand leadership over, to any server if it is 0, if begin is set and this member leads.
func (r *Replica) handOver(server uint16, begin bool) handOver {
	if r.node == nil {
		return handOver{refused: r.notLeader()}
	}
	leader := r.node.Leadership().Leader
	h := handOver{mine: leader == r.dir.ID.RaftID, known: leader != 0, leader: leader.Server()}
	if !h.mine {
		h.refused = r.notLeader()
	}
	to := r.node.Transfer
	if server != 0 {
		to = func() bool { return r.node.TransferTo(server) }
	}
	h.stuck = h.mine && begin && !to() || !h.known && !r.node.QuorumConnected()
	return h
}
