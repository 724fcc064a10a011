// Package raftha makes fsmaster's core available by package replica: the state machine is inside the masters, and nothing else has to be there.
//
//	clients ──▶ any master ── Do ──▶ replica ⇄ the other masters' replicas ──▶ core.FS on every one
package raftha

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/examples/fsmaster/core"
	"gopherwood/replica"
)

// machine is core.FS as a replica.StateMachine.
type machine struct {
	imported chan struct{} // told when an import is finished
	term     atomic.Uint64 // in which this master leads; 0 while it does not

	mu sync.RWMutex
	fs *core.FS
	op core.Op // the last one, whose memory the next one reuses
}

func newMachine() *machine { return &machine{fs: core.New(), imported: make(chan struct{}, 1)} }

// NewMachine makes an empty one.
func NewMachine() replica.StateMachine { return newMachine() }

func (m *machine) BeginBatch() { m.mu.Lock() }
func (m *machine) EndBatch()   { m.mu.Unlock() }

// Apply implements replica.StateMachine.
func (m *machine) Apply(c replica.Command) any {
	if err := m.op.Decode(c.Data); err != nil {
		return &core.Result{Code: core.Invalid, Detail: err.Error()}
	}
	if m.op.Kind == core.Imported && len(m.imported) == 0 {
		m.imported <- struct{}{}
	}
	return m.fs.Apply(&m.op, core.Env{TimeMs: c.TimeMs, Term: c.Term})
}

// LeaderChanged implements replica.LeaderObserver.
func (m *machine) LeaderChanged(l replica.Leadership) {
	if !l.Mine {
		l.Term = 0
	}
	m.term.Store(l.Term)
}

// View implements replica.StateMachine.
func (m *machine) View() (replica.View, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.fs.View(), nil
}

// Restore implements replica.StateMachine.
func (m *machine) Restore(r io.Reader) error {
	fs, err := core.Restore(r)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fs = fs
	return nil
}

// Digest implements replica.Digester.
func (m *machine) Digest() uint64 { return m.fs.Digest() }

// Master is one of the masters.
type Master struct {
	*replica.Replica
	m *machine
}

// Start starts one.
func Start(cfg replica.Config) (*Master, error) {
	m := newMachine()
	r, err := replica.Start(cfg, m)
	if err != nil {
		return nil, err
	}
	master := &Master{r, m}
	go master.snapshotAfterImport()
	return master, nil
}

// snapshotAfterImport spares the next start the replay of an import. It returns when the replica has stopped.
func (m *Master) snapshotAfterImport() {
	for {
		select {
		case <-m.m.imported:
			_ = m.Snapshot(context.Background()) // the replica logs a failure, and tries again
		case <-m.Done():
			return
		}
	}
}

// Do carries out an operation, whoever leads.
func (m *Master) Do(ctx context.Context, op core.Op) (*core.Result, error) {
	result, err := m.Replica.Do(ctx, op.Append(make([]byte, 0, 128)))
	if err != nil {
		return nil, err
	}
	return result.(*core.Result), nil
}

// Read reads the state with everything that was acknowledged longer ago than staleness. With 0 it is linearizable.
func (m *Master) Read(ctx context.Context, staleness time.Duration, read func(*core.FS)) error {
	if staleness == 0 || m.Staleness() > staleness {
		if err := m.Sync(ctx); err != nil {
			return err
		}
	}
	m.Peek(read)
	return nil
}

// Peek reads the state as far as this master has it.
func (m *Master) Peek(read func(*core.FS)) {
	m.m.mu.RLock()
	defer m.m.mu.RUnlock()
	read(m.m.fs)
}

// Term is the present term, if this master leads in it.
func (m *Master) Term() (uint64, bool) {
	term := m.m.term.Load()
	return term, term != 0
}
