package main

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/bloom"
	"github.com/cockroachdb/pebble/vfs"

	"gopherwood/replica"
)

// Two keys sort after the replicated state and are not part of it: snapshots and the digest leave them out.
const (
	endOfState = "m"
	keyDigest  = "meta/digest"
	keyMark    = "meta/mark"
	endOfKeys  = "n"
)

// errNoState is the error of a read while the database has no complete state.
var errNoState = errors.New("this server is loading its state; try another")

// store is the ledger in Pebble, as a durable state machine. Only read may be called concurrently with other methods.
type store struct {
	db      *pebble.DB
	release release

	txn    *txn   // the uncommitted batch, or nil
	digest uint64 // as of the last Commit or Restore
}

var (
	_ replica.StateMachine = (*store)(nil)
	_ replica.Durable      = (*store)(nil)
	_ replica.Digester     = (*store)(nil)
)

func openStore(fs vfs.FS, dir string, r release) (*store, error) {
	if err := makeDir(fs, dir); err != nil {
		return nil, err
	}
	cache := pebble.NewCache(cacheBytes)
	defer cache.Unref()
	db, err := pebble.Open(dir, &pebble.Options{
		FS: fs,
		// The Raft log is the write-ahead log. A crash takes the database back to an earlier Commit, and replica
		// replays the commands after that mark.
		DisableWAL:                  true,
		Cache:                       cache,
		MemTableSize:                memTableBytes,
		MemTableStopWritesThreshold: memTables,
		Levels:                      []pebble.LevelOptions{{FilterPolicy: bloom.FilterPolicy(10)}},
		FormatMajorVersion:          pebble.FormatVirtualSSTables,
	})
	if err != nil {
		return nil, fmt.Errorf("open database %s: %w", dir, err)
	}
	return &store{db: db, release: r}, nil
}

// makeDir creates a directory that survives power loss. Pebble does not sync the parent of its directory.
func makeDir(fs vfs.FS, dir string) error {
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	parent, err := fs.OpenDir(fs.PathDir(dir))
	if err != nil {
		return err
	}
	return errors.Join(parent.Sync(), parent.Close())
}

// Open implements replica.Durable.
func (s *store) Open() (mark []byte, err error) {
	t := &txn{reader: s.db}
	mark = t.get(keyMark)
	if t.err == nil && mark == nil { // a new database, or what a crash during Restore has left
		return nil, errors.Join(s.clear(), s.db.Set([]byte(keyDigest), binary.AppendUvarint(nil, 0), pebble.NoSync))
	}
	s.digest = t.number(keyDigest)
	s.release.checkVersion(t)
	return mark, t.err
}

// Apply implements replica.StateMachine. Its result is a reply.
func (s *store) Apply(c replica.Command) any {
	return s.release.apply(s.begin(), c)
}

// Commit implements replica.Durable. One Pebble batch holds the changes and the mark, so a crash keeps both or neither.
func (s *store) Commit(mark []byte) error {
	t := s.begin()
	t.fail(t.batch.Set([]byte(keyDigest), binary.AppendUvarint(nil, t.digest), nil))
	t.fail(t.batch.Set([]byte(keyMark), mark, nil))
	if t.err != nil {
		return t.err
	}
	if err := t.batch.Commit(pebble.NoSync); err != nil {
		return err
	}
	s.txn, s.digest = nil, t.digest
	return t.batch.Close()
}

// Flush implements replica.Durable.
func (s *store) Flush() error { return s.db.Flush() }

// Digest implements replica.Digester.
func (s *store) Digest() uint64 { return s.digest }

// Close flushes the commits and closes the database. The replica must have stopped.
func (s *store) Close() error { return errors.Join(s.db.Flush(), s.db.Close()) }

// read calls f with a consistent, committed state. It never waits for Apply or Restore: the digest is missing from
// the start of a Restore until the Commit that follows it.
func (s *store) read(f func(*txn)) error {
	snapshot := s.db.NewSnapshot()
	t := &txn{reader: snapshot}
	if t.get(keyDigest) == nil {
		t.fail(errNoState)
	} else {
		f(t)
	}
	return errors.Join(t.err, snapshot.Close())
}

func (s *store) begin() *txn {
	if s.txn == nil {
		b := s.db.NewIndexedBatch()
		s.txn = &txn{reader: b, batch: b, digest: s.digest}
	}
	return s.txn
}

// clear deletes the state, the digest and the mark, atomically.
func (s *store) clear() error {
	s.txn, s.digest = nil, 0
	return s.db.DeleteRange([]byte{}, []byte(endOfKeys), pebble.NoSync)
}
