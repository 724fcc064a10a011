package kv

import (
	"iter"
	"sync/atomic"
	"unsafe"

	"github.com/tidwall/btree"
)

// Store is a database with a write-back buffer. Changes cost no I/O until [Store.Spilled]; of those to one key only the last
// is written, and a record that is inserted and deleted in between never is.
//
// One goroutine at a time may use a store. Nothing else may change its keys in the database.
type Store struct {
	db      DB
	changes *btree.Map[string, change]
	cache   *cache
	bytes   int       // of all values that were set
	base    *snapshot // of the database without the changes; nil once the store is closed
}

// change is a buffered value.
type change struct {
	value   []byte
	deleted bool
	fresh   bool // the database lacks the key
}

// snapshot is shared by a store and its views.
type snapshot struct {
	Snapshot
	users atomic.Int64
}

// NewStore returns a store without buffered changes. The caller closes it.
func NewStore(db DB) *Store {
	s := newStore(db, &cache{})
	s.cache.base = s.base
	return s
}

func newStore(db DB, c *cache) *Store {
	base := &snapshot{Snapshot: db.Snapshot()}
	base.users.Store(1)
	return &Store{db: db, changes: btree.NewMap[string, change](changesDegree), cache: c, base: base}
}

// DB returns the store's database.
func (s *Store) DB() DB { return s.db }

// View returns a cheap copy that another goroutine may read while the store changes. The caller closes it.
func (s *Store) View() *Store {
	if s.base != nil {
		s.base.users.Add(1)
	}
	return &Store{db: s.db, changes: s.changes.Copy(), cache: s.cache, base: s.base}
}

// Close discards the buffered changes. It may be called again.
func (s *Store) Close() {
	if s.base != nil && s.base.users.Add(-1) == 0 {
		s.base.Close()
	}
	s.base = nil
}

// borrow returns a key as a string that must not be kept.
func borrow(key []byte) string { return unsafe.String(unsafe.SliceData(key), len(key)) }

// Get is like [Reader.Get].
func (s *Store) Get(key []byte) ([]byte, bool) {
	c, buffered := s.changes.Get(borrow(key))
	if buffered || s.base == nil {
		return c.value, buffered && !c.deleted
	}
	if c, cached := s.cache.get(s.base, key); cached {
		return c.value, !c.deleted
	}
	value, found := s.base.Get(key)
	s.cache.add(s.base, key, change{value: value, deleted: !found})
	return value, found
}

// Insert adds a record whose key is absent. It keeps the value.
func (s *Store) Insert(key, value []byte) {
	old, buffered := s.changes.Get(borrow(key))
	s.changes.Set(string(key), change{value: value, fresh: !buffered || old.fresh})
	s.bytes += len(value)
}

// Set adds or replaces a record. It keeps the value.
func (s *Store) Set(key, value []byte) {
	old, _ := s.changes.Get(borrow(key))
	s.changes.Set(string(key), change{value: value, fresh: old.fresh})
	s.bytes += len(value)
}

// Delete deletes a record, if there is one.
func (s *Store) Delete(key []byte) {
	if old, _ := s.changes.Get(borrow(key)); old.fresh {
		s.changes.Delete(borrow(key))
	} else {
		s.changes.Set(string(key), change{deleted: true})
	}
}

// Scan is like [Reader.Scan]. The store must not be changed meanwhile.
func (s *Store) Scan(r Range) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		if s.base == nil {
			return
		}
		changes := s.changes.Iter()
		more := changes.Seek(borrow(r.From))
		yieldBefore := func(end []byte) bool {
			for ; more && changes.Key() < borrow(end); more = changes.Next() {
				if c := changes.Value(); !c.deleted && !yield([]byte(changes.Key()), c.value) {
					return false
				}
			}
			return true
		}
		for key, value := range s.base.Scan(r) {
			if !yieldBefore(key) {
				return
			}
			if replaced := more && changes.Key() == borrow(key); !replaced && !yield(key, value) {
				return
			}
		}
		yieldBefore(r.To)
	}
}

// Full reports whether the buffer is to be spilled.
func (s *Store) Full() bool { return s.changes.Len() >= spillKeys || s.bytes >= spillBytes }

// Spilled commits the buffered changes, together with those in b, and returns the store that takes the place of s. It only
// reads s, which is to be closed.
func (s *Store) Spilled(b Batch) (*Store, error) {
	s.changes.Scan(func(key string, c change) bool {
		if c.deleted {
			b.Delete([]byte(key))
		} else {
			b.Set([]byte(key), c.value)
		}
		return true
	})
	err := b.Commit()
	next := newStore(s.db, s.cache)
	s.cache.advance(s, next.base)
	return next, err
}
