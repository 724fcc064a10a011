package recipe

import (
	"context"
	"errors"
	"iter"

	"gopherwood/client"
	"gopherwood/zk"
)

// Election has one leader at a time. It works together with Curator's LeaderLatch or LeaderSelector, or with kazoo's
// Election. These three ignore each other, so set Names to the one in use: a leader that is joined by a recipe which
// cannot see it loses its office with ErrMixed.
type Election struct {
	Client *client.Client
	Path   string
	Names  Names    // who else stands
	ACL    []zk.ACL // of all nodes that are made; nil: open to everybody
}

// Leader is who leads.
type Leader struct {
	Value []byte // what was given to Campaign
	Token int64  // Held.Token of who leads; 0: nobody does
}

// Campaign waits until one leads. All see value: who it is, or where. Release of what it returns resigns.
func (e *Election) Campaign(ctx context.Context, value []byte) (*Held, error) {
	return e.line(value).enter(ctx, true)
}

// Try is Campaign that fails with ErrHeld if somebody else leads, or waits to.
func (e *Election) Try(ctx context.Context, value []byte) (*Held, error) {
	return e.line(value).enter(ctx, false)
}

func (e *Election) line(value []byte) *line {
	return (&Lock{Client: e.Client, Path: e.Path, Names: e.Names, Data: value, ACL: e.ACL}).line(useElection)
}

// Leader is who leads now.
func (e *Election) Leader(ctx context.Context) (Leader, error) {
	if err := e.Client.Sync(ctx, e.Path); err != nil {
		return Leader{}, err
	}
	l, w, err := e.look(ctx)
	if w != nil {
		w.Stop()
	}
	return l, err
}

// Observe yields who leads now and then each other one, also nobody, until ctx ends or there is an error. Whoever is slow
// to take them misses some, never the last.
func (e *Election) Observe(ctx context.Context) iter.Seq2[Leader, error] {
	return func(yield func(Leader, error) bool) {
		last := Leader{Token: -1}
		for {
			l, w, err := e.look(ctx)
			if err != nil {
				yield(Leader{}, err)
				return
			}
			if l.Token != last.Token {
				if !yield(l, nil) {
					w.Stop()
					return
				}
				last = l
			}
			if err := fired(ctx, w); err != nil {
				yield(Leader{}, err)
				return
			}
		}
	}
}

// look finds out who leads, with a watch that tells when to look again.
func (e *Election) look(ctx context.Context) (Leader, *client.Watch, error) {
	c := e.Client
	for {
		children, w, err := watchChildren(ctx, c, e.Path)
		if err == nil && w == nil { // nobody has ever stood
			_, there, w, err := c.ExistsW(ctx, e.Path)
			if lost(c, err) || there {
				if w != nil {
					w.Stop()
				}
				continue
			}
			return Leader{}, w, err
		}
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
		first := &all[0]
		for i := range all {
			if all[i].Before(first) {
				first = &all[i]
			}
		}
		value, stat, w, err := c.GetW(ctx, zk.Join(e.Path, first.Name)) // those behind it don't matter
		if errors.Is(err, zk.ErrNoNode) || lost(c, err) {
			continue
		}
		return Leader{value, stat.Czxid}, w, err
	}
}
