package kv

import "sync"

// cache holds the records of a store's newest base that were used lately, and the keys that it was found to lack. The engine
// takes microseconds even for a block in its own cache, and a lookup reads the same directory several times.
type cache struct {
	mu       sync.Mutex
	base     *snapshot // that the records belong to; older views go without
	now, old map[string]change
}

func (c *cache) get(base *snapshot, key []byte) (record change, cached bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.base != base {
		return change{}, false
	}
	if record, cached = c.now[string(key)]; !cached {
		if record, cached = c.old[string(key)]; cached {
			c.keep(string(key), record)
		}
	}
	return record, cached
}

// add caches what was read from a base.
func (c *cache) add(base *snapshot, key []byte, record change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.base == base && len(record.value) <= maxCachedBytes {
		c.keep(string(key), record)
	}
}

func (c *cache) keep(key string, record change) {
	if c.now == nil || len(c.now) >= cachedKeys {
		c.old, c.now = c.now, make(map[string]change)
	}
	c.now[key] = record
}

// advance moves on to the base that a store's changes have been spilled to.
func (c *cache) advance(s *Store, base *snapshot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.changes.Scan(func(key string, record change) bool {
		if delete(c.old, key); len(record.value) <= maxCachedBytes {
			c.keep(key, record)
		} else {
			delete(c.now, key)
		}
		return true
	})
	c.base = base
}
