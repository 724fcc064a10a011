package recipe

import (
	"errors"
	"fmt"
	"slices"
	"uuid"

	"gopherwood/internal/coord/locks/locknode"
	"gopherwood/zk"
)

// Names selects the naming convention for the nodes of a lock, semaphore or election. Applications exclude each other
// only if they use the same convention.
//
// AnyNames, CuratorNames and KazooNames adopt the convention of the existing nodes. On an empty path they fall back to
// a default, so choose a specific convention if another library may use the path later.
type Names int

const (
	// AnyNames matches any existing nodes. On an empty path it uses Curator's names.
	AnyNames Names = iota
	// CuratorNames matches any Apache Curator recipe. On an empty path a Lock uses CuratorMutexNames, an RWLock
	// CuratorReadWriteNames, and an Election CuratorLatchNames.
	CuratorNames
	// KazooNames matches any kazoo recipe. On an empty path it uses the names of kazoo's corresponding recipe: Lock,
	// ReadLock, WriteLock, Election or Semaphore.
	KazooNames
	// CuratorMutexNames matches InterProcessMutex and LeaderSelector, and go-zookeeper's Lock.
	CuratorMutexNames
	// CuratorLatchNames matches LeaderLatch.
	CuratorLatchNames
	// CuratorReadWriteNames matches InterProcessReadWriteLock. A Lock or an Election acts as a writer.
	CuratorReadWriteNames
	// CuratorSemaphoreNames matches InterProcessSemaphoreMutex and InterProcessSemaphoreV2. A Lock excludes all lease
	// holders, regardless of the number of leases. Election and RWLock do not support it.
	CuratorSemaphoreNames
	// KazooSemaphoreNames matches kazoo's Semaphore, with the same rules as CuratorSemaphoreNames.
	KazooSemaphoreNames
)

// ErrMixed means that one path has nodes of recipes that ignore each other, so that two clients could hold the lock at
// once. A contender gets it as an error, and a holder as the cause of its context's cancellation.
var ErrMixed = errors.New("recipe: the waiting nodes were created by different libraries or recipes that ignore each other; use a separate path for each, or node names that all of them recognize (Names)")

// use is what a node is for.
type use int

const (
	useLock use = iota
	useRead
	useWrite
	useElection
	useLease
)

// scheme is one way to name and place nodes so that another library's recipe respects them.
type scheme struct {
	names, library    Names // either selects it
	family            *locknode.Family
	exclusive, shared string // what precedes the sequence number; "" for a semaphore
}

// A semaphore's nodes are recognised by their place, so these two families are not in the table of package locknode.
var (
	curatorSemaphore = &scheme{names: CuratorSemaphoreNames, library: CuratorNames, family: new(locknode.Family)}
	kazooSemaphore   = &scheme{names: KazooSemaphoreNames, library: KazooNames, family: new(locknode.Family)}

	curatorMutex = &scheme{CuratorMutexNames, CuratorNames, locknode.CuratorLock, "-lock-", ""}
	curatorLatch = &scheme{CuratorLatchNames, CuratorNames, locknode.CuratorLatch, "-latch-", ""}
	curatorRW    = &scheme{CuratorReadWriteNames, CuratorNames, locknode.CuratorReadWrite, "-__WRIT__", "-__READ__"}
	kazooLock    = &scheme{KazooNames, KazooNames, locknode.Kazoo, "__lock__", "__rlock__"}
)

// schemes are those that can serve each use, in the order of preference on an empty path.
var schemes = [...][]*scheme{
	useLock:     {curatorMutex, curatorRW, curatorLatch, kazooLock, curatorSemaphore, kazooSemaphore},
	useRead:     {curatorRW, kazooLock},
	useWrite:    {curatorRW, kazooLock},
	useElection: {curatorLatch, curatorMutex, curatorRW, kazooLock},
	useLease:    {curatorSemaphore, kazooSemaphore},
}

// choose returns the scheme for a new contender, given the existing ones.
func (n Names) choose(u use, there *contenders) (*scheme, error) {
	if !slices.ContainsFunc(schemes[u], n.allows) {
		return nil, errors.New("recipe: these node names belong to a different kind of recipe; see the documentation of Names")
	}
	for _, s := range schemes[u] {
		if n.allows(s) && there.admits(s) == nil {
			return s, nil
		}
	}
	return nil, there.mixed()
}

func (n Names) allows(s *scheme) bool { return n == AnyNames || n == s.names || n == s.library }

// parents returns the create mode for missing parent nodes. A kazoo recipe creates its path once and fails permanently
// if that is later removed, as an empty container is. So containers are used only when the caller has ruled kazoo out.
func (n Names) parents() zk.CreateMode {
	switch n {
	case AnyNames, KazooNames, KazooSemaphoreNames:
		return zk.ModePersistent
	}
	return zk.ModeContainer
}

func (s *scheme) isSemaphore() bool { return s.exclusive == "" }

// base returns a new node's name up to its sequence number, and the unique part of that name.
func (s *scheme) base(u use) (base, own string) {
	part := s.exclusive
	switch {
	case u == useRead:
		part = s.shared
	case s == curatorSemaphore:
		part = "-lease-"
	}
	id := uuid.NewV4()
	if s.library == KazooNames {
		own = fmt.Sprintf("%x", id[:])
		return own + part, own
	}
	return "_c_" + id.String() + part, id.String()
}
