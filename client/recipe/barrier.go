package recipe

import (
	"context"
	"errors"
	"slices"

	"gopherwood/client"
	"gopherwood/zk"
)

// Barrier holds up everybody who comes to it while it is there. Curator's DistributedBarrier and kazoo's Barrier are the same.
type Barrier struct {
	Client *client.Client
	Path   string
	ACL    []zk.ACL // of all nodes that are made; nil: open to everybody
}

// Set puts the barrier up, if it isn't.
func (b *Barrier) Set(ctx context.Context) error {
	for {
		err := createNode(ctx, b.Client, b.Path, nil, b.ACL)
		if errors.Is(err, zk.ErrNodeExists) {
			return nil
		}
		if !lost(b.Client, err) {
			return err
		}
	}
}

// createNode makes a node, and those above it if they are missing: who may make the one may not always make the others.
func createNode(ctx context.Context, c *client.Client, path string, data []byte, acl []zk.ACL) error {
	_, err := c.Create(ctx, path, data, client.CreateOptions{ACL: acl})
	if !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	if err := makeParents(ctx, c, zk.Parent(path), acl); err != nil {
		return err
	}
	_, err = c.Create(ctx, path, data, client.CreateOptions{ACL: acl})
	return err
}

// Lift takes it away, if it is there.
func (b *Barrier) Lift(ctx context.Context) error { return deleteNode(ctx, b.Client, b.Path) }

// Wait returns when there is no barrier.
func (b *Barrier) Wait(ctx context.Context) error {
	for {
		_, there, err := b.Client.Exists(ctx, b.Path)
		if err == nil && !there {
			return nil
		}
		if err == nil {
			err = gone(ctx, b.Client, b.Path)
		}
		if err != nil && !lost(b.Client, err) {
			return err
		}
	}
}

func deleteNode(ctx context.Context, c *client.Client, path string) error {
	for {
		err := c.Delete(ctx, path, client.AnyVersion)
		if errors.Is(err, zk.ErrNoNode) {
			return nil
		}
		if !lost(c, err) {
			return err
		}
	}
}

// DoubleBarrier has so many begin together and end together, as Curator's DistributedDoubleBarrier and kazoo's DoubleBarrier do.
// It is for one that takes part: each has one of its own. A path is good for one time: some may still be leaving when others come again.
type DoubleBarrier struct {
	Client  *client.Client
	Path    string
	Members int      // how many have to come
	ACL     []zk.ACL // of all nodes that are made; nil: open to everybody

	place *place // nil: not inside
}

// readyNode is there when all have come.
const readyNode = "ready"

// Enter waits until as many have come as there are members.
func (b *DoubleBarrier) Enter(ctx context.Context) error {
	_, own := kazooLock.base(useLock)
	p := &place{c: b.Client, dir: b.Path, own: own, parents: KazooNames.parents()}
	err := p.create(ctx, own, nil, client.CreateOptions{Mode: zk.ModeEphemeral, ACL: b.ACL})
	if err == nil {
		err = b.await(ctx)
	}
	if err != nil {
		return errors.Join(err, p.leave())
	}
	b.place = p
	return nil
}

// await waits for the others, or tells them that one is the last.
func (b *DoubleBarrier) await(ctx context.Context) error {
	ready := zk.Join(b.Path, readyNode)
	for {
		_, there, w, err := b.Client.ExistsW(ctx, ready)
		if lost(b.Client, err) {
			continue
		}
		if err != nil {
			return err
		}
		inside, err := b.inside(ctx)
		if err != nil || there || len(inside) >= b.Members {
			w.Stop()
			if err != nil || there {
				return err
			}
			_, err = b.Client.Create(ctx, ready, nil, client.CreateOptions{ACL: b.ACL})
			if err == nil || errors.Is(err, zk.ErrNodeExists) {
				return nil
			}
			if !lost(b.Client, err) {
				return err
			}
			continue
		}
		if err := fired(ctx, w); err != nil {
			return err
		}
	}
}

// inside are the nodes of those who are there, in the order of their names.
func (b *DoubleBarrier) inside(ctx context.Context) ([]string, error) {
	names, err := childrenOf(ctx, b.Client, b.Path)
	names = slices.DeleteFunc(names, func(name string) bool { return name == readyNode })
	slices.Sort(names)
	return names, err
}

// Leave waits until all have come to leave. The first by name waits for the others, and they for it.
func (b *DoubleBarrier) Leave(ctx context.Context) error {
	if b.place == nil {
		return errors.New("recipe: Leave without Enter")
	}
	for {
		inside, err := b.inside(ctx)
		if err != nil {
			return err
		}
		own := slices.Index(inside, b.place.name)
		switch {
		case len(inside) == 0 || len(inside) == 1 && own == 0:
			err := errors.Join(b.place.leaveUntil(ctx), deleteNode(ctx, b.Client, zk.Join(b.Path, readyNode)))
			b.place = nil
			return err
		case own == 0:
			err = gone(ctx, b.Client, zk.Join(b.Path, inside[len(inside)-1]))
		default:
			if err = b.place.leaveUntil(ctx); err == nil {
				err = gone(ctx, b.Client, zk.Join(b.Path, inside[0]))
			}
		}
		if err != nil {
			return err
		}
	}
}
