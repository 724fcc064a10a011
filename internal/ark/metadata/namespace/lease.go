package namespace

import (
	"cmp"
	"math"
	"slices"

	"github.com/tidwall/btree"
)

// Lease lets a client answer lookups from its cache. It covers the names, modes and owners of the subdirectories of
// Dir. With Subtree it also covers all other names in Dir and below it. It covers no missing name, so adding an entry
// conflicts with no lease.
type Lease struct {
	Dir     Inode `cbor:"1,keyasint"`
	Subtree bool  `cbor:"2,keyasint,omitempty"`
}

// HeldLease is a session's lease. Without a session, it marks a lease that is not granted for a while after a recall,
// so that new holders can't starve the command that has caused the recall.
type HeldLease struct {
	Session Session `cbor:"1,keyasint,omitempty"`
	Lease   Lease   `cbor:"2,keyasint"`
	// Recall is 0 until the lease is recalled. It is then unique in the tree's history.
	Recall uint64 `cbor:"3,keyasint,omitempty"`
	// ContendedAt is the time of a mark, in milliseconds.
	ContendedAt int64 `cbor:"4,keyasint,omitempty"`
}

func (l Lease) compare(o Lease) int {
	return cmp.Or(cmp.Compare(l.Dir, o.Dir), cmp.Compare(bit(l.Subtree), bit(o.Subtree)))
}

func leaseKey(h HeldLease) []byte {
	return key(leaseTable, uint64(h.Session), uint64(h.Lease.Dir), bit(h.Lease.Subtree))
}

func lessBySession(a, b HeldLease) bool {
	return cmp.Or(cmp.Compare(a.Session, b.Session), a.Lease.compare(b.Lease)) < 0
}

func lessByLease(a, b HeldLease) bool {
	return cmp.Or(a.Lease.compare(b.Lease), cmp.Compare(a.Session, b.Session)) < 0
}

// Leases are the leases of a tree. Views do not have them.
type Leases struct{ t *Tree }

// LeasesOf returns the leases of a tree.
func LeasesOf(t *Tree) Leases { return Leases{t} }

// load reads the table, and indexes the holders by lease.
func (ls Leases) load() {
	ls.t.leases = loadCached(ls.t.store, leaseTable, leaseKey, lessBySession)
	ls.t.holders = btree.NewBTreeGOptions(lessByLease, btree.Options{NoLocks: true})
	for h := range ls.t.leases.Scan {
		if h.Session != 0 {
			ls.t.holders.Set(h)
		}
	}
}

// Held reports whether any session has a lease.
func (ls Leases) Held() bool { return ls.t.holders.Len() > 0 }

func (ls Leases) records(s Session) []HeldLease {
	all, _ := ls.t.leases.upTo(math.MaxInt, HeldLease{Session: s}, func(h HeldLease) bool { return h.Session == s })
	return all
}

// Of returns the leases of a session that are not recalled, and reports whether it has others.
func (ls Leases) Of(s Session) (held []Lease, recalled bool) {
	for _, h := range ls.records(s) {
		if h.Recall != 0 {
			recalled = true
		} else {
			held = append(held, h.Lease)
		}
	}
	return held, recalled
}

// Grant gives a session those of the wanted leases that are available, and returns them. A session that has a recall
// to answer gets none, because Revoke would take them before they have expired.
func (ls Leases) Grant(now int64, s Session, wanted []Lease) (granted []Lease) {
	held, recalled := ls.Of(s)
	for _, l := range wanted {
		if recalled || len(held)+len(granted) >= MaxSessionLeases || ls.t.holders.Len() >= maxLeases {
			break
		}
		mark, marked := ls.t.leases.Get(HeldLease{Lease: l})
		if marked && mark.isRecent(now) {
			continue
		}
		// A removed tree is purged without recalls.
		if _, err := ls.t.dir(l.Dir); err == nil && ls.t.Inside(l.Dir, Root) {
			ls.set(HeldLease{Session: s, Lease: l})
			granted = append(granted, l)
		}
	}
	return granted
}

func (h HeldLease) isRecent(now int64) bool {
	return max(now-h.ContendedAt, h.ContendedAt-now) < LeaseContentionMs // the clock may have been set back
}

func (ls Leases) set(h HeldLease) {
	ls.t.leases.Set(h)
	ls.t.holders.Set(h)
}

// Release ends a session's lease, if it has that.
func (ls Leases) Release(now int64, s Session, l Lease) {
	h, found := ls.t.leases.Get(HeldLease{Session: s, Lease: l})
	if !found {
		return
	}
	ls.t.leases.Delete(h)
	ls.t.holders.Delete(h)
	if h.Recall != 0 {
		ls.t.totals.Recalls++
		ls.t.leases.Set(HeldLease{Lease: l, ContendedAt: now})
	}
}

// ReleaseAll ends all leases of a session.
func (ls Leases) ReleaseAll(now int64, s Session) {
	for _, h := range ls.records(s) {
		ls.Release(now, s, h.Lease)
	}
}

// Recall recalls a lease from all sessions but one, which may be 0. It returns the recalls that have to end.
func (ls Leases) Recall(now int64, l Lease, except Session) (pending []HeldLease) {
	ls.t.holders.Ascend(HeldLease{Lease: l}, func(h HeldLease) bool {
		if h.Lease == l && h.Session != except {
			pending = append(pending, h)
		}
		return h.Lease == l
	})
	for i := range pending {
		ls.recall(&pending[i])
	}
	if len(pending) > 0 {
		ls.t.leases.Set(HeldLease{Lease: l, ContendedAt: now})
	}
	return pending
}

// RecallSubtrees is Recall for the subtree leases of a directory and of all directories above it.
func (ls Leases) RecallSubtrees(now int64, dir Inode, except Session) (pending []HeldLease) {
	for dir != 0 {
		pending = append(pending, ls.Recall(now, Lease{Dir: dir, Subtree: true}, except)...)
		a := ls.t.ancestor(dir)
		dir = a.Parent
	}
	return pending
}

// RecallBelow is Recall for all leases on a directory and below it.
func (ls Leases) RecallBelow(now int64, top Inode) (pending []HeldLease) {
	n, _ := ls.t.get(top)
	dirs := []Inode{top}
	if n.subdirs > 0 {
		dirs = slices.DeleteFunc(ls.leasedDirs(), func(dir Inode) bool { return !ls.t.Inside(dir, top) })
	}
	for _, dir := range dirs {
		pending = append(pending, ls.Recall(now, Lease{Dir: dir}, 0)...)
		pending = append(pending, ls.Recall(now, Lease{Dir: dir, Subtree: true}, 0)...)
	}
	return pending
}

func (ls Leases) leasedDirs() (dirs []Inode) {
	it := ls.t.holders.Iter()
	defer it.Release()
	for more := it.First(); more; more = it.Seek(HeldLease{Lease: Lease{Dir: it.Item().Lease.Dir + 1}}) {
		dirs = append(dirs, it.Item().Lease.Dir)
	}
	return dirs
}

// RecallAll recalls all leases of a session.
func (ls Leases) RecallAll(s Session) {
	for _, h := range ls.records(s) {
		ls.recall(&h)
	}
}

func (ls Leases) recall(h *HeldLease) {
	if h.Recall == 0 {
		ls.t.totals.Serial++
		h.Recall = ls.t.totals.Serial
		ls.set(*h)
	}
}

// LastRecall returns a number that changes when a lease is recalled.
func (ls Leases) LastRecall() uint64 { return ls.t.totals.Serial }

// Pending reports whether a recalled lease is still held.
func (ls Leases) Pending(recalled HeldLease) bool {
	h, _ := ls.t.leases.Get(recalled)
	return h.Recall != 0 && h.Recall == recalled.Recall
}

// Revoke ends all leases of a session that has not answered a recall, so that a dead client delays others only once.
func (ls Leases) Revoke(now int64, recalled HeldLease) {
	if ls.Pending(recalled) {
		ls.ReleaseAll(now, recalled.Session)
	}
}

// Expire deletes the marks that are no longer recent.
func (ls Leases) Expire(now int64) {
	for _, mark := range ls.records(0) {
		if !mark.isRecent(now) {
			ls.t.leases.Delete(mark)
		}
	}
}
