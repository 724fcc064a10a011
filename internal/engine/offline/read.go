package offline

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

// Read brings a state machine to the state that is in a data directory, and returns the index of the log that it is at.
func Read(dir string, sm node.StateMachine) (index uint64, err error) {
	m := fsm.Describe(sm)
	if m.Durable != nil {
		return 0, errors.New("replica: Read would change the database of a Durable state machine; open the database itself, or use ReadBackup with an empty one")
	}
	d, err := datadir.OpenStopped(dir, m.Name)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, d.CloseLog(), d.Unlock()) }()
	r := newReader(m)
	state, err := loadNewest(d.Log, r)
	if err != nil {
		return 0, err
	}
	r.ensemble = d.ID.ClusterID
	index, err = r.replay(d.Log, state)
	if err != nil {
		return 0, fmt.Errorf("replica: %w", err)
	}
	return index, nil
}

// loadNewest brings sm to the log's newest snapshot.
func loadNewest(log *raftlog.Log, sm *reader) (*node.State, error) {
	at := log.SnapshotIndex()
	if at <= node.BootstrapIndex {
		return &node.State{}, nil
	}
	f, err := log.OpenSnapshot(at)
	if err != nil {
		return nil, fmt.Errorf("replica: open snapshot %d: %w", at, err)
	}
	defer f.Close()
	state, err := node.Load(f, sm)
	if err != nil {
		return nil, fmt.Errorf("replica: load snapshot %d: %w", at, err)
	}
	return state, nil
}

// ReadBackup brings a state machine to the state that is in a backup.
func ReadBackup(backup io.Reader, sm node.StateMachine) (BackupInfo, error) {
	info, s, err := openBackup(backup)
	if err != nil {
		return info, err
	}
	defer s.Close()
	if durable := fsm.Describe(sm).Durable; durable != nil {
		if mark, err := durable.Open(); err != nil {
			return info, fmt.Errorf("replica: open the state machine: %w", err)
		} else if len(mark) > 0 {
			return info, errors.New("replica: ReadBackup would replace the state in this database; use an empty one")
		}
		if _, _, err = node.Install(s, s.Meta(), 0, newReader(sm), durable); err != nil && !errors.Is(err, node.ErrCheckpoint) {
			return info, fmt.Errorf("replica: read the backup: %w", err)
		}
	} else {
		_, err = node.Load(s, newReader(sm))
	}
	if errors.Is(err, node.ErrCheckpoint) {
		return info, errCheckpointFile
	}
	if err != nil {
		return info, fmt.Errorf("replica: the backup is corrupt, or the state machine can't read it: %w", err)
	}
	return info, nil
}

// reader is a state machine of the user's as the stepped core knows one, for a state that is only read.
type reader struct {
	sm       *fsm.Machine
	ensemble uint64 // of the log that is replayed
	skips    []fsm.CommandID
	applying node.Command // its Number is 0 outside Apply
}

func newReader(sm node.StateMachine) *reader { return &reader{sm: fsm.Describe(sm)} }

// BeginBatch implements node.Batcher.
func (r *reader) BeginBatch() {
	if r.sm.Batcher != nil {
		r.sm.Batcher.BeginBatch()
	}
}

// EndBatch implements node.Batcher.
func (r *reader) EndBatch() {
	if r.sm.Batcher != nil {
		r.sm.Batcher.EndBatch()
	}
}

// replay is node.Replay, in which a panic of Apply becomes a *fsm.Error.
func (r *reader) replay(log node.Log, state *node.State) (last uint64, err error) {
	defer func() {
		if c := r.applying; c.Number != 0 {
			err = &fsm.Error{
				Machine: r.sm.Name, Method: "Apply", Index: c.Index, Term: c.Term,
				Command: fsm.IDOf(&c, r.ensemble), Panic: recover(), Stack: debug.Stack(),
			}
		}
	}()
	return node.Replay(log, state, r)
}

// Apply implements node.StateMachine.
func (r *reader) Apply(c node.Command) any {
	if slices.Contains(r.skips, fsm.IDOf(&c, r.ensemble)) {
		return nil
	}
	r.applying = c
	result := r.sm.Apply(c)
	r.applying.Number = 0
	return result
}

// View implements node.StateMachine. Nobody writes a snapshot of a state that is only read.
func (r *reader) View() (node.View, error) { return nil, errors.ErrUnsupported }

// Restore implements node.StateMachine.
func (r *reader) Restore(state io.Reader) error { return fsm.ReadChecked(state, r.sm.Restore) }

// Log is a part of an ensemble's log.
type Log struct {
	Ensemble    uint64
	Commit      uint64 // the index up to which entries are known to be committed
	First, Last uint64 // indexes of what the member's log holds
	Entries     []node.Entry
}

// IDOf names a command of the entry at an index.
func (l *Log) IDOf(index uint64, c node.EntryCommand) fsm.CommandID {
	return fsm.IDOf(&node.Command{Index: index, Origin: c.Origin, Number: c.Number}, l.Ensemble)
}

// ReadLog is Replica.Log for a data directory. Its server need not run, and nothing is changed.
func ReadLog(dir string, index uint64, limit int) (_ Log, err error) {
	s, err := datadir.PeekSource(vfs.OS(), dir)
	if err != nil {
		return Log{}, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	hard, _, _ := s.Log.InitialState() // it never fails
	entries, first, last, err := node.ReadLog(s.Log, index, max(1, min(limit, MaxLogEntries)))
	return Log{s.Cluster, hard.GetCommit(), first, last, entries}, err
}
