package recipe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"gopherwood/client"
	"gopherwood/zk"
)

// Group tracks group membership. Each member is an ephemeral node, named after the member, that holds a value of type
// T. It is compatible with Curator's GroupMember.
type Group[T any] struct {
	Client *client.Client
	Path   string
	Codec  Codec[T]
	ACL    []zk.ACL // for all created nodes; nil means unrestricted access
}

// Entry is a node's decoded value and its Stat. Err is set if the node could not be read or decoded.
type Entry[T any] struct {
	Value T
	Stat  zk.Stat
	Err   error
}

func entry[T any](c *Codec[T], data []byte, stat zk.Stat) Entry[T] {
	v, err := c.decode(data)
	return Entry[T]{v, stat, err}
}

// Join adds the caller to the group under name, until [Held.Release] or the end of the session. If another session has
// a member of that name, Join replaces it, so that a restarted process need not wait for its old session to expire. If
// the replaced member is still running, its context is canceled with [ErrRemoved].
func (g *Group[T]) Join(ctx context.Context, name string, value T) (*Held, error) {
	if zk.Base(name) != name {
		return nil, fmt.Errorf("recipe: %w: the member's name %q has a slash", zk.ErrBadArguments, name)
	}
	data, err := g.Codec.encode(value)
	if err != nil {
		return nil, err
	}
	p := &ownNode{c: g.Client, dir: g.Path, own: name, name: name, named: true}
	if err := zk.ValidatePath(p.path()); err != nil {
		return nil, err
	}
	h := (*Held)(nil)
	if err = g.take(ctx, p.path(), data); err == nil {
		h, err = p.hold(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, p.leave())
	}
	return h, nil
}

// take creates the member's node, replacing that of another session.
func (g *Group[T]) take(ctx context.Context, path string, data []byte) error {
	if err := checkData(data); err != nil {
		return err
	}
	c, o := g.Client, client.CreateOptions{Mode: zk.ModeEphemeral, ACL: g.ACL}
	for {
		_, err := createNode(ctx, c, path, data, o, zk.ModeContainer)
		if errors.Is(err, zk.ErrNodeExists) {
			err = g.takeOver(ctx, path, data, o)
			if errors.Is(err, zk.ErrNoNode) || errors.Is(err, zk.ErrBadVersion) {
				continue // it has changed meanwhile
			}
		}
		if !connectionLost(c, err) {
			return err
		}
	}
}

// takeOver makes a node that exists this session's.
func (g *Group[T]) takeOver(ctx context.Context, path string, data []byte, o client.CreateOptions) error {
	stat, there, err := g.Client.Exists(ctx, path)
	switch {
	case err != nil || !there:
		return cmp.Or(err, error(zk.ErrNoNode))
	case stat.EphemeralOwner == g.Client.SessionID(): // the response was lost, or this session has already joined
		_, err = g.Client.Set(ctx, path, data, client.AnyVersion)
	default:
		_, err = g.Client.Multi(ctx, replacement(path, stat.Version, data, o))
	}
	return err
}

// replacement returns a transaction that replaces the node at the given version. The new node gets the next version, so
// that the transactions of its predecessors (Held.Txn) fail.
func replacement(path string, version int32, data []byte, o client.CreateOptions) *client.Txn {
	t := new(client.Txn).Delete(path, version)
	if version < 0 || version >= maxInheritedVersion {
		return t.Create(path, data, o)
	}
	t.Create(path, nil, o)
	for range version {
		t.Set(path, nil, client.AnyVersion)
	}
	return t.Set(path, data, client.AnyVersion)
}

// Members returns the current members, keyed by name.
func (g *Group[T]) Members(ctx context.Context) (map[string]Entry[T], error) {
	if err := g.Client.Sync(ctx, g.Path); err != nil {
		return nil, err
	}
	names, err := childrenOf(ctx, g.Client, g.Path)
	if err != nil {
		return nil, err
	}
	return g.read(ctx, names)
}

func (g *Group[T]) read(ctx context.Context, names []string) (map[string]Entry[T], error) {
	for {
		members := make(map[string]Entry[T], len(names))
		pipe := g.Client.Pipeline()
		answers := make([]*client.Pending[client.Node], len(names))
		for i, name := range names {
			answers[i] = pipe.Get(ctx, zk.Join(g.Path, name))
		}
		var failed error
		for i, name := range names {
			n, err := answers[i].Wait(ctx)
			switch {
			case err == nil:
				members[name] = entry(&g.Codec, n.Data, n.Stat)
			case errors.Is(err, zk.ErrNoAuth):
				members[name] = Entry[T]{Err: err}
			case !errors.Is(err, zk.ErrNoNode): // it has left meanwhile
				failed = err
			}
		}
		if !connectionLost(g.Client, failed) {
			return members, failed
		}
	}
}

// Watch yields the current members, and again whenever one joins or leaves, until ctx is done or an error occurs. A
// slow consumer may miss intermediate states, but always gets the latest.
func (g *Group[T]) Watch(ctx context.Context) iter.Seq2[map[string]Entry[T], error] {
	return observe(ctx, func(ctx context.Context) (map[string]Entry[T], *client.Watch, error) {
		names, w, err := watchDirectory(ctx, g.Client, g.Path)
		if err != nil {
			return nil, nil, err
		}
		members, err := g.read(ctx, names)
		if err != nil {
			w.Stop()
			return nil, nil, err
		}
		return members, w, nil
	})
}
