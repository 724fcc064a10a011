package recipe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"gopherwood/client"
	"gopherwood/zk"
)

// Semaphore is a distributed counting semaphore that admits up to Leases holders. All clients must use the same value
// of Leases.
type Semaphore struct {
	Client *client.Client
	Path   string
	Leases int      // the maximum number of concurrent holders
	Names  Names    // the convention shared with other users: Curator's InterProcessSemaphoreV2 or kazoo's Semaphore
	Data   []byte   // stored in the holder's node
	ACL    []zk.ACL // for all created nodes; nil means unrestricted access
}

// ErrLeases means that the semaphore was created with a different number of leases. Only kazoo's convention records
// that number.
var ErrLeases = errors.New("recipe: the semaphore was created with a different number of leases")

// Acquire blocks until a lease is acquired, or ctx is done. Contenders queue, and only the first watches for a free
// lease.
func (s *Semaphore) Acquire(ctx context.Context) (*Held, error) {
	if s.Leases < 1 {
		return nil, fmt.Errorf("recipe: a semaphore with %d leases can never be acquired", s.Leases)
	}
	scheme, err := s.scheme(ctx)
	if err == nil && scheme == kazooSemaphore {
		err = s.makeKazoo(ctx)
	}
	if err != nil {
		return nil, err
	}
	pool := leasePool{c: s.Client, dir: s.Path, scheme: scheme, data: s.Data, acl: s.ACL}
	return pool.takeOne(ctx, s.Leases)
}

// scheme returns the naming scheme to use.
func (s *Semaphore) scheme(ctx context.Context) (*scheme, error) {
	there, err := listContenders(ctx, s.Client, s.Path)
	if err != nil {
		return nil, err
	}
	scheme, err := s.Names.choose(useLease, there)
	if scheme != kazooSemaphore {
		return scheme, err
	}
	children, err := childrenOf(ctx, s.Client, s.Path)
	if slices.Contains(children, curatorLocks) || slices.Contains(children, curatorLeases) { // kazoo would count them as leases
		return nil, fmt.Errorf("%w: the semaphore %s", ErrMixed, s.Path)
	}
	return scheme, err
}

// makeKazoo creates the node that stores the number of leases, or checks the number in an existing one.
func (s *Semaphore) makeKazoo(ctx context.Context) error {
	err := createNode(ctx, s.Client, s.Path, []byte(strconv.Itoa(s.Leases)), s.ACL)
	if !errors.Is(err, zk.ErrNodeExists) && !connectionLost(s.Client, err) {
		return err
	}
	data, _, err := s.Client.Get(ctx, s.Path)
	if n, bad := strconv.Atoi(string(data)); err == nil && bad == nil && n != s.Leases {
		return fmt.Errorf("%w: %d, not %d", ErrLeases, n, s.Leases)
	}
	return err
}

// watchChildren returns a node's children and a watch on them. Both are nil if the node does not exist.
func watchChildren(ctx context.Context, c *client.Client, dir string) ([]string, *client.Watch, error) {
	for {
		children, _, w, err := c.ChildrenW(ctx, dir)
		switch {
		case errors.Is(err, zk.ErrNoNode):
			return nil, nil, nil
		case !connectionLost(c, err):
			return children, w, err
		}
	}
}

// watchDirectory is watchChildren, except that for a missing node it returns a watch on its creation.
func watchDirectory(ctx context.Context, c *client.Client, dir string) ([]string, *client.Watch, error) {
	for {
		children, w, err := watchChildren(ctx, c, dir)
		if err != nil || w != nil {
			return children, w, err
		}
		switch _, there, w, err := c.ExistsW(ctx, dir); {
		case there: // it was created meanwhile
			w.Stop()
		case !connectionLost(c, err):
			return nil, w, err
		}
	}
}
