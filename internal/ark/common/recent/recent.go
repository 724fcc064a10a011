// Package recent has a bounded map that forgets the keys which have not been used for longest.
package recent

// Map keeps its entries in two generations, and drops the older one when the newer one is full. Unlike an exact LRU
// cache, it needs no list nodes. It is not safe for concurrent use.
type Map[K comparable, V any] struct {
	// Limit bounds the entries of each generation.
	Limit int

	now, old map[K]V
}

// Get returns the value of a key, and counts that as a use.
func (m *Map[K, V]) Get(key K) (V, bool) {
	if v, found := m.now[key]; found {
		return v, true
	}
	v, found := m.old[key]
	if found {
		m.Set(key, v)
	}
	return v, found
}

// Set adds or replaces an entry.
func (m *Map[K, V]) Set(key K, v V) {
	if m.now == nil || len(m.now) >= m.Limit {
		m.old, m.now = m.now, make(map[K]V)
	}
	m.now[key] = v
}

// Delete removes an entry.
func (m *Map[K, V]) Delete(key K) {
	delete(m.now, key)
	delete(m.old, key)
}
