package admission

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"gopherwood/internal/coord/state"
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

// growth is what a write would do to the tree's memory if it succeeded now.
type growth struct {
	net   int64 // bytes added, less those freed
	freed int64
	large int64 // bytes of new values over SmallValueBytes
	steps []growthStep
}

// growthStep is an operation that adds memory or writes a large value.
type growthStep struct {
	op    int
	bytes int64 // added
	ends  bool  // its znode is ephemeral or a container
}

// growthOf follows the operations of a write in order. Writes in flight are unknown to it, so it judges a create of an
// existing znode, which one of them may delete, like a setData. If creating is set, it judges a setData of a missing
// znode like a create.
func growthOf(t *tree.Tree, ops []tree.Op, creating bool) (g growth) {
	sizes := make(map[string]int64) // after the operations so far; 0: deleted
	removed := ""                   // the prefix of a subtree that was deleted
	for i := range ops {
		op := &ops[i]
		effect := tree.EffectOf(op.Code)
		creates, deletes := effect == tree.Creates, effect == tree.Deletes
		if effect == tree.SetsACL {
			old, _, _ := t.ACL(op.Path, state.SuperAuth)
			if added := tree.ACLFootprint(op.ACL) - tree.ACLFootprint(old); added > SmallValueBytes {
				g.net, g.steps = g.net+added, append(g.steps, growthStep{op: i, bytes: added})
			}
		}
		if !creates && !deletes && effect != tree.SetsData {
			continue
		}
		stat, code := t.Exists(op.Path, state.SuperAuth)
		before, seen := sizes[op.Path]
		if !seen && code == zk.OK && (removed == "" || !strings.HasPrefix(op.Path, removed)) {
			before = tree.NodeFootprint(op.Path, int(stat.DataLength))
			if stat.EphemeralOwner != 0 {
				before += tree.EphemeralFootprint(op.Path)
			}
		}
		if op.Code == zk.OpRemoveRecursive && len(ops) > 1 && g.freed == 0 { // so that nothing is counted twice
			before += dataBelow(t, op.Path)
			removed = op.Path + "/"
		}
		after, ends := tree.NodeFootprint(op.Path, len(op.Data)), stat.EphemeralOwner != 0
		if creates {
			ends = op.Mode.IsEphemeral() || op.Mode == zk.ModeContainer
		}
		if ends && op.Mode != zk.ModeContainer {
			after += tree.EphemeralFootprint(op.Path)
		}
		switch {
		case deletes:
			after, sizes[op.Path] = 0, 0
		case creates && op.Mode.IsSequential():
			before, after = 0, after+sequenceDigits
		case creates && before >= after, !creates && before == 0 && !creating:
			continue // it changes nothing
		default:
			sizes[op.Path] = after
		}
		if acl := tree.ACLFootprint(op.ACL); acl > SmallValueBytes { // ordinary ACLs are shared
			after += acl
		}
		g.net, g.freed = g.net+after-before, g.freed+before
		if len(op.Data) > SmallValueBytes {
			g.large += int64(len(op.Data))
		}
		if after > before || len(op.Data) > SmallValueBytes {
			g.steps = append(g.steps, growthStep{i, max(after-before, 0), ends})
		}
	}
	return g
}

// expandsBeyond returns the operation with which the "auth" entries of a write's ACLs take more than room, or -1. All
// other growth is bounded by the size of the write.
func expandsBeyond(cmd *tree.Command, room int64) int {
	var last []zk.ACL
	for i := range cmd.Ops {
		if acl := cmd.Ops[i].ACL; len(acl) > 0 && !slices.Equal(acl, last) { // equal ones are shared
			last, room = acl, room-tree.ExpansionFootprint(acl, cmd.Auth)
		}
		if room < 0 {
			return i
		}
	}
	return -1
}

// dataBelow is the memory of a znode's descendants, as far as a bounded number of steps finds it.
func dataBelow(t *tree.Tree, path string) (bytes int64) {
	q := tree.PageRequest{Path: path, Auth: state.SuperAuth, From: tree.FirstPage(), Steps: maxSubtreeSteps, Usage: true}
	tree.ListingsOf(t).Page(q, func(child *tree.PageChild) bool {
		stat, _ := child.Stat()
		bytes += int64(stat.DataLength) + child.Below.Bytes + (1+child.Below.Nodes)*tree.NodeFootprint("/x", 0)
		return true
	})
	return bytes
}

// sequenceDigits is the length of a sequential name's suffix.
const sequenceDigits = 10
