package state

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/kv"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/background"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/concurrent"
)

// The keys beside those of the namespace; see docs/format/ark-masters.md.
var (
	headerKey     = []byte("H") // a snapshotHeader
	markKey       = []byte("M")
	sessionPrefix = []byte("S") // and its ID: a session
)

func sessionKey(id uint64) []byte { return binary.BigEndian.AppendUint64(sessionPrefix[:1:1], id) }

// storage keeps a State in a database. Commands change only memory. The changes are saved when there are enough, together
// with the mark, so a crash takes the database back to the end of some batch.
type storage struct {
	cfg        database.Config
	background background.Flusher

	db    *database.DB  // set by State.Open
	bytes atomic.Uint64 // see State.DatabaseBytes

	// turn is held during a batch, a save and a restore, and guards what follows. Its holder may wait for a disk, and a
	// mutex would stop a simulation's clock meanwhile.
	turn      concurrent.Semaphore
	mark      []byte
	unflushed int             // commands
	sessions  map[uint64]bool // in the database
}

var _ fsm.Durable = (*State)(nil)

// Open implements fsm.Durable. The caller of replica.Start calls Close in the end.
func (s *State) Open() (mark []byte, err error) {
	st := &s.storage
	if st.db, err = st.open(s.cfg.Replaceable); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.value, err = st.load()
	st.mark, _ = st.db.Get(markKey)
	st.bytes.Store(st.db.Bytes())
	return st.mark, errors.Join(err, st.db.Err())
}

// open replaces a corrupt database by an empty one. The replica then replays its log, or rejoins as a new member.
func (st *storage) open(replaceable bool) (*database.DB, error) {
	db, err := database.Open(st.cfg)
	switch {
	case !errors.Is(err, database.ErrCorrupt):
		return db, err
	case !replaceable:
		return nil, fmt.Errorf(`%v; check the disk, and rebuild the metadata with "gopherwood ark recover"`, err)
	}
	aside, failed := database.SetAside(st.cfg.FS, st.cfg.Dir)
	if failed != nil {
		return nil, fmt.Errorf("%v; it can't be set aside: %w", err, failed)
	}
	st.cfg.Logger.Error("the metadata database is corrupt, and will be refilled from the other metadata servers; check the disk", "err", err, "kept", aside)
	return database.Open(st.cfg)
}

func (st *storage) load() (value, error) {
	var h snapshotHeader
	if b, found := st.db.Get(headerKey); found {
		if err := errors.Join(codec.Decode(b, &h), h.checkFormat()); err != nil {
			return value{}, err
		}
	}
	v := h.value()
	for _, b := range st.db.Scan(kv.Prefix(sessionPrefix)) {
		one := &session{saved: true}
		st.db.Fail(codec.Decode(b, one))
		v.sessions[one.ID], st.sessions[one.ID] = one, true
	}
	v.names = namespace.Open(st.db)
	return v, nil
}

// BeginBatch implements replica.Batcher.
func (s *State) BeginBatch() {
	s.storage.turn.Lock()
	s.mu.Lock()
}

// Commit implements fsm.Durable.
func (s *State) Commit(mark []byte) error {
	if err := s.Err(); err != nil {
		return err
	}
	s.storage.mark = mark
	return nil
}

// EndBatch implements replica.Batcher. The next Commit reports an error of the database.
func (s *State) EndBatch() {
	st := &s.storage
	defer st.turn.Unlock()
	full, flush := s.names.SaveDue(), st.unflushed >= flushCommands
	s.mu.Unlock()
	if (full || flush) && st.awaitLog(context.Background()) == nil && s.save() == nil && flush {
		st.db.StartFlush()
		st.unflushed = 0
	}
}

// abandonBatch takes the place of EndBatch after a panic, so that the server can close. The state is neither served nor
// saved.
func (s *State) abandonBatch() {
	s.halted.CompareAndSwap(nil, new(errors.New("the metadata state machine has panicked")))
	s.mu.Unlock()
	s.storage.turn.Unlock()
}

func (st *storage) awaitLog(ctx context.Context) error {
	if st.background.AwaitLog == nil { // there is no replica
		return nil
	}
	return st.background.AwaitLog(ctx)
}

// save writes the changes to the database. storage.turn is held, so nothing else changes the state.
func (s *State) save() error {
	if err := s.Err(); err != nil || s.storage.mark == nil {
		return err // the state may include a part of a batch
	}
	st, b := &s.storage, s.storage.db.NewBatch()
	b.Set(headerKey, codec.Append(nil, s.header()))
	b.Set(markKey, st.mark)
	for id := range st.sessions {
		if s.sessions[id] == nil {
			b.Delete(sessionKey(id))
			delete(st.sessions, id)
		}
	}
	for id, one := range s.sessions {
		if !one.saved {
			b.Set(sessionKey(id), codec.Append(nil, one))
			one.saved, st.sessions[id] = true, true
		}
	}
	saved, err := s.names.Saved(b)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.names.Release()
	s.names = saved
	st.bytes.Store(st.db.Bytes())
	return err
}

// Flush implements fsm.Durable. It is called only around a restore, whose marks need nothing of the log; see
// Checkpoint.
func (s *State) Flush() error {
	return s.flush(context.Background(), func(context.Context) error { return nil })
}

// Checkpoint is Flush while commands are applied.
func (s *State) Checkpoint(ctx context.Context) error { return s.flush(ctx, s.storage.awaitLog) }

func (s *State) flush(ctx context.Context, awaitLog func(context.Context) error) error {
	st := &s.storage
	if err := st.turn.Acquire(ctx); err != nil {
		return err
	}
	err := awaitLog(ctx)
	if err == nil {
		err, st.unflushed = s.save(), 0
	}
	st.turn.Unlock()
	if err != nil {
		return err
	}
	return st.db.Flush(ctx)
}

// Flusher returns what the replica needs in order to flush the database in the background.
func (s *State) Flusher() *background.Flusher {
	s.storage.background.Flush = s.Checkpoint
	return &s.storage.background
}

// Compact returns the space of deleted records to the disk.
func (s *State) Compact(ctx context.Context) error {
	err := s.Checkpoint(ctx)
	if err == nil {
		err = s.storage.db.Compact(ctx)
	}
	if err == nil {
		s.storage.bytes.Store(s.storage.db.Bytes())
	}
	return err
}

// DatabaseBytes returns the size of the database.
func (s *State) DatabaseBytes() uint64 { return s.storage.bytes.Load() }

// DatabaseFailed is closed when the database has failed. Without a quorum, no command stops the replica then.
func (s *State) DatabaseFailed() <-chan struct{} { return s.storage.db.Failed() }

// WaitForSpace says whether the database waits while its disk is full, or fails.
func (s *State) WaitForSpace(wait bool) { s.storage.db.WaitForSpace(wait) }

// HasFileSystem reports whether the database that Open has found holds a whole state.
func (s *State) HasFileSystem() bool { return node.IsComplete(s.storage.mark) && s.cluster.ID != 0 }

// Close closes the database, if it is open, without saving. The replica has stopped.
func (s *State) Close() (err error) {
	if s.storage.db != nil && s.closed.CompareAndSwap(false, true) {
		s.mu.Lock()
		if s.names != nil {
			s.names.Release()
		}
		s.mu.Unlock()
		err = s.storage.db.Close()
	}
	return err
}
