package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gopherwood/internal/engine/membership"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// Reconfigure makes target the ensemble, all of it, and waits until the change is complete: a server that is a member
// and not named leaves, except for guests, who may stay.
func (r *Replica) Reconfigure(ctx context.Context, target []Member) error {
	return r.ChangeMembers(ctx, func([]Member) ([]Member, error) { return target, nil })
}

// ChangeMembers calls change with the present ensemble, each server once and without guests, and then does what
// Reconfigure does with what change returns.
func (r *Replica) ChangeMembers(ctx context.Context, change func(present []Member) ([]Member, error)) error {
	patience, pause := max(changePatienceTicks*r.cfg.Tick, r.cfg.SyncLimit/2), maxHeartbeatTicks*r.cfg.Tick
	target, err := retry(ctx, r, patience, pause, func() attempt[[]Member] { return r.attemptChange(change) })
	if err != nil {
		return err
	}
	want := listOfMembers(target)
	return r.poll(ctx, func() error { return r.changeOutcome(want) })
}

// attemptChange runs on the loop goroutine.
func (r *Replica) attemptChange(change func([]Member) ([]Member, error)) (a attempt[[]Member]) {
	if r.node == nil || r.node.Held() || !r.node.Leadership().Mine {
		a.err = r.notLeader()
	} else if a.value, a.err = change(r.ensemble()); a.err != nil {
		return a
	} else {
		a.err = r.reconfigure(a.value)
	}
	_, absent := errors.AsType[*NotSyncedError](a.err)
	other, refused := errors.AsType[*NotLeaderError](a.err)
	a.mayPass = absent || refused && other.Leader.ServerID == 0 || errors.Is(a.err, ErrReconfigInProgress)
	return a
}

// changeOutcome is errNotYet while the last change is open. A leader that is deposed may lose the change that
// it has proposed. Loop goroutine.
func (r *Replica) changeOutcome(want membership.List) error {
	switch l := r.node.Leadership(); {
	case !r.node.Changed():
		return errNotYet
	case l.Mine && l.Term == r.shapedIn, want.SameRoles(r.lists.members):
		return nil
	case !r.node.Current():
		return errNotYet
	}
	return r.notLeader()
}

// BeginReconfigure is the first half of Reconfigure: it does not wait for the change. done is called once, with nil if
// the change is proposed, and with the error otherwise; on the loop goroutine, or on another one if the replica is
// closed. A MembersObserver learns when the change is made.
func (r *Replica) BeginReconfigure(target []Member, done func(error)) {
	r.call(func() {
		if r.node == nil || r.node.Held() {
			done(r.notLeader())
			return
		}
		done(r.reconfigure(target))
	}, func() { done(ErrClosed) })
}

// reconfigure is node's on the loop goroutine. Once somebody has said who the members are, a restored server no longer
// does so by itself (reform).
func (r *Replica) reconfigure(target []Member) error {
	err := r.proposeMembers(slices.Clone(target))
	switch err {
	case nil:
		r.shapedIn = r.node.Leadership().Term
	case ErrNotLeader:
		return r.notLeader()
	}
	return err
}

// proposeMembers is node.Reconfigure, but makes no voter of a server that the leader cannot connect to.
func (r *Replica) proposeMembers(target []peer.Member) error {
	for _, m := range target {
		votes := func(o peer.Member) bool { return o.ServerID == m.ServerID && !o.Learner }
		promoted := !m.Observer && r.node.Leadership().Mine && !slices.ContainsFunc(r.node.State().Members(), votes)
		if promoted && r.transport != nil && r.transport.ConnectsOnlyOutwards(m.ServerID) {
			return fmt.Errorf("replica: server %d cannot vote, because the leader cannot connect to its peer port; "+
				"open that port, or keep it as an observer%.0w",
				member.Number(m.ServerID), &NotSyncedError{Servers: []uint16{m.ServerID}})
		}
	}
	return r.node.Reconfigure(target)
}

// ensemble is every server that is not a guest, once: as a voter if one of its incarnations is. Loop goroutine.
func (r *Replica) ensemble() []Member {
	var all []Member
	for _, voters := range []bool{true, false} {
		for _, m := range r.node.State().Members() {
			known := slices.ContainsFunc(all, func(k Member) bool { return k.ServerID == m.ServerID })
			if m.Learner != voters && !known && (voters || m.Observer) {
				all = append(all, m)
			}
		}
	}
	return all
}
