package replica

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

// Read brings a state machine to the state that is in a data directory, and returns the index of the log that it is at. It
// is for tools: the server that the directory belongs to must not run, and finds it again as it left it.
//
// One member alone doesn't know what its ensemble has committed last. The state has all that this member's disk has, and
// lacks what others have and it had not got yet.
//
// The state of a Durable state machine is in its database, not in dir: open the database itself, or use ReadBackup.
func Read(dir string, sm StateMachine) (index uint64, err error) {
	if _, ok := sm.(Durable); ok {
		return 0, errors.New("replica: Read would change the database of a Durable state machine; open the database itself, or use ReadBackup with an empty one")
	}
	d := directory{fs: vfs.OS(), path: dir, alone: true, logger: slog.New(slog.DiscardHandler)}
	id, err := readIdentity(d.fs, dir)
	switch {
	case err != nil:
		return 0, err
	case id == nil || !id.formed():
		return 0, fmt.Errorf("replica: %s is not an initialized data directory", dir)
	}
	if local, err := readLocal(d.fs, dir); err != nil {
		return 0, err
	} else if local.Durable {
		return 0, errDurableHidden(dir, local.Machine, fmt.Sprintf("%T", sm))
	}
	d.id, d.server = *id, id.RaftID.Server()
	if err := d.take(fmt.Sprintf("read, process %d", os.Getpid())); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, d.release()) }()
	if err := d.openLog(); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, d.closeLog()) }()
	return d.replay(newReader(sm))
}

// replay applies all that the log has.
func (d *directory) replay(sm *reader) (index uint64, err error) {
	state, err := loadNewest(d.log, sm)
	if err != nil {
		return 0, err
	}
	sm.ensemble = d.id.ClusterID
	index, err = sm.replay(d.log, state)
	if err != nil {
		return 0, fmt.Errorf("replica: %w", err)
	}
	return index, nil
}

// newestState reads the replicas' part of the log's newest snapshot; nil if that has no file.
func newestState(log *raftlog.Log) (*node.State, error) {
	snap, err := log.Snapshot()
	if err != nil || snap.GetMetadata().GetIndex() <= node.BootstrapIndex {
		return nil, err
	}
	f, err := log.OpenSnapshot(snap.GetMetadata().GetIndex())
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return node.ReadState(f)
}

// loadNewest brings sm to the log's newest snapshot.
func loadNewest(log *raftlog.Log, sm *reader) (*node.State, error) {
	first, err := log.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("replica: %w", err)
	}
	at := first.GetMetadata().GetIndex()
	if at <= node.BootstrapIndex {
		return &node.State{}, nil
	}
	f, err := log.OpenSnapshot(at)
	if err != nil {
		return nil, fmt.Errorf("replica: open snapshot %d: %w", at, err)
	}
	defer f.Close()
	state, err := sm.load(f)
	if err != nil {
		return nil, fmt.Errorf("replica: load snapshot %d: %w", at, err)
	}
	return state, nil
}

// ReadBackup brings a state machine to the state that is in a backup. A Durable one must have an empty database; it
// commits and flushes the state, with a mark that belongs to no ensemble.
func ReadBackup(backup io.Reader, sm StateMachine) (BackupInfo, error) {
	info, s, err := readBackup(backup)
	if err != nil {
		return info, err
	}
	defer s.Close()
	durable, _ := sm.(Durable)
	if durable != nil {
		if mark, err := durable.Open(); err != nil {
			return info, fmt.Errorf("replica: open the state machine: %w", err)
		} else if len(mark) > 0 {
			return info, errors.New("replica: ReadBackup would replace the state in this database; use an empty one")
		}
		if _, _, err = node.Install(s, s.Meta(), 0, newReader(sm), durable); err != nil && !errors.Is(err, node.ErrCheckpoint) {
			return info, fmt.Errorf("replica: read the backup: %w", err)
		}
	} else {
		_, err = newReader(sm).load(s)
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
	sm       StateMachine
	batcher  Batcher
	ensemble uint64 // of the log that is replayed
	skips    []CommandID
	applying node.Command // its Number is 0 outside Apply
}

func newReader(sm StateMachine) *reader {
	r := &reader{sm: sm}
	r.batcher, _ = sm.(Batcher)
	return r
}

// BeginBatch implements node.Batcher.
func (r *reader) BeginBatch() {
	if r.batcher != nil {
		r.batcher.BeginBatch()
	}
}

// EndBatch implements node.Batcher.
func (r *reader) EndBatch() {
	if r.batcher != nil {
		r.batcher.EndBatch()
	}
}

// load reads a snapshot to its end, whose mark carries the check of the whole.
func (r *reader) load(snapshot io.Reader) (*node.State, error) {
	state, err := node.Load(snapshot, r)
	if err == nil {
		_, err = io.Copy(io.Discard, snapshot)
	}
	return state, err
}

// replay is node.Replay, in which a panic of Apply becomes a *MachineError.
func (r *reader) replay(log node.Log, state *node.State) (last uint64, err error) {
	defer func() {
		if c := r.applying; c.Number != 0 {
			err = &MachineError{
				Machine: fmt.Sprintf("%T", r.sm), Method: "Apply", Index: c.Index, Term: c.Term,
				Command: idOf(&c, r.ensemble), Panic: recover(), Stack: debug.Stack(),
			}
		}
	}()
	return node.Replay(log, state, r)
}

// Apply implements node.StateMachine.
func (r *reader) Apply(c node.Command) any {
	if slices.Contains(r.skips, idOf(&c, r.ensemble)) {
		return nil
	}
	r.applying = c
	result := r.sm.Apply(commandOf(&c))
	r.applying.Number = 0
	return result
}

// View implements node.StateMachine. Nobody writes a snapshot of a state that is only read.
func (r *reader) View() (node.View, error) { return nil, errors.ErrUnsupported }

// Restore implements node.StateMachine.
func (r *reader) Restore(state io.Reader) error { return readChecked(state, r.sm.Restore) }

var _ node.StateMachine = (*reader)(nil)
