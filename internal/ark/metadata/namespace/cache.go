package namespace

import (
	"cmp"
	"slices"
)

// CacheLimits make a directory a cache, unless both are 0. The files below it do without the trash, and are evicted.
type CacheLimits struct {
	Bytes int64 `cbor:"1,keyasint,omitempty"` // beyond which the least recently used ones go
	AgeMs int64 `cbor:"2,keyasint,omitempty"` // after their last use
}

// Caches are the directories of a tree that have CacheLimits.
type Caches struct{ t *Tree }

// CachesOf returns the caches of a tree.
func CachesOf(t *Tree) Caches { return Caches{t} }

// Is reports whether a directory is marked as a cache.
func (c Caches) Is(dir Inode) bool {
	q, _ := c.t.quotas.Get(Quota{Dir: dir})
	return q.Cache != CacheLimits{}
}

// All returns the caches that have a name.
func (c Caches) All() (all []QuotaUse) {
	for q := range c.t.quotas.Scan {
		if q.Cache != (CacheLimits{}) && c.t.Inside(q.Dir, Root) {
			use, _ := QuotasOf(c.t).Of(q.Dir)
			all = append(all, use)
		}
	}
	return all
}

// has reports whether a file is below a cache. Those are counted, so their files know their directories.
func (c Caches) has(id Inode) bool {
	if c.t.quotas.Len() == 0 {
		return false
	}
	n, _ := c.t.get(id)
	return !n.ReadOnly && slices.ContainsFunc(CountsOf(c.t).linksOf(&n), func(l link) bool { return c.covers(l.dir) })
}

// covers reports whether a directory is a cache, or below one.
func (c Caches) covers(dir Inode) bool {
	a := c.t.ancestor(dir)
	for a != nil && !c.Is(a.ID) {
		a = a.up
	}
	return a != nil
}

// endangers reports whether a move would expose the entries of a directory to eviction. Whoever may rename a directory
// need not be allowed to remove those.
func (c Caches) endangers(a *Attr, to Inode) bool {
	return a.Kind == Dir && !a.ReadOnly && c.t.quotas.Len() > 0 && c.covers(to) && !c.covers(a.ID) && !c.t.isEmpty(a.ID)
}

// Use records that a file has been read, if it is below a cache.
func (c Caches) Use(now int64, id Inode) {
	if c.has(id) {
		c.t.edit(id, func(a *Attr) { a.Accessed, a.AccessedNs, a.HasAccessed = now, 0, true })
	}
}

// lastUse returns when a file was last read or changed. Programs can set the access time to the future.
func (a *Attr) lastUse(now int64) int64 {
	if a.Accessed > now+maxUseLeadMs {
		return a.Changed
	}
	return max(a.Changed, a.Accessed)
}

// CachedFile is a name below a cache.
type CachedFile struct {
	Entry
	Used, Length int64
}

// Oldest returns up to limit files below a directory, the least recently used first. It leaves out open ones
// and snapshots.
func (c Caches) Oldest(now int64, dir Inode, limit int) (files []CachedFile) {
	keepOldest := func() {
		slices.SortFunc(files, func(a, b CachedFile) int { return cmp.Compare(a.Used, b.Used) })
		files = files[:min(len(files), limit)]
	}
	for dirs := []Inode{dir}; len(dirs) > 0; dirs = dirs[1:] {
		for e := range c.t.entries(entriesOf(dirs[0])) {
			switch n, _ := c.t.get(e.ID); {
			case n.ReadOnly, n.Open > 0:
			case n.Kind == Dir:
				dirs = append(dirs, n.ID)
			default:
				files = append(files, CachedFile{e, n.lastUse(now), n.Length})
			}
			if len(files) == 2*limit {
				keepOldest()
			}
		}
	}
	keepOldest()
	return files
}

// MayEvict reports whether an entry is still in a cache, is not open, and has not been used after a time.
func (c Caches) MayEvict(now int64, cache Inode, e Entry, used int64) bool {
	n, _ := c.t.get(e.ID)
	return n.Kind != Dir && n.Open == 0 && n.lastUse(now) <= used &&
		c.Is(cache) && c.t.Has(e) && c.t.Inside(e.Dir, cache)
}
