package namespace

import (
	"iter"
	"math"
	"slices"
)

// Quota is the record of a directory whose Usage is counted: because it is limited, is a cache, or is a snapshot.
type Quota struct {
	Dir   Inode `cbor:"1,keyasint"`
	Limit Usage `cbor:"2,keyasint"` // 0: no limit

	Cache    CacheLimits `cbor:"3,keyasint,omitzero"`
	Snapshot Origin      `cbor:"4,keyasint,omitzero"`
}

func quotaKey(q Quota) []byte { return key(quotaTable, q.Dir) }

func quotaLess(a, b Quota) bool { return a.Dir < b.Dir }

// Unlimited is the room where no quota applies.
const Unlimited = math.MaxInt64

// QuotaUse is a quota with its directory's usage.
type QuotaUse struct {
	Quota    `cbor:"1,keyasint"`
	Used     Usage `cbor:"2,keyasint"`
	Counting bool  `cbor:"3,keyasint,omitempty"` // Used is incomplete
}

// Room returns what may still be added. It is negative beyond the limit.
func (q QuotaUse) Room() Usage {
	left := func(limit, used int64) int64 {
		switch {
		case limit == 0:
			return Unlimited
		case used < 0: // it has overflowed
			return -1
		}
		return limit - used
	}
	return Usage{Bytes: left(q.Limit.Bytes, q.Used.Bytes), Files: left(q.Limit.Files, q.Used.Files)}
}

// Quotas are those of a tree. The tree refuses new names and truncations that would exceed one. It accepts every length that a
// writer reports, as those data are already stored: writers keep within [Quotas.RoomOf].
type Quotas struct{ t *Tree }

// QuotasOf returns the quotas of a tree.
func QuotasOf(t *Tree) Quotas { return Quotas{t} }

// Len returns the number of quotas, with those of removed directories.
func (qs Quotas) Len() int { return qs.t.quotas.Len() }

// Set sets the limits of a directory, or without any removes its quota. It counts up to limit entries; the caller has
// the others counted.
func (qs Quotas) Set(q Quota, limit int) error {
	if err := qs.t.checkWritable(q.Dir); err != nil {
		return err
	}
	_, exists := qs.t.quotas.Get(q)
	switch {
	case q == Quota{Dir: q.Dir}:
		qs.t.quotas.Delete(q)
	case !exists && qs.Len() >= MaxQuotas:
		return TooMany
	default:
		qs.t.quotas.Set(q)
		CountsOf(qs.t).Step(q.Dir, limit)
	}
	return nil
}

// Of returns the quota of a directory.
func (qs Quotas) Of(dir Inode) (QuotaUse, bool) {
	q, found := qs.t.quotas.Get(Quota{Dir: dir})
	if !found {
		return QuotaUse{}, false
	}
	n, _ := qs.t.get(dir)
	return QuotaUse{q, n.used, !n.complete}, true
}

// All yields the quotas, with those of removed directories.
func (qs Quotas) All(yield func(QuotaUse) bool) {
	qs.t.quotas.Scan(func(q Quota) bool {
		use, _ := qs.Of(q.Dir)
		return yield(use)
	})
}

// Above yields the quotas of a directory and of its ancestors, the nearest first.
func (qs Quotas) Above(dir Inode) iter.Seq[QuotaUse] {
	return func(yield func(QuotaUse) bool) {
		if qs.Len() == 0 {
			return
		}
		for a := qs.t.ancestor(dir); a != nil; a = a.up {
			if q, found := qs.Of(a.ID); found && !yield(q) {
				return
			}
		}
	}
}

// RoomIn returns what may be added to a directory.
func (qs Quotas) RoomIn(dir Inode) Usage {
	room := Usage{Bytes: Unlimited, Files: Unlimited}
	for q := range qs.Above(dir) {
		room = Usage{Bytes: min(room.Bytes, q.Room().Bytes), Files: min(room.Files, q.Room().Files)}
	}
	return room
}

// RoomOf returns the bytes by which a file may grow. One without a name is charged to nothing, but has to fit into the directory
// that it was made for or removed from.
func (qs Quotas) RoomOf(file Inode) int64 {
	if qs.Len() == 0 {
		return Unlimited
	}
	n, _ := qs.t.get(file)
	if !n.isCounted() {
		if room := qs.RoomIn(n.lastDir).Bytes; room != Unlimited {
			return max(0, room-n.Length)
		}
		return Unlimited
	}
	room, names := int64(Unlimited), make(map[Inode]int64)
	for _, l := range CountsOf(qs.t).linksOf(&n) {
		for q := range qs.Above(l.dir) {
			if names[q.Dir] += l.count; q.Limit.Bytes != 0 {
				room = min(room, q.Room().Bytes/names[q.Dir])
			}
		}
	}
	return max(0, room)
}

// Intend notes the directory that an unnamed file was made for.
func (qs Quotas) Intend(file, dir Inode) {
	if qs.t.totals.Naming {
		qs.t.update(file, func(n *inode) { n.lastDir = dir })
	}
}

// entered returns the quotas above one directory that are not above another, which may be 0.
func (qs Quotas) entered(from, to Inode) []QuotaUse {
	if from == to {
		return nil
	}
	all := slices.Collect(qs.Above(to))
	for left := range qs.Above(from) {
		all = slices.DeleteFunc(all, func(q QuotaUse) bool { return q.Dir == left.Dir })
	}
	return all
}

// MustCount reports whether a directory has to be counted before it can be moved into another.
func (qs Quotas) MustCount(dir, to Inode) bool {
	n, _ := qs.t.get(dir)
	return n.needsCount() && len(qs.entered(n.Parent, to)) > 0
}

// AdmitFile returns OverQuota unless a new file of a length fits in the place of a name, which may be free.
func (qs Quotas) AdmitFile(dir Inode, name string, length int64) error {
	return qs.admit(0, dir, name, Usage{Bytes: length, Files: 1})
}

// admitInode is AdmitFile for an inode that gets a further name, or comes from the directory from.
func (qs Quotas) admitInode(id, from, dir Inode, name string) error {
	if qs.Len() == 0 {
		return nil
	}
	n, _ := qs.t.get(id)
	return qs.admit(from, dir, name, n.weight())
}

func (qs Quotas) admit(from, dir Inode, name string, add Usage) error {
	all := qs.entered(from, dir)
	if len(all) == 0 {
		return nil
	}
	if old, exists := qs.t.entry(dir, name); exists {
		n, _ := qs.t.get(old.ID)
		add = add.minus(n.weight())
	}
	for _, q := range all {
		if room := q.Room(); add.Files > max(room.Files, 0) || add.Bytes > room.Bytes && (add.Bytes > 0 || add.Files > 0) {
			return OverQuota
		}
	}
	return nil
}
