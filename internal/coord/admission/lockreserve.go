package admission

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// lockReserve is the memory that the locks and elections of this server's clients may use beyond the limit. A znode
// that was created or enlarged with it is charged until it is deleted, or until the data is below the limit again.
type lockReserve struct {
	inUse atomic.Bool // znodes may have entries

	mu sync.Mutex
	// guarded by mu
	used    map[reserveAccount]int64
	znodes  map[string]reserveCharge
	pending int // grants in flight
}

// reservePool is an equal part of the reserve. Persistent znodes, which may never go away, cannot displace locks.
type reservePool uint8

const (
	poolLocks   reservePool = iota // small ephemeral znodes, and containers
	poolParents                    // empty znodes, and counters such as Kafka's controller epoch
	poolNotes                      // what the holder of a lock records, such as the name of Hadoop's active NameNode
)

// reserveAccount is a pool, or the share that one address or one session has in it.
type reserveAccount struct {
	pool    reservePool
	share   int64 // the account may use this fraction of the pool
	address netip.Addr
	session int64
}

type reserveCharge struct {
	op       int
	path     string
	bytes    int64
	accounts [3]reserveAccount
}

// reserveGrant is what a write in flight has taken.
type reserveGrant struct{ charges []reserveCharge }

func accountsOf(c Client, pool reservePool) [3]reserveAccount {
	session, address := c.Identity()
	return [3]reserveAccount{
		{pool: pool, share: reserveSessionShare, session: session},
		{pool: pool, share: reserveAddressShare, address: address},
		{pool: pool, share: 1},
	}
}

// admit decides on a write of c at the limit. It returns the operation to refuse or -1, and what the write has taken,
// if anything. usedUp says that the refused operation could have used the reserve. The caller holds the tree's lock.
func (l *lockReserve) admit(
	t *tree.Tree, c Client, ops []tree.Op, v *memoryVerdict,
) (failed int, _ *reserveGrant, usedUp bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g := growthOf(t, ops, l.pending > 0)
	if v.short != 0 && g.large > g.freed/2 { // a snapshot in progress keeps the old values
		return g.steps[0].op, nil, false
	}
	if g.net <= 0 {
		return -1, nil, false
	}
	grant, failed := new(reserveGrant), -1
	for _, step := range g.steps {
		op := &ops[step.op]
		pool, ok := l.poolLocked(c, op, step)
		size := tree.NodeFootprint(op.Path, len(op.Data)) + tree.ACLFootprint(op.ACL)
		charge := reserveCharge{step.op, op.Path, size + int64(len(op.Path)) + reserveEntryBytes, accountsOf(c, pool)}
		if ok && l.fitsLocked(&charge, max(v.dataLimit/reservePoolShare, minReservePool)) {
			charge.path = strings.Clone(op.Path)
			l.bookLocked(&charge, +1)
			grant.charges, g.net = append(grant.charges, charge), g.net-step.bytes
		} else if failed < 0 && step.bytes > 0 {
			failed, usedUp = step.op, ok
		}
	}
	if g.net > 0 {
		for i := range grant.charges {
			l.bookLocked(&grant.charges[i], -1)
		}
		return failed, nil, usedUp
	}
	l.pending++
	return -1, grant, false
}

// poolLocked returns the pool that an operation may use, if any.
func (l *lockReserve) poolLocked(c Client, op *tree.Op, step growthStep) (_ reservePool, ok bool) {
	switch {
	case step.ends:
		return poolLocks, len(op.Data) <= SmallValueBytes
	case op.Code == zk.OpSetACL, op.Mode.IsSequential(): // the latter is an entry of a queue
		return 0, false
	case len(op.Data) <= maxCounterDigits && len(bytes.Trim(op.Data, "0123456789")) == 0:
		return poolParents, true
	}
	return poolNotes, len(op.Data) <= maxLockNoteBytes && l.used[accountsOf(c, poolLocks)[0]] > 0
}

func (l *lockReserve) fitsLocked(charge *reserveCharge, poolBytes int64) bool {
	overflows := func(a reserveAccount) bool { return l.used[a]+charge.bytes > poolBytes/a.share }
	return !slices.ContainsFunc(charge.accounts[:], overflows)
}

func (l *lockReserve) bookLocked(charge *reserveCharge, sign int64) {
	for _, a := range charge.accounts {
		l.used[a] += sign * charge.bytes
		if l.used[a] == 0 {
			delete(l.used, a)
		}
	}
}

// settle ends a grant, which may be nil. If result is that of an applied write, the caller holds the lock of t, and the
// znodes that it has written stay charged.
func (l *lockReserve) settle(grant *reserveGrant, t *tree.Tree, result any) {
	if grant == nil {
		return
	}
	res, _ := result.(*tree.Result)
	applied := res != nil && res.Code == zk.OK && res.Failed() == zk.OK
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending--
	for _, charge := range grant.charges {
		exists := false
		if applied {
			charge.path = cmp.Or(strings.Clone(createdPath(res, charge.op)), charge.path)
			_, _, _, exists = t.WatchState(charge.path)
		}
		if exists {
			l.refundLocked(charge.path)
			l.znodes[charge.path] = charge
			l.inUse.Store(true)
		} else {
			l.bookLocked(&charge, -1)
		}
	}
}

func createdPath(res *tree.Result, op int) string {
	if op < len(res.Ops) {
		return res.Ops[op].Path
	}
	return res.Path
}

// Observe refunds the charge of a znode that an event reports as deleted.
func (l *lockReserve) Observe(ev *tree.Event) {
	if ev.Type == zk.EventNodeDeleted && l.inUse.Load() {
		l.mu.Lock()
		l.refundLocked(ev.Path)
		l.mu.Unlock()
	}
}

// Reset refunds the charges of all znodes.
func (l *lockReserve) Reset() {
	if !l.inUse.Swap(false) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for path := range l.znodes { // any order
		l.refundLocked(path)
	}
}

func (l *lockReserve) refundLocked(path string) {
	if charge, ok := l.znodes[path]; ok {
		l.bookLocked(&charge, -1)
		delete(l.znodes, path)
	}
}
