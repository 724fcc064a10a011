package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/errclass"
	"gopherwood/internal/platform/vfs"
)

// ErrDataLoss says that a recovery would lose writes which are known to exist, and RestoreConfig.AllowDataLoss is not set.
var ErrDataLoss = errclass.Refused.New("acknowledged writes may be lost")

// Survey describes what Recover would find in from, to choose among several survivors.
func Survey(from string, c RestoreConfig) (datadir.Survivor, error) {
	s, err := c.openSource(from)
	if err != nil {
		return datadir.Survivor{}, err
	}
	return s.Survivor, s.Close()
}

// Recover builds a new ensemble from one stopped server of an ensemble that has lost its quorum for good.
func Recover(from string, c RestoreConfig, state node.StateMachine) (err error) {
	sm := fsm.Describe(state)
	copiesLog := sm == nil || sm.Durable != nil
	if copiesLog && c.Change != nil {
		return errors.New("replica: recover: Change needs a state machine that is not Durable")
	}
	if c.Dir != "" && filepath.Clean(from) == filepath.Clean(c.Dir) {
		return fmt.Errorf("replica: recover: %s is both source and target; the source stays unchanged, so move it aside first, or name another target", from)
	}
	s, err := c.openSource(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	if s.Loss != "" && !c.AllowDataLoss {
		return fmt.Errorf("replica: recover from %s: %w: %s", from, ErrDataLoss, s.Loss)
	}
	if err = s.skip(&c); err == nil {
		err = s.suits(sm)
	}
	if err != nil {
		return fmt.Errorf("replica: recover from %s: %w", from, err)
	}
	ancestry := c.sourceLineage(s.Lineage())
	d, err := c.take("recover", ancestry)
	if err != nil {
		return err
	}
	defer d.Unlock()
	d.Name = cmp.Or(d.Name, s.Name)
	d.Machine, d.Durable = s.Machine, s.Durable
	if copiesLog {
		err = s.copyTo(d, &c, ancestry)
	} else {
		err = s.replayTo(d, &c, sm, ancestry)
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

// recovery is a survivor's log, and the commands that are left out of it.
type recovery struct {
	*datadir.Source
	skipped []fsm.CommandID
}

// openSource keeps the survivor's server from starting meanwhile. A mere comparison also reads the log of one that runs.
func (c *RestoreConfig) openSource(from string) (*recovery, error) {
	s, err := datadir.LockSource(c.Disk(), from, c.LogDirs...)
	if !errors.Is(err, vfs.ErrLocked) {
		return &recovery{Source: s}, err
	}
	if !c.DryRun || c.Dir != "" {
		return nil, fmt.Errorf("%w; stop that server first", err)
	}
	if s, err = datadir.PeekSource(c.Disk(), from, c.LogDirs...); err == nil {
		s.Running = true
	}
	return &recovery{Source: s}, err
}

// suits returns why a recovery with sm would be useless; nil if it would not.
func (s *recovery) suits(sm *fsm.Machine) error {
	if sm == nil {
		return nil
	}
	if sm.Durable == nil {
		if s.BaseState != nil && s.BaseState.IsCheckpoint() {
			return fmt.Errorf("%w; pass the Durable state machine, or nil", node.ErrCheckpoint)
		}
		if s.Durable {
			return datadir.ErrDurableHidden(s.Dir, s.Machine, sm.Name)
		}
		return nil
	}
	mark, err := sm.Durable.Open()
	stored := node.Stored{Mark: mark, Base: s.BaseState, Ensemble: s.Cluster, Predecessors: s.Predecessors}
	if err != nil || stored.NeedsInstall() {
		return err
	}
	at, err := stored.Resume(s.Log)
	if at != nil && at.Index() > s.unchangedUpTo() {
		return fmt.Errorf("its database is at index %d, and so has applied a command that is to be skipped; "+
			"use another survivor, or restore a backup", at.Index())
	}
	if mismatch, ok := errors.AsType[*node.MarkError](err); ok {
		return fmt.Errorf("%w: %s; %s", datadir.ErrDatabaseMismatch, mismatch.Reason, datadir.DatabaseHint)
	}
	return err
}

// replayTo initializes d with a snapshot of the state at the end of the log.
func (s *recovery) replayTo(d *datadir.Dir, c *RestoreConfig, sm *fsm.Machine, from func() lineage.Lineage) error {
	reader := &reader{sm: sm, ensemble: s.Cluster, skips: s.skipped}
	replicas, err := loadNewest(s.Log, reader)
	if err == nil {
		_, err = reader.replay(s.Log, replicas)
	}
	if err != nil {
		return err
	}
	view, err := sm.View()
	if err == nil && view == nil {
		err = fsm.ErrNilView
	}
	if err != nil {
		return fmt.Errorf("the state machine's View: %w", err)
	}
	defer view.Close()
	state := func(w io.Writer) error {
		_, err := fsm.WriteChecked(w, nil, view.WriteTo)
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
	return d.Initialize(&datadir.Contents{
		Source: from, Replicas: replicas, Index: s.Index, Term: s.CurrentTerm, State: state,
		CurrentTerm: c.termAfter(s.CurrentTerm, s.Time),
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

// copyTo initializes d with the newest snapshot and the entries after it.
func (s *recovery) copyTo(d *datadir.Dir, c *RestoreConfig, from func() lineage.Lineage) error {
	b := &datadir.Contents{Source: from, Index: s.Base.GetIndex(), Term: s.Base.GetTerm()}
	b.CurrentTerm = c.termAfter(s.CurrentTerm, s.Time)
	b.Predecessors = append(s.Predecessors, node.Predecessor{Ensemble: s.Cluster, Index: s.Index})
	for i := range b.Predecessors {
		b.Predecessors[i].Index = min(b.Predecessors[i].Index, s.unchangedUpTo())
	}
	if b.Index > node.BootstrapIndex {
		f, err := s.Log.OpenSnapshot(b.Index)
		if err != nil {
			return err
		}
		defer f.Close()
		if b.Replicas, err = node.ReadState(f); err != nil {
			return err
		}
		b.State = func(w io.Writer) error {
			_, err := io.Copy(w, f)
			return err
		}
	}
	b.Entries = func(write func(*raftlog.Record) error) error {
		rewrite := s.newRewriter()
		return s.Scan(func(entries []*pb.Entry) error {
			for i, e := range entries {
				entries[i] = rewrite(e)
			}
			hard := &pb.HardState{Term: &s.CurrentTerm, Vote: new(uint64(0)), Commit: entries[len(entries)-1].Index}
			return write(&raftlog.Record{Entries: entries, HardState: hard})
		})
	}
	return d.Initialize(b)
}
