package recipe

import (
	"context"
	"errors"
	"sync"

	"gopherwood/client"
	"gopherwood/zk"
)

// Causes with which the context of a [Held] is canceled, in addition to those of [client.Client.Alive].
var (
	// ErrReleased means that Release was called.
	ErrReleased = errors.New("recipe: released")
	// ErrRemoved means that the holder's node was deleted or replaced.
	ErrRemoved = errors.New("recipe: the node that held this lock or lease was deleted")
)

// Held represents ownership of a lock, a semaphore lease, the leadership of an election, or membership in a group.
type Held struct {
	// Path is the path of the holder's ephemeral node.
	Path string
	// Token is a fencing token: it is greater than that of every earlier holder. It is the zxid that created the node.
	Token int64

	node      *ownNode
	leaseLock *Held // keeps others from taking leases of a semaphore; may be nil
	ctx       context.Context
	end       context.CancelCauseFunc
	following sync.WaitGroup // of follow
}

// Context returns a context that is canceled before another client can become the holder. The exception is an
// incompatible recipe that ignores this holder: the context is then canceled with [ErrMixed] just after that recipe
// arrives. Use context.Cause to get the reason.
func (h *Held) Context() context.Context { return h.ctx }

// Txn returns a transaction that commits only while the caller is still the holder.
//
// A [Group] member shares its path with any successor, so for a member Txn reads the node and makes the transaction
// conditional on its current version. The transaction then also fails if the member's data changes before the commit.
// Commit it promptly: if the node is deleted and a new member takes the name in between, the versions may match.
func (h *Held) Txn() *client.Txn { return new(client.Txn).Check(h.Path, h.version()) }

// noVersion is a version that no node has: a check of it fails.
const noVersion = client.AnyVersion - 1

// version returns the node version that proves ownership.
func (h *Held) version() int32 {
	if errors.Is(context.Cause(h.ctx), ErrMixed) {
		return noVersion
	}
	if !h.node.named {
		return client.AnyVersion
	}
	c := h.node.c
	if h.ctx.Err() != nil || retry(c, func() error { return c.Sync(h.ctx, h.Path) }) != nil {
		return noVersion
	}
	if stat, _, err := statOf(h.ctx, c, h.Path); err == nil && stat.Czxid == h.Token {
		return stat.Version
	}
	return noVersion
}

// Release cancels the context and gives up ownership. It waits up to two seconds for the node to be deleted; if no
// server responds in time, it returns an error and keeps trying in the background. It is safe to call more than once.
func (h *Held) Release() error {
	h.end(ErrReleased)
	h.following.Wait() // so the watch is removed before the node, whose deletion would fire it
	err := h.node.leave()
	if h.leaseLock != nil {
		err = errors.Join(err, h.leaseLock.Release())
	}
	return err
}

// hold returns a Held for the node, and starts watching it.
func (p *ownNode) hold(ctx context.Context) (*Held, error) {
	alive, end, err := p.c.Alive(ctx)
	if err != nil {
		return nil, err
	}
	h := &Held{Path: p.path(), node: p, ctx: alive, end: end}
	stat, w, err := h.watchNode(ctx)
	if err != nil {
		end(err)
		return nil, err
	}
	h.Token = stat.Czxid
	h.following.Go(func() { h.follow(w) }) // it ends with the context
	return h, nil
}

// holdAmong is like hold, but ownership lasts only while all contenders at dir recognize nodes of scheme s.
func (p *ownNode) holdAmong(ctx context.Context, dir string, s *scheme) (*Held, error) {
	users, err := watchContenders(ctx, p.c, dir, s)
	if err != nil {
		return nil, err
	}
	h, err := p.hold(ctx)
	if err != nil {
		users.stop()
		return nil, err
	}
	go h.guard(users, dir, s) // it ends with the context
	return h, nil
}

// guard cancels the context when a recipe arrives that cannot see this holder, and so takes the lock as well.
func (h *Held) guard(users *contenders, dir string, s *scheme) {
	for {
		if users.await(h.ctx); h.ctx.Err() != nil {
			return
		}
		var err error
		if users, err = watchContenders(h.ctx, h.node.c, dir, s); err != nil {
			h.end(err)
			return
		}
	}
}

// watchNode sets a watch on the holder's node. It returns ErrRemoved if the session no longer owns the node.
func (h *Held) watchNode(ctx context.Context) (zk.Stat, *client.Watch, error) {
	stat, there, w, err := watchStat(ctx, h.node.c, h.Path)
	switch {
	case err != nil:
		return stat, nil, err
	case !there || stat.EphemeralOwner != h.node.c.SessionID():
		err = ErrRemoved
	case h.ctx.Err() != nil:
		err = context.Cause(h.ctx)
	default:
		return stat, w, nil
	}
	w.Stop()
	return stat, nil, err
}

// follow cancels the context when the holder's node, which w watches, is deleted or replaced.
func (h *Held) follow(w *client.Watch) {
	for awaitEvent(h.ctx, w) == nil {
		var err error
		if _, w, err = h.watchNode(h.ctx); err != nil {
			h.end(err)
			return
		}
	}
}
