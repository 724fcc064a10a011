package recipe

import (
	"context"
	"errors"
	"slices"

	"gopherwood/client"
	"gopherwood/zk"
)

// Barrier blocks all waiters for as long as its node exists. It is compatible with Curator's DistributedBarrier and
// kazoo's Barrier.
type Barrier struct {
	Client *client.Client
	Path   string
	ACL    []zk.ACL // for all created nodes; nil means unrestricted access
}

// Set raises the barrier. It does nothing if the barrier is already set.
func (b *Barrier) Set(ctx context.Context) error {
	return retry(b.Client, func() error {
		_, err := createNode(ctx, b.Client, b.Path, nil, client.CreateOptions{ACL: b.ACL}, zk.ModeContainer)
		return ignore(zk.ErrNodeExists, err)
	})
}

// Lift removes the barrier and releases all waiters. It does nothing if the barrier is not set.
func (b *Barrier) Lift(ctx context.Context) error { return deleteNode(ctx, b.Client, b.Path) }

// Wait blocks until the barrier is not set, or ctx is done.
func (b *Barrier) Wait(ctx context.Context) error {
	for {
		if _, there, err := statOf(ctx, b.Client, b.Path); err != nil || !there {
			return err
		}
		if err := awaitNodeChange(ctx, b.Client, b.Path); err != nil {
			return err
		}
	}
}

// DoubleBarrier makes a fixed number of participants start and finish a computation together. It is compatible with
// Curator's DistributedDoubleBarrier and kazoo's DoubleBarrier.
//
// Each participant needs its own DoubleBarrier value. Use a path for one round only: some participants may still be
// leaving when others enter again.
type DoubleBarrier struct {
	Client  *client.Client
	Path    string
	Members int      // the number of participants to wait for
	ACL     []zk.ACL // for all created nodes; nil means unrestricted access

	node *ownNode // nil outside the barrier
}

// readyNode is created when all participants have entered.
const readyNode = "ready"

// Enter blocks until Members participants have entered.
func (b *DoubleBarrier) Enter(ctx context.Context) error {
	_, own := kazooLock.base(useLock)
	p := &ownNode{c: b.Client, dir: b.Path, own: own, parents: KazooNames.parents()}
	err := p.create(ctx, own, nil, client.CreateOptions{Mode: zk.ModeEphemeral, ACL: b.ACL})
	if err == nil {
		err = b.await(ctx)
	}
	if err != nil {
		return errors.Join(err, p.leave())
	}
	b.node = p
	return nil
}

// await waits for the other participants. The last to arrive creates readyNode.
func (b *DoubleBarrier) await(ctx context.Context) error {
	ready := zk.Join(b.Path, readyNode)
	for {
		_, there, w, err := watchStat(ctx, b.Client, ready)
		if err != nil {
			return err
		}
		inside, err := b.participants(ctx)
		if err != nil || there || len(inside) >= b.Members {
			w.Stop()
			if err != nil || there {
				return err
			}
			_, err = b.Client.Create(ctx, ready, nil, client.CreateOptions{ACL: b.ACL})
			if !connectionLost(b.Client, err) {
				return ignore(zk.ErrNodeExists, err)
			}
			continue
		}
		if err := awaitEvent(ctx, w); err != nil {
			return err
		}
	}
}

// participants returns the sorted node names of the participants that have entered.
func (b *DoubleBarrier) participants(ctx context.Context) ([]string, error) {
	names, err := childrenOf(ctx, b.Client, b.Path)
	names = slices.DeleteFunc(names, func(name string) bool { return name == readyNode })
	slices.Sort(names)
	return names, err
}

// Leave blocks until all participants have called Leave. The participant with the lowest node name waits for all
// others, and they wait for it.
func (b *DoubleBarrier) Leave(ctx context.Context) error {
	if b.node == nil {
		return errors.New("recipe: Leave without Enter")
	}
	for {
		inside, err := b.participants(ctx)
		if err != nil {
			return err
		}
		own := slices.Index(inside, b.node.name)
		switch {
		case len(inside) == 0 || len(inside) == 1 && own == 0:
			err := errors.Join(b.node.leaveUntil(ctx), deleteNode(ctx, b.Client, zk.Join(b.Path, readyNode)))
			b.node = nil
			return err
		case own == 0:
			err = awaitNodeChange(ctx, b.Client, zk.Join(b.Path, inside[len(inside)-1]))
		default:
			if err = b.node.leaveUntil(ctx); err == nil {
				err = awaitNodeChange(ctx, b.Client, zk.Join(b.Path, inside[0]))
			}
		}
		if err != nil {
			return err
		}
	}
}
