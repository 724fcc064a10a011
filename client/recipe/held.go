package recipe

import (
	"context"
	"errors"
	"sync"

	"gopherwood/client"
	"gopherwood/zk"
)

// What ends the context of something that is held, besides what ends that of client.Client.Alive.
var (
	// ErrReleased is that it was released.
	ErrReleased = errors.New("recipe: released")
	// ErrRemoved is that somebody has deleted its node, or put another one in its place.
	ErrRemoved = errors.New("recipe: the node that held this lock or lease was deleted")
)

// Held is something that a session has: a lock, a lease, an office, a place in a group.
type Held struct {
	// Path is that of the node by which it is held.
	Path string
	// Token is higher than that of everybody who held the same before: the zxid of the node's creation.
	Token int64

	place *place
	turn  *Held // keeps others from taking leases of a semaphore; nil if there is none
	ctx   context.Context
	end   context.CancelCauseFunc

	mu    sync.Mutex
	watch *client.Watch // on the node; guarded by mu
}

// Context ends before anybody else can hold it, or with ErrMixed just after a recipe that ignores this holder has arrived.
// context.Cause says why.
func (h *Held) Context() context.Context { return h.ctx }

// Txn begins a transaction that is carried out only while this is held.
//
// A successor of a Group's member has the same path, so for a member Txn reads the node, and the transaction requires
// its present version: it also fails if the member's data is changed before it is committed. Commit it promptly. If the node
// is deleted in between and a new member then takes the free name, their versions may be equal.
func (h *Held) Txn() *client.Txn { return new(client.Txn).Check(h.Path, h.version()) }

// noVersion is a version that no node has: a check of it fails.
const noVersion = client.AnyVersion - 1

// version is the version at which the node proves that this is held.
func (h *Held) version() int32 {
	if errors.Is(context.Cause(h.ctx), ErrMixed) {
		return noVersion
	}
	if !h.place.named {
		return client.AnyVersion
	}
	for c := h.place.c; h.ctx.Err() == nil; {
		err := c.Sync(h.ctx, h.Path)
		if lost(c, err) {
			continue
		}
		if stat, _, failed := statOf(h.ctx, c, h.Path); err == nil && failed == nil && stat.Czxid == h.Token {
			return stat.Version
		}
		break
	}
	return noVersion
}

// Release ends the context, and gives it back. It waits until others can have it, for a short while; an error says that
// no server has answered yet. It may be called again.
func (h *Held) Release() error {
	h.end(ErrReleased)
	h.mu.Lock()
	w := h.watch
	h.watch = nil
	h.mu.Unlock()
	if w != nil {
		w.Stop()
	}
	err := h.place.leave()
	if h.turn != nil {
		err = errors.Join(err, h.turn.Release())
	}
	return err
}

// hold begins to hold what the node stands for.
func (p *place) hold(ctx context.Context) (*Held, error) {
	alive, end, err := p.c.Alive(ctx)
	if err != nil {
		return nil, err
	}
	h := &Held{Path: p.path(), place: p, ctx: alive, end: end}
	stat, err := h.look(ctx)
	if err != nil {
		end(err)
		return nil, err
	}
	h.Token = stat.Czxid
	return h, nil
}

// holdAmong is hold for as long as all users of the lock at dir see nodes of the scheme.
func (p *place) holdAmong(ctx context.Context, dir string, s *scheme) (*Held, error) {
	users, err := watchCensus(ctx, p.c, dir, s)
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

// guard ends the context when a recipe arrives that cannot see this holder, and so takes the lock as well.
func (h *Held) guard(users *census, dir string, s *scheme) {
	for {
		if users.await(h.ctx); h.ctx.Err() != nil {
			return
		}
		var err error
		if users, err = watchCensus(h.ctx, h.place.c, dir, s); err != nil {
			h.end(err)
			return
		}
	}
}

// look watches one's own node: whoever loses it holds nothing any more.
func (h *Held) look(ctx context.Context) (zk.Stat, error) {
	c := h.place.c
	for {
		stat, there, w, err := c.ExistsW(ctx, h.Path)
		switch {
		case lost(c, err):
			continue
		case err != nil:
			return stat, err
		case !there || stat.EphemeralOwner != c.SessionID():
			w.Stop()
			return stat, ErrRemoved
		}
		h.mu.Lock()
		h.watch = w
		over := h.ctx.Err() != nil
		h.mu.Unlock()
		if over {
			w.Stop()
			return stat, context.Cause(h.ctx)
		}
		w.Do(h.changed)
		return stat, nil
	}
}

// changed takes an event of one's own node.
func (h *Held) changed(client.Event) {
	if _, err := h.look(h.ctx); err != nil {
		h.end(err)
	}
}
