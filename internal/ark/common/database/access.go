package database

import (
	"bytes"
	"errors"
	"iter"
	"slices"

	"gopherwood/internal/ark/common/kv"

	"github.com/cockroachdb/pebble/v2"
)

// Get implements kv.Reader.
func (db *DB) Get(key []byte) ([]byte, bool) { return db.get(db.engine, key) }

func (db *DB) get(from pebble.Reader, key []byte) ([]byte, bool) {
	if !db.acquire() {
		return nil, false
	}
	defer db.users.Done()
	value, closer, err := from.Get(key)
	if err != nil {
		if !errors.Is(err, pebble.ErrNotFound) {
			db.failRead(err)
		}
		return nil, false
	}
	value = slices.Clone(value)
	db.failRead(closer.Close())
	return value, true
}

// Scan implements kv.Reader.
func (db *DB) Scan(ranges ...kv.Range) iter.Seq2[[]byte, []byte] { return db.scan(db.engine, ranges) }

func (db *DB) scan(from pebble.Reader, ranges []kv.Range) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		if len(ranges) == 0 || !db.acquire() {
			return
		}
		defer db.users.Done()
		it, err := from.NewIter(&pebble.IterOptions{LowerBound: ranges[0].From, UpperBound: ranges[len(ranges)-1].To})
		if err != nil {
			db.failRead(err)
			return
		}
		defer func() { db.failRead(it.Close()) }()
		ok := it.First()
		for _, r := range ranges {
			if ok && bytes.Compare(it.Key(), r.From) < 0 { // so most empty ranges cost no seek
				ok = it.SeekGE(r.From)
			}
			for ; ok && bytes.Compare(it.Key(), r.To) < 0; ok = it.Next() {
				if !yield(it.Key(), it.Value()) {
					return
				}
			}
		}
	}
}

// snapshot implements kv.Snapshot.
type snapshot struct {
	db     *DB
	engine *pebble.Snapshot // nil if the database had failed
}

// Snapshot implements kv.DB.
func (db *DB) Snapshot() kv.Snapshot {
	if !db.acquire() {
		return snapshot{db: db}
	}
	return snapshot{db, db.engine.NewSnapshot()}
}

func (s snapshot) Get(key []byte) ([]byte, bool) { return s.db.get(s.engine, key) }

func (s snapshot) Scan(ranges ...kv.Range) iter.Seq2[[]byte, []byte] {
	return s.db.scan(s.engine, ranges)
}

// Close leaves its work to a goroutine, which DB.Close waits for: the engine may wait for a sync of the manifest.
func (s snapshot) Close() {
	if s.engine != nil {
		go func() {
			defer s.db.users.Done()
			s.db.Fail(s.engine.Close())
		}()
	}
}

// batch implements kv.Batch.
type batch struct {
	db      *DB
	changes pebble.Batch
}

// NewBatch implements kv.DB.
func (db *DB) NewBatch() kv.Batch { return &batch{db: db} }

func (b *batch) Set(key, value []byte) { b.db.Fail(b.changes.Set(key, value, nil)) }
func (b *batch) Delete(key []byte)     { b.db.Fail(b.changes.Delete(key, nil)) }

func (b *batch) Clear(r kv.Range) {
	for range b.db.Scan(r) { // a deletion of nothing would still slow down compactions
		b.db.Fail(b.changes.DeleteRange(r.From, r.To, nil))
		break
	}
}

func (b *batch) Commit() error {
	if b.db.acquire() {
		defer b.db.users.Done()
		b.db.Fail(b.db.engine.Apply(&b.changes, pebble.NoSync))
	}
	b.changes.Reset()
	return b.db.Err()
}

func (b *batch) CommitIfFull() error {
	if b.changes.Len() < loadBatchBytes {
		return nil
	}
	return b.Commit()
}
