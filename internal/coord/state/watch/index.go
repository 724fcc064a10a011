package watch

import (
	"hash/maphash"
	"slices"
)

// Entries are found through a hash table whose chains run through the entries themselves. Unlike a map, it grows and
// removes an entry without reading any name, which matters when a client restores or drops many watches at once.

func (t *Table) hash(path string) uint32 { return uint32(maphash.String(t.seed, path)) }

// entryOf returns the entry of a path, or none.
func (t *Table) entryOf(path string) uint32 { return t.entryWith(path, t.hash(path)) }

func (t *Table) entryWith(path string, hash uint32) (p uint32) {
	for p = *t.bucket(hash); p != none; p = t.entries[p].next {
		if e := &t.entries[p]; e.hash == hash && e.name == path {
			break
		}
	}
	return p
}

// prefetch brings the first entry of each hash's chain into the CPU's cache.
func (t *Table) prefetch(hashes []uint32) {
	var sum uint32
	for _, hash := range hashes {
		sum += t.entries[*t.bucket(hash)].hash
	}
	t.fetched = sum
}

func (t *Table) bucket(hash uint32) *uint32 { return &t.buckets[hash&uint32(len(t.buckets)-1)] }

// recordOf returns the record of w on an entry's path, or none.
func (t *Table) recordOf(p uint32, w Handle) uint32 {
	if first := t.entries[p].first; first == none || t.records[first].watcher == w {
		return first
	}
	return t.keys[key(p, w)]
}

// find returns the record of w on a path, or none.
func (t *Table) find(w Handle, path string) uint32 { return t.recordOf(t.entryOf(path), w) }

// newEntry makes an entry for a path that has none. Its first record must follow.
func (t *Table) newEntry(name string, hash uint32) uint32 {
	if t.paths++; t.paths > len(t.buckets)/bucketsPerPath {
		t.rehash()
	}
	p := t.freeEntry
	if p == none {
		t.entries, p = grow(t.entries)
	} else {
		t.freeEntry = t.entries[p].first
	}
	t.entries[p] = pathEntry{name: name, hash: hash}
	t.index(p)
	t.nameBytes += int64(len(name))
	return p
}

// grow adds an element, and returns its index. It doubles a small slice, which append would copy many more times.
func grow[T any](s []T) (longer []T, last uint32) {
	if len(s) == cap(s) {
		s = slices.Grow(s, min(len(s), maxDoubled))
	}
	return s[:len(s)+1], uint32(len(s))
}

func (t *Table) index(p uint32) {
	head := t.bucket(t.entries[p].hash)
	t.entries[p].next, *head = *head, p
}

// rehash makes enough buckets for t.paths, and indexes the entries that have records.
func (t *Table) rehash() {
	size := 1
	for size < t.paths*bucketsPerPath {
		size *= 2
	}
	t.buckets = make([]uint32, size)
	for p := range t.entries {
		if t.entries[p].last != none {
			t.index(uint32(p))
		}
	}
}

// dropEntry frees the entry of a path that has lost its last record.
func (t *Table) dropEntry(p uint32) {
	e := &t.entries[p]
	link := t.bucket(e.hash)
	for *link != p {
		link = &t.entries[*link].next
	}
	*link = e.next
	t.paths--
	t.nameBytes -= int64(len(e.name))
	*e = pathEntry{first: t.freeEntry}
	t.freeEntry = p
}
