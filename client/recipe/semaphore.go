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
	pool := newLeasePool(Lock{Client: s.Client, Path: s.Path, Data: s.Data, ACL: s.ACL}, scheme)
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
	o := client.CreateOptions{ACL: s.ACL}
	_, err := createNode(ctx, s.Client, s.Path, []byte(strconv.Itoa(s.Leases)), o, zk.ModeContainer)
	if !errors.Is(err, zk.ErrNodeExists) && !connectionLost(s.Client, err) {
		return err
	}
	data, _, err := s.Client.Get(ctx, s.Path)
	if n, bad := strconv.Atoi(string(data)); err == nil && bad == nil && n != s.Leases {
		return fmt.Errorf("%w: %d, not %d", ErrLeases, n, s.Leases)
	}
	return err
}

// The child nodes of a Curator semaphore, the suffix of the lock next to a kazoo semaphore, and the length of kazoo's
// lease names.
const (
	curatorLocks     = "locks"
	curatorLeases    = "leases"
	kazooLockSuffix  = "-__lock__"
	kazooLeaseLength = 32
)

// leasePool manages the leases of a semaphore. In both libraries a contender must hold an internal lock, the lease
// lock, to add a lease.
type leasePool struct {
	Lock
	scheme *scheme
}

func newLeasePool(l Lock, s *scheme) *leasePool {
	l.Names = s.names
	return &leasePool{l, s}
}

// takeOne waits until fewer than limit leases are held, and takes one.
func (p *leasePool) takeOne(ctx context.Context, limit int) (*Held, error) {
	leaseLock, err := p.leaseLock().enter(ctx, useLock, true)
	if err != nil {
		return nil, err
	}
	h, err := p.lease(ctx, limit, true)
	if released := leaseLock.Release(); err != nil {
		return nil, errors.Join(err, released)
	}
	return h, nil // a failed release continues in the background
}

// takeAll takes the only lease and keeps the lease lock, which excludes others whatever limit they assume.
func (p *leasePool) takeAll(ctx context.Context, blocking bool) (*Held, error) {
	leaseLock, err := p.leaseLock().enter(ctx, useLock, blocking)
	if err != nil {
		return nil, err
	}
	h, err := p.lease(ctx, 1, blocking)
	if err == nil && leaseLock.ctx.Err() != nil {
		err = errors.Join(context.Cause(leaseLock.ctx), h.Release())
	}
	if err != nil {
		return nil, errors.Join(err, leaseLock.Release())
	}
	h.leaseLock = leaseLock
	context.AfterFunc(leaseLock.ctx, func() { h.end(context.Cause(leaseLock.ctx)) })
	return h, nil
}

func (p *leasePool) leaseLock() *Lock {
	l := new(p.Lock)
	l.Path, l.Names = zk.Join(p.Path, curatorLocks), CuratorMutexNames
	if p.scheme == kazooSemaphore {
		l.Path, l.Names = p.Path+kazooLockSuffix, KazooNames
	}
	return l
}

// lease takes a lease when fewer than limit are held. The caller holds the lease lock.
func (p *leasePool) lease(ctx context.Context, limit int, blocking bool) (*Held, error) {
	dir := p.Path
	if p.scheme == curatorSemaphore {
		dir = zk.Join(dir, curatorLeases)
	}
	if err := p.awaitRoom(ctx, dir, limit, blocking); err != nil {
		return nil, err
	}
	return p.contend(ctx, dir, p.scheme, useLease, blocking)
}

// awaitRoom returns when dir has fewer than limit children.
func (p *leasePool) awaitRoom(ctx context.Context, dir string, limit int, blocking bool) error {
	for {
		children, w, err := watchChildren(ctx, p.Client, dir)
		switch {
		case err != nil || w == nil:
			return err
		case len(children) < limit:
			w.Stop()
			return nil
		case !blocking:
			w.Stop()
			return ErrHeld
		}
		if err := awaitEvent(ctx, w); err != nil {
			return err
		}
	}
}
