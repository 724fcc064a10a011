package state

import (
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func (v *value) caches() namespace.Caches { return namespace.CachesOf(v.names) }

// setCache sets the limits of a cache. The leader counts what this has not.
func (t txn) setCache(c *wire.Command) *wire.Result {
	q, _ := t.quotas().Of(c.Inode)
	q.Dir, q.Cache = c.Inode, *c.Cache
	entries, err := t.names.List(c.Inode, "", 1)
	switch {
	case err != nil:
	case len(entries) > 0 && !c.All && !t.caches().Is(c.Inode) && q.Cache != namespace.CacheLimits{}:
		err = namespace.NotEmpty
	default:
		err = t.quotas().Set(q.Quota, countBatch)
	}
	return t.describe(c, err, c.Inode)
}

func checkSetCache(c *wire.Command) error {
	if c.Cache == nil || min(c.Cache.Bytes, c.Cache.AgeMs) < 0 {
		return wire.Refused(wire.Invalid, "a cache needs limits that are not negative")
	}
	return nil
}

// evictFiles removes files of a cache, unless it has to recall leases on their names first.
func (t txn) evictFiles(c *wire.Command) *wire.Result {
	d, recalled := &wire.Result{}, make(map[namespace.Inode]bool)
	for _, e := range c.Entries {
		if !recalled[e.Dir] && t.nameLeases().Held() {
			recalled[e.Dir] = true
			d.Recalled = append(d.Recalled, t.nameLeases().RecallSubtrees(t.now, e.Dir, 0)...)
		}
	}
	for _, e := range c.Entries {
		if len(d.Recalled) == 0 && t.caches().MayEvict(t.now, c.Inode, e, c.Until) {
			_ = t.names.Remove(t.now, e.Dir, e.Name, false) // it exists
		}
	}
	return d
}
