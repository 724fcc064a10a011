package recipe

import (
	"context"
	"fmt"
	"slices"

	"gopherwood/client"
	"gopherwood/internal/coord/locks/locknode"
	"gopherwood/zk"
)

// contenders describes the users of a lock's path. They all belong to one family of recipes.
type contenders struct {
	waiters []locknode.Waiter
	family  *locknode.Family // nil if the path is unused
	witness string           // a node of that family

	watches []*client.Watch // fire when this may be out of date
}

// countWaiters identifies the queued waiters among a node's children.
func countWaiters(children []string) (*contenders, error) {
	n := new(contenders)
	for _, name := range children {
		if w, ok := locknode.Identify(name); ok {
			if err := n.add(w.Family, name); err != nil {
				return nil, err
			}
			n.waiters = append(n.waiters, w)
		}
	}
	return n, nil
}

// add records a node, and fails if it belongs to a second family.
func (n *contenders) add(f *locknode.Family, name string) error {
	if n.family != nil && n.family != f {
		return fmt.Errorf("%w: %q and %q", ErrMixed, n.witness, name)
	}
	n.family, n.witness = f, name
	return nil
}

// admits fails if the current contenders would ignore a node of scheme s.
func (n *contenders) admits(s *scheme) error {
	if n.family != nil && n.family != s.family {
		return n.mixed()
	}
	return nil
}

func (n *contenders) mixed() error { return fmt.Errorf("%w: found %q", ErrMixed, n.witness) }

// lister lists a node's children; none if it does not exist.
type lister func(dir string) ([]string, error)

// listContenders returns the contenders on a path.
func listContenders(ctx context.Context, c *client.Client, dir string) (*contenders, error) {
	return count(ctx, c, dir, func(dir string) ([]string, error) { return childrenOf(ctx, c, dir) })
}

// watchContenders is like listContenders, but sets watches, which the caller ends with await or stop. It fails unless
// all contenders recognize s.
func watchContenders(ctx context.Context, c *client.Client, dir string, s *scheme) (*contenders, error) {
	var armed contenders
	n, err := count(ctx, c, dir, func(dir string) ([]string, error) {
		children, w, err := watchChildren(ctx, c, dir)
		if w != nil {
			armed.watches = append(armed.watches, w)
		}
		return children, err
	})
	if err == nil {
		err = n.admits(s)
	}
	if err != nil {
		armed.stop()
		return nil, err
	}
	n.watches = armed.watches
	return n, nil
}

// count collects the waiters below dir, and the leases of a semaphore there.
func count(ctx context.Context, c *client.Client, dir string, list lister) (*contenders, error) {
	children, err := list(dir)
	if err != nil {
		return nil, err
	}
	n, err := countWaiters(children)
	if err == nil && slices.Contains(children, curatorLeases) {
		err = n.addCuratorLease(dir, list)
	}
	if err == nil {
		err = n.addKazooLease(ctx, c, dir, children)
	}
	return n, err
}

// addCuratorLease looks for a lease in the leases directory. The directory alone proves nothing, as it outlives the
// leases.
func (n *contenders) addCuratorLease(dir string, list lister) error {
	leases, err := list(zk.Join(dir, curatorLeases))
	for _, name := range leases {
		if w, ok := locknode.Identify(name); ok && w.Family == locknode.CuratorLease {
			return n.add(curatorSemaphore.family, curatorLeases+"/"+name)
		}
	}
	return err
}

// addKazooLease looks for an ephemeral child named by a UUID. A persistent one may be the path of another lock.
func (n *contenders) addKazooLease(ctx context.Context, c *client.Client, dir string, children []string) error {
	for _, name := range children {
		if len(name) != kazooLeaseLength || !locknode.IsHex(name) {
			continue
		}
		stat, there, err := statOf(ctx, c, zk.Join(dir, name))
		switch {
		case err != nil || there && stat.EphemeralOwner == 0:
			return err
		case there:
			return n.add(kazooSemaphore.family, name)
		}
	}
	return nil
}

// await waits until the contenders may have changed or ctx is done, and stops the watches.
func (n *contenders) await(ctx context.Context) {
	defer n.stop()
	var events [2]<-chan client.Event // of the path, and of Curator's leases
	for i, w := range n.watches {
		events[i] = w.Events()
	}
	select {
	case <-events[0]:
	case <-events[1]:
	case <-ctx.Done():
	}
}

func (n *contenders) stop() {
	for _, w := range n.watches {
		w.Stop()
	}
}
