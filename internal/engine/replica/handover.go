package replica

import (
	"context"
	"errors"
	"fmt"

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
	round := -1 // the loop's
	return r.poll(ctx, func() error {
		round++
		return r.handOver(server, round)
	})
}

// handOver is one round of a transfer. It begins the transfer anew now and then, while this member leads.
func (r *Replica) handOver(server uint16, round int) error {
	if r.node == nil {
		return r.notLeader()
	}
	begin := r.node.Transfer
	if server != 0 {
		begin = func() bool { return r.node.TransferTo(server) }
	}
	leader := r.node.Leadership().Leader
	mine := leader == r.dir.ID.RaftID
	switch stuck := mine && round%transferTicks == 0 && !begin() || leader == 0 && !r.node.QuorumConnected(); {
	case stuck && server != 0:
		return fmt.Errorf("replica: server %d can't take over leadership: %w", member.Number(server), ErrNoSuccessor)
	case stuck:
		return fmt.Errorf("replica: no server can take over leadership: %w", ErrNoSuccessor)
	case mine, leader == 0 && round > 0:
		return errNotYet
	case round == 0, server != 0 && leader.Server() != server:
		return r.notLeader()
	}
	return nil
}
