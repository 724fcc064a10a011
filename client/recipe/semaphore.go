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

// Semaphore is a lock that so many may have at a time. All who use it have to give the same number.
type Semaphore struct {
	Client *client.Client
	Path   string
	Leases int      // how many may have it
	Names  Names    // who else uses it: Curator's InterProcessSemaphoreV2, or kazoo's Semaphore
	Data   []byte   // of one's node
	ACL    []zk.ACL // of all nodes that are made; nil: open to everybody
}

// ErrLeases says that somebody has made the semaphore for another number.
var ErrLeases = errors.New("recipe: the semaphore was created with a different number of leases")

// Acquire waits for a lease. One at a time waits for the number to go down, and the others for their turn.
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
	pool := pool{c: s.Client, dir: s.Path, scheme: scheme, data: s.Data, acl: s.ACL}
	return pool.takeOne(ctx, s.Leases)
}

// scheme says whose names to use.
func (s *Semaphore) scheme(ctx context.Context) (*scheme, error) {
	there, err := takeCensus(ctx, s.Client, s.Path)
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

// makeKazoo makes the node that has the number of leases, or compares it.
func (s *Semaphore) makeKazoo(ctx context.Context) error {
	err := createNode(ctx, s.Client, s.Path, []byte(strconv.Itoa(s.Leases)), s.ACL)
	if !errors.Is(err, zk.ErrNodeExists) && !lost(s.Client, err) {
		return err
	}
	data, _, err := s.Client.Get(ctx, s.Path)
	if n, bad := strconv.Atoi(string(data)); err == nil && bad == nil && n != s.Leases {
		return fmt.Errorf("%w: %d, not %d", ErrLeases, n, s.Leases)
	}
	return err
}

// watchChildren are a node's children, with a watch that tells of a change; none, and no watch, if there is no such node.
func watchChildren(ctx context.Context, c *client.Client, dir string) ([]string, *client.Watch, error) {
	for {
		children, _, w, err := c.ChildrenW(ctx, dir)
		switch {
		case errors.Is(err, zk.ErrNoNode):
			return nil, nil, nil
		case !lost(c, err):
			return children, w, err
		}
	}
}
