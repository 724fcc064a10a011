package migration

import (
	"context"
	"errors"
	"io"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/task"
	"gopherwood/zk"
)

// What an operator does with the say that a ZooKeeper ensemble has, or is to have again. All of it is the leader's.

// ErrNotLeader is what a server answers that doesn't lead.
var ErrNotLeader = errors.New("this server is not the leader")

// errNotFollowing is for an operator who wants to take over from nobody.
var errNotFollowing = errors.New("this ensemble follows no ZooKeeper; start its servers with --follow (follow) and empty data directories")

// TakeOver has this ensemble decide in ZooKeeper's place, once a majority of ZooKeeper's servers is down (package follow).
func (m *Migration) TakeOver(ctx context.Context, patience time.Duration, p follow.Processes) error {
	if m.cfg.Readiness.LeaderTerm.Load() == 0 {
		return ErrNotLeader
	}
	f, err := m.Follower()
	if err != nil {
		return err
	}
	if _, state, _ := m.Following(); state.Elected {
		return f.Conclude(ctx, patience, p)
	}
	return f.Switch(ctx, patience, p)
}

// TakeOverRest has this ensemble decide in the place of a ZooKeeper that was alone and is stopped, with what it had not sent.
func (m *Migration) TakeOverRest(rest io.Reader, down func(member.Line) bool) error {
	if m.cfg.Readiness.LeaderTerm.Load() == 0 {
		return ErrNotLeader
	}
	f, err := m.Follower()
	if err != nil {
		return err
	}
	return f.Finish(rest, down)
}

// Join has the servers here take part in deciding at ZooKeeper, so that a change of its members can hand over to them; or not.
// It lasts for follow.JoinLease.
func (m *Migration) Join(on bool) error {
	f, err := m.Follower()
	if err != nil {
		return err
	}
	f.RenewJoin()
	c := tree.Command{Kind: tree.KindJoin}
	if on {
		c.Offset = 1
	}
	return m.proposeAsLeader(&c)
}

// Follower is this server's part in following, while ZooKeeper is the source of truth.
func (m *Migration) Follower() (*follow.Follower, error) {
	if f := m.following.follower.Load(); f != nil && m.following.on.Load() {
		return f, nil
	}
	return nil, errNotFollowing
}

// CanFollow says whether this server knows whom to follow.
func (m *Migration) CanFollow() bool { return m.following.follower.Load() != nil }

// GiveBack ends all writing, so that ZooKeeper can go on with what is here. With its voters as server.N lines those that follow have the
// say again at once, and heir leads them; clients here only wait. Without them clients are let go, and none is served until somebody
// leads there who has everything.
func (m *Migration) GiveBack(voters string, heir uint8) error {
	if heir != 0 && !m.CanFollow() {
		return errors.New("this server was started without --follow (follow), so it could not follow ZooKeeper again")
	}
	if m.cfg.Readiness.LeaderTerm.Load() == 0 {
		return ErrNotLeader
	}
	if err := m.cfg.Ensemble.RequireBaseLevel(); err != nil {
		return err
	}
	return m.proposeAsLeader(&tree.Command{Kind: tree.KindReturn, Source: voters, Via: heir})
}

// LeadAgain undoes GiveBack.
func (m *Migration) LeadAgain() error {
	if _, state, on := m.Following(); !on || !state.Pending {
		return errors.New("this ensemble has not been rolled back, so there is nothing to undo")
	}
	return m.proposeAsLeader(&tree.Command{Kind: tree.KindLead})
}

// proposeAsLeader proposes what only a leader may decide, and waits for what comes of it.
func (m *Migration) proposeAsLeader(c *tree.Command) error {
	if c.Term = m.cfg.Readiness.LeaderTerm.Load(); c.Term == 0 {
		return ErrNotLeader
	}
	done := make(chan error, 1)
	err := m.cfg.Ensemble.Propose(c.Append(nil), outcome(func(code zk.Code, err error) {
		if err == nil && code != zk.OK {
			err = errors.New("not allowed in the current migration state; see migrate status")
		}
		task.Post(m.cfg.Runner, done, err)
	}))
	if err != nil {
		return err
	}
	if err, ok := task.Receive(m.cfg.Runner, done, m.cfg.HandshakeTimeout); ok {
		return err
	}
	return errors.New("timed out waiting for a quorum; check migrate status before retrying")
}
