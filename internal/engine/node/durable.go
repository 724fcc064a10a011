package node

import (
	"errors"
	"fmt"
	"io"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Durable is a state machine that keeps its state on disk, with a Mark (Config.Durable). Its snapshot files are
// checkpoints: they hold State alone, and record that the machine has flushed everything up to their index. To the log
// they are snapshots like any other.
//
// If the newest snapshot file is a full one, it came from the leader, from a backup, or from the time when the state was
// in memory. It is installed, whatever the mark says, and only then replaced by a checkpoint; so an interrupted restore
// is repeated.
type Durable interface {
	// Commit stores the mark atomically with the changes of the current batch.
	Commit(mark []byte) error
	// Flush makes all commits durable.
	Flush() error
}

// ErrCheckpoint says that a snapshot file was expected to hold a state, and is a checkpoint.
var ErrCheckpoint = errors.New("this snapshot file is a checkpoint of a state machine that keeps its state in a database (replica.Durable), and does not hold the state")

// MarkError says that a Durable machine's state does not fit the log. The member can go on only as a new one.
type MarkError struct{ Reason string }

// Error gives the reason.
func (e *MarkError) Error() string {
	return "the state machine's database does not match the Raft log: " + e.Reason
}

// Predecessor is an ensemble whose log this one took over in a recovery.
type Predecessor struct {
	Ensemble uint64 `json:"ensemble"`
	Index    uint64 `json:"index"` // of the last entry that was taken over
}

// Stored is what a member with a Durable machine finds when it starts, besides its log.
type Stored struct {
	Mark         []byte // the machine's; empty: it has none
	Base         *State // of the newest snapshot file (ReadState); nil if there is none
	Ensemble     uint64
	Predecessors []Predecessor
	// Unread is the I/O error of a snapshot file that is newer than Base. The next start may read that file again, so this one
	// must not rebuild the database from an older one, or judge it by that. It resumes from the mark, or fails.
	Unread error
}

// NeedsInstall reports whether the start has to Install the newest snapshot. Otherwise it calls Resume.
func (s *Stored) NeedsInstall() bool { return s.Unread == nil && s.hasFullBase() }

func (s *Stored) hasFullBase() bool { return s.Base != nil && !s.Base.checkpoint }

// Foreign returns the mark if the database holds a state that is not from this ensemble's log or the part of a predecessor's
// that it took over. It is nil for an empty database, a corrupt mark, and after an interrupted Install.
func (s *Stored) Foreign() (*Mark, error) {
	m, err := decodeMark(s.Mark)
	if errors.Is(err, errMarkCorrupt) {
		return nil, nil
	}
	if err != nil || m.index == 0 || m.ensemble == s.Ensemble || s.inherits(m) {
		return nil, err
	}
	return m, nil
}

// inherits reports whether a recovery has copied the entry of m into this ensemble's log.
func (s *Stored) inherits(m *Mark) bool {
	return slices.ContainsFunc(s.Predecessors, func(p Predecessor) bool { return p.Ensemble == m.ensemble && m.index <= p.Index })
}

// Resume returns Config.Resume: nil if the state machine starts empty, or waits for a snapshot as a new member. The
// error may be a *MarkError.
func (s *Stored) Resume(log Log) (*Mark, error) {
	snap, _ := log.Snapshot()
	base := snap.GetMetadata()
	if s.Unread != nil {
		if m, err := s.resume(log, base); err == nil && !s.hasFullBase() {
			return m, nil
		}
		return nil, fmt.Errorf("the newest snapshot file is unreadable, and the state machine's database cannot resume without it: %w; "+
			"if the disk keeps failing, move that file out of the directory", s.Unread)
	}
	if base.GetIndex() == 0 || len(s.Mark) == 0 && s.Base == nil {
		return nil, nil
	}
	return s.resume(log, base)
}

func (s *Stored) resume(log Log, base *pb.SnapshotMetadata) (*Mark, error) {
	if len(s.Mark) == 0 {
		return nil, &MarkError{fmt.Sprintf("it is empty, but held the state up to index %d", base.GetIndex())}
	}
	m, err := decodeMark(s.Mark)
	if errors.Is(err, errMarkCorrupt) {
		return nil, &MarkError{err.Error()}
	}
	if err != nil {
		return nil, err
	}
	if m.index == 0 {
		return nil, &MarkError{"a restore into it was interrupted, so it holds only a part of a state"}
	}
	if m.ensemble != s.Ensemble {
		if !slices.ContainsFunc(s.Predecessors, func(p Predecessor) bool { return p.Ensemble == m.ensemble }) {
			return nil, &MarkError{fmt.Sprintf("it belongs to ensemble %016x, and the log to %016x", m.ensemble, s.Ensemble)}
		}
		if !s.inherits(m) {
			return nil, &MarkError{fmt.Sprintf("it is at index %d, beyond the log that was recovered or beyond a "+
				"command that was skipped; in that case recover without skipping it, or from another survivor",
				m.index)}
		}
		m.conf = base.GetConfState() // a recovered log has no membership changes
		m.state.members = bootstrapState(m.conf).members
	}
	last, _ := log.LastIndex()
	switch term, err := log.Term(m.index); {
	case m.index < base.GetIndex():
		return nil, &MarkError{fmt.Sprintf("it is at index %d, but was flushed up to index %d; it may be an old copy", m.index, base.GetIndex())}
	case m.index > last:
		return nil, &MarkError{fmt.Sprintf("it is at index %d, but the log ends at index %d; the data directory may be an old copy", m.index, last)}
	case err != nil:
		return nil, fmt.Errorf("node: %w", err)
	case term != m.term:
		return nil, &MarkError{fmt.Sprintf("its entry %d is of term %d, and the log's of term %d", m.index, m.term, term)}
	}
	return m, nil
}

// Install is Load for a Durable machine, which has the state and its mark on disk afterwards. The caller then writes the
// checkpoint that it returns, which replaces the snapshot file.
//
// The old mark is first replaced by one that fits no log. If the restore is interrupted, and the operator goes back to the
// former data directory, the partial state must not pass for the old one.
func Install(r io.Reader, meta *pb.SnapshotMetadata, ensemble uint64, sm StateMachine, d Durable) (*State, *Snapshot, error) {
	state, err := load(r, sm, func() error {
		if err := commitAlone(sm, d, &Mark{state: &State{}}); err != nil {
			return err
		}
		return d.Flush()
	})
	if err != nil {
		return nil, nil, err
	}
	err = commitAlone(sm, d, &Mark{ensemble, position{meta.GetIndex(), meta.GetTerm()}, meta.GetConfState(), state})
	if err == nil {
		err = d.Flush()
	}
	return state, &Snapshot{Meta: meta, state: state.clone(), checkpoint: true}, err
}

// commitAlone commits a batch without commands.
func commitAlone(sm StateMachine, d Durable, m *Mark) error {
	batcher, _ := sm.(Batcher)
	if batcher != nil {
		batcher.BeginBatch()
	}
	err := d.Commit(m.encode())
	if batcher != nil {
		batcher.EndBatch()
	}
	return err
}

// resumedLog is a log as Raft has to see it at a start from a mark: with the membership of the mark, and committed at
// least that far. The commit index on disk may be lower, because it is written only with other records.
type resumedLog struct {
	Log
	mark *Mark
}

// InitialState implements raft.Storage.
func (l resumedLog) InitialState() (*pb.HardState, *pb.ConfState, error) {
	hard, _, err := l.Log.InitialState()
	if hard.GetCommit() < l.mark.index {
		hard = &pb.HardState{Term: new(hard.GetTerm()), Vote: new(hard.GetVote()), Commit: new(l.mark.index)}
	}
	return hard, l.mark.conf, err
}
