package recipe

import (
	"context"
	"errors"
	"iter"
	"slices"

	"gopherwood/client"
	"gopherwood/internal/coord/locks/locknode"
	"gopherwood/zk"
)

// Election elects one leader among its candidates. It is compatible with Curator's LeaderLatch, Curator's
// LeaderSelector or kazoo's Election. These three ignore each other, so set Names to the one in use: if a candidate
// joins that cannot see the current leader, that leader loses leadership with [ErrMixed].
type Election struct {
	Client *client.Client
	Path   string
	Names  Names    // the naming convention shared with other candidates
	ACL    []zk.ACL // for all created nodes; nil means unrestricted access
}

// Leader describes the current leader of an [Election].
type Leader struct {
	Value []byte // the value that the leader passed to Campaign
	Token int64  // the leader's Held.Token; 0 if there is no leader
}

// Campaign blocks until the caller is elected, or ctx is done. Observers see value, typically the candidate's name or
// address. To resign, call [Held.Release].
func (e *Election) Campaign(ctx context.Context, value []byte) (*Held, error) {
	return e.lock(value).enter(ctx, useElection, true)
}

// Try is like Campaign, but fails with [ErrHeld] instead of waiting if there is another leader or candidate.
func (e *Election) Try(ctx context.Context, value []byte) (*Held, error) {
	return e.lock(value).enter(ctx, useElection, false)
}

func (e *Election) lock(value []byte) *Lock {
	return &Lock{Client: e.Client, Path: e.Path, Names: e.Names, Data: value, ACL: e.ACL}
}

// Leader returns the current leader, or the zero Leader if there is none.
func (e *Election) Leader(ctx context.Context) (Leader, error) {
	if err := e.Client.Sync(ctx, e.Path); err != nil {
		return Leader{}, err
	}
	l, w, err := e.watchLeader(ctx)
	if w != nil {
		w.Stop()
	}
	return l, err
}

// Observe yields the current leader and then each change of leader, until ctx is done or an error occurs. It yields the
// zero Leader while there is none. A slow consumer may miss intermediate leaders, but always gets the latest.
func (e *Election) Observe(ctx context.Context) iter.Seq2[Leader, error] {
	return func(yield func(Leader, error) bool) {
		last := int64(-1)
		for l, err := range observe(ctx, e.watchLeader) {
			if (err != nil || l.Token != last) && !yield(l, err) {
				return
			}
			last = l.Token
		}
	}
}

// watchLeader returns the current leader, and a watch that fires when it may have changed.
func (e *Election) watchLeader(ctx context.Context) (Leader, *client.Watch, error) {
	c := e.Client
	for {
		children, w, err := watchDirectory(ctx, c, e.Path)
		if err != nil {
			return Leader{}, nil, err
		}
		queue, err := countWaiters(children)
		if err != nil {
			w.Stop()
			return Leader{}, nil, err
		}
		all := queue.waiters
		if len(all) == 0 {
			return Leader{}, w, nil
		}
		w.Stop()
		// The numbers wrap around, as in Waiter.Before.
		first := slices.MinFunc(all, func(a, b locknode.Waiter) int { return int(a.Seq - b.Seq) })
		value, stat, w, err := c.GetW(ctx, zk.Join(e.Path, first.Name)) // later candidates do not matter
		if errors.Is(err, zk.ErrNoNode) || connectionLost(c, err) {
			continue
		}
		return Leader{value, stat.Czxid}, w, err
	}
}
