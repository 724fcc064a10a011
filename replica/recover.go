package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/errclass"
)

// ErrDataLoss says that a recovery would lose writes which are known to exist, and RestoreConfig.AllowDataLoss is not set.
var ErrDataLoss = errclass.Refused.New("acknowledged writes may be lost")

// Survivor describes the log of a stopped server.
type Survivor struct {
	Dir      string    `json:"dir"`
	Server   uint16    `json:"server"`
	Ensemble string    `json:"ensemble"`
	Machine  string    `json:"machine,omitempty"` // Go type of the state machine; versions up to 0.2.0 don't record it
	Index    uint64    `json:"index"`             // of the last entry
	Term     uint64    `json:"term"`              // of the last entry
	Commit   uint64    `json:"commit"`            // on this disk; later entries may be acknowledged all the same
	Time     time.Time `json:"time,omitzero"`     // of the last command
	// Durable says that the state is in a database beside the log. The recovered server needs this survivor's database.
	Durable bool `json:"durable,omitempty"`
	// Loss is the evidence that this log lacks acknowledged writes; "" if there is none.
	Loss string `json:"loss,omitempty"`
	// Running says that its server was running, so that the log may have grown since. Only a dry run without a target allows that.
	Running bool `json:"running,omitempty"`
	// Ancestors is as in BackupInfo.
	Ancestors string `json:"ancestors,omitempty"`
	// Name is the Config.Name of its last start.
	Name string `json:"name,omitempty"`
}

// Compare orders the survivors of one ensemble as a Raft election does. The greatest has every acknowledged write that
// any of them has, even if another log is longer.
func (s Survivor) Compare(o Survivor) int {
	return cmp.Or(cmp.Compare(s.Term, o.Term), cmp.Compare(s.Index, o.Index))
}

// Survey describes what Recover would find in from, to choose among several survivors. It changes nothing, and c may be
// empty.
func Survey(from string, c RestoreConfig) (Survivor, error) {
	s, err := c.openSource(from)
	if err != nil {
		return Survivor{}, err
	}
	return s.Survivor, s.close()
}

// Recover builds a new ensemble from one stopped server of an ensemble that has lost its quorum for good. from is that
// server's data directory, or a log directory in it, and stays unchanged. The rest is as after Restore.
//
// The new state has the survivor's whole log, including entries that it did not know to be committed: any of them may
// have been acknowledged. Writes that reached only the lost servers are gone.
//
// With c.Skip it leaves out commands that the state machine cannot apply. A Durable one's database must not have
// applied them.
//
// sm is an empty state machine, which replays the log. With nil the log is copied, and the first start replays it;
// c.Change can't be used then.
//
// The log of a Durable state machine is always copied, and the recovered server is started with the survivor's database, or
// a copy of it. If sm is not nil, it has that database, and Recover only checks that the two belong together.
func Recover(from string, c RestoreConfig, sm StateMachine) (err error) {
	durable, _ := sm.(Durable)
	if (sm == nil || durable != nil) && c.Change != nil {
		return errors.New("replica: recover: Change needs a state machine that is not Durable")
	}
	if c.Dir != "" && filepath.Clean(from) == filepath.Clean(c.Dir) {
		return fmt.Errorf("replica: recover: %s is both source and target; the source stays unchanged, so move it aside first, or name another target", from)
	}
	s, err := c.openSource(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	if s.Loss != "" && !c.AllowDataLoss {
		return fmt.Errorf("replica: recover from %s: %w: %s", from, ErrDataLoss, s.Loss)
	}
	if err = s.skip(&c); err == nil {
		err = s.suits(sm)
	}
	if err != nil {
		return fmt.Errorf("replica: recover from %s: %w", from, err)
	}
	descent := c.descent(s.whole())
	d, err := c.take("recover", descent)
	if err != nil {
		return err
	}
	defer d.release()
	d.name = cmp.Or(d.name, s.Name)
	if d.machine, d.durable = s.Machine, s.Durable; sm == nil || durable != nil {
		err = s.copyTo(d, &c, descent)
	} else {
		err = s.replayTo(d, &c, sm, descent)
	}
	if err != nil {
		return fmt.Errorf("replica: recover from %s: %w", from, err)
	}
	c.Logger.Info("ensemble recovered", "from", from, "dir", c.Dir, "index", s.Index, "dry_run", c.DryRun)
	if len(c.Skip) > 0 {
		c.Logger.Warn("commands were skipped; "+SkipWarning, "commands", c.Skip)
	}
	return nil
}

// suits returns why a recovery with sm would be useless; nil if it would not.
func (s *source) suits(sm StateMachine) error {
	durable, ok := sm.(Durable)
	if !ok {
		if sm != nil && s.baseState != nil && s.baseState.IsCheckpoint() {
			return fmt.Errorf("%w; pass the Durable state machine, or nil", node.ErrCheckpoint)
		}
		if sm != nil && s.Durable {
			return errDurableHidden(s.Dir, s.Machine, fmt.Sprintf("%T", sm))
		}
		return nil
	}
	mark, err := durable.Open()
	stored := node.Stored{Mark: mark, Base: s.baseState, Ensemble: s.cluster, Predecessors: s.predecessors}
	if err != nil || stored.NeedsInstall() {
		return err
	}
	at, err := stored.Resume(s.log)
	if at != nil && at.Index() > s.unchangedUpTo() {
		return fmt.Errorf("its database is at index %d, and so has applied a command that is to be skipped; "+
			"use another survivor, or restore a backup", at.Index())
	}
	if mismatch, ok := errors.AsType[*node.MarkError](err); ok {
		return fmt.Errorf("%w: %s; %s", ErrDatabaseMismatch, mismatch.Reason, databaseHint)
	}
	return err
}

// replayTo begins d with a snapshot of the state at the end of the log.
func (s *source) replayTo(d *directory, c *RestoreConfig, sm StateMachine, descent func() lineage.Lineage) error {
	replicas, err := loadNewest(s.log, newReader(sm))
	if err == nil {
		reader := newReader(sm)
		reader.ensemble, reader.skips = s.cluster, s.skipped
		_, err = reader.replay(s.log, replicas)
	}
	if err != nil {
		return err
	}
	view, err := sm.View()
	if err == nil && view == nil {
		err = errNilView
	}
	if err != nil {
		return fmt.Errorf("the state machine's View: %w", err)
	}
	defer view.Close()
	state := func(w io.Writer) error {
		_, err := writeChecked(w, nil, view.WriteTo)
		return err
	}
	if c.Change != nil {
		state = changed(state, func(r io.Reader, w io.Writer) error {
			return c.Change(BackupInfo{
				Index: s.Index, Term: s.Term, Ensemble: s.Ensemble, Server: s.Server, Machine: s.Machine, Time: s.Time,
				Name: s.Name,
			}, r, w)
		})
	}
	return d.begins(&beginning{
		source: descent, replicas: replicas, index: s.Index, term: s.currentTerm, state: state,
		currentTerm: c.termAfter(s.currentTerm, s.Time),
	})
}

// changed streams what state writes through change.
func changed(state func(io.Writer) error, change func(io.Reader, io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		r, to := io.Pipe()
		var writer sync.WaitGroup
		writer.Go(func() { to.CloseWithError(state(to)) })
		defer writer.Wait()
		defer r.Close()
		if err := change(r, w); err != nil {
			return err
		}
		_, err := io.Copy(io.Discard, r) // change may have ignored the writer's error
		return err
	}
}

// copyTo begins d with the newest snapshot and the entries after it.
func (s *source) copyTo(d *directory, c *RestoreConfig, descent func() lineage.Lineage) error {
	b := &beginning{source: descent, index: s.base.GetIndex(), term: s.base.GetTerm()}
	b.currentTerm = c.termAfter(s.currentTerm, s.Time)
	b.predecessors = append(s.predecessors, node.Predecessor{Ensemble: s.cluster, Index: s.Index})
	for i := range b.predecessors {
		b.predecessors[i].Index = min(b.predecessors[i].Index, s.unchangedUpTo())
	}
	if b.index > node.BootstrapIndex {
		f, err := s.log.OpenSnapshot(b.index)
		if err != nil {
			return err
		}
		defer f.Close()
		if b.replicas, err = node.ReadState(f); err != nil {
			return err
		}
		b.state = func(w io.Writer) error {
			_, err := io.Copy(w, f)
			return err
		}
	}
	b.entries = func(write func(*raftlog.Record) error) error {
		return s.scan(func(entries []*pb.Entry) error {
			hard := &pb.HardState{Term: &s.currentTerm, Vote: new(uint64(0)), Commit: entries[len(entries)-1].Index}
			return write(&raftlog.Record{Entries: entries, HardState: hard})
		})
	}
	return d.begins(b)
}
