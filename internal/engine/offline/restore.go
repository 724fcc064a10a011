package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// RestoreConfig says where Restore, Recover or Seed makes a data directory. The public replica.RestoreConfig documents
// the fields of the first group.
type RestoreConfig struct {
	Dir           string
	ServerID      uint16
	Keep          []string
	Logger        *slog.Logger
	LogDirs       []string
	Name          string
	TermFloor     uint64
	Skip          []fsm.CommandID
	Change        func(backup BackupInfo, state io.Reader, changed io.Writer) error
	DryRun        bool
	AllowDataLoss bool

	FS         vfs.FS               // of source and target; nil: the operating system's
	AmendEnd   func(*lineage.Point) // if not nil, adds what only the service knows of where the source ends
	NoteMember func(server uint16)  // if not nil, Restore calls it with each server of the backup's ensemble
	RollsBack  bool                 // AllowDataLoss, except beside unrelated data
	Skipping   func(Skipped)        // if not nil, is called for each of Skip, also in a dry run or without consent
	// LeftBehind, if not nil, is called for each directory set aside in Dir that holds data that the source lacks.
	LeftBehind func(datadir.LeftBehind)
}

// Disk is FS, or its default.
func (c *RestoreConfig) Disk() vfs.FS { return cmp.Or(c.FS, vfs.OS()) }

// sourceLineage is the lineage that a rebuilt ensemble records for its source.
func (c *RestoreConfig) sourceLineage(source lineage.Lineage) func() lineage.Lineage {
	return func() lineage.Lineage {
		last := source.Last()
		last.Consent = c.AllowDataLoss || c.RollsBack
		if c.AmendEnd != nil {
			c.AmendEnd(&last.End)
		}
		return source.Ancestors().Then(last)
	}
}

func (c *RestoreConfig) validate(what string) error {
	switch err := peer.CheckName(c.Name); {
	case err != nil:
		return fmt.Errorf("the name %w", err)
	case c.TermFloor > MaxTermFloor:
		return fmt.Errorf("TermFloor is %d, and the limit is %d", c.TermFloor, uint64(MaxTermFloor))
	case len(c.Skip) > 0 && what != "recover":
		return errors.New("only Recover can skip commands")
	}
	return nil
}

// termAfter returns the term at which a new ensemble begins, if its source was in a term at some time. Terms are
// fencing tokens, so it is above all that the source can have reached since.
func (c *RestoreConfig) termAfter(term uint64, then time.Time) uint64 {
	return lineage.TermFloor(term, c.TermFloor, then, time.Now())
}

// take makes the directory that c names this process's own, sees that nothing is in it, and marks it as
// incomplete until Dir.Initialize has succeeded. source is nil for data that is from no ensemble.
func (c *RestoreConfig) take(what string, source func() lineage.Lineage) (*datadir.Dir, error) {
	if (c.Dir == "" || c.ServerID == 0) && !c.DryRun {
		return nil, fmt.Errorf("replica: %s: Dir and ServerID are required", what)
	}
	if err := c.validate(what); err != nil {
		return nil, fmt.Errorf("replica: %s: %w", what, err)
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())
	d := datadir.New(datadir.Config{
		FS: c.Disk(), Path: c.Dir, Server: c.ServerID, Name: c.Name, Alone: true, DryRun: c.DryRun, Logger: c.Logger,
	})
	if c.Dir == "" {
		return d, nil
	}
	err := d.MustBeEmpty(c.Keep) // before the lock, too: a wrong target stays untouched
	if err == nil && source != nil {
		err = c.checkSetAside(source())
	}
	if err != nil || c.DryRun {
		return d, err
	}
	if err := d.Lock(fmt.Sprintf("%s, process %d", what, os.Getpid())); errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%w; stop that server first", err)
	} else if err != nil {
		return nil, err
	}
	err = d.MustBeEmpty(c.Keep)
	if err == nil {
		err = d.MarkIncomplete(what)
	}
	if err != nil {
		d.Unlock()
		return nil, err
	}
	return d, nil
}

// Restore makes a data directory out of a backup, for a server that is not running.
func Restore(c RestoreConfig, backup io.Reader) (BackupInfo, error) {
	return restore(c, backup, raftlog.Identity{}, datadir.LocalState{})
}

// RestoreFile is Restore from a backup file, or from a snapshot file that a server has retained
// (Config.RetainSnapshots).
func RestoreFile(c RestoreConfig, name string) (BackupInfo, error) {
	f, err := vfs.ReadOnly(c.Disk()).Open(name)
	if err != nil {
		return BackupInfo{}, fmt.Errorf("replica: restore: %w", err)
	}
	defer f.Close()
	owner, _ := raftlog.Owner(c.Disk(), filepath.Dir(name)) // zero outside a log directory
	local, _ := datadir.ReadLocal(vfs.ReadOnly(c.Disk()), filepath.Join(name, "..", ".."))
	return restore(c, f, owner, local)
}

// restore goes by owner and its local state if the file does not say whose it is.
func restore(c RestoreConfig, backup io.Reader, owner raftlog.Identity, local datadir.LocalState) (BackupInfo, error) {
	info, s, err := openBackup(backup)
	if err != nil {
		return BackupInfo{}, err
	}
	defer s.Close()
	if cluster, server := datadir.SplitOwner(owner); info.Ensemble == "" && cluster != 0 {
		info.Ensemble, info.Server = fmt.Sprintf("%016x", cluster), server
		info.Ancestors, info.Name = local.Ancestors, local.Name
	}
	old, err := strconv.ParseUint(info.Ensemble, 16, 64)
	if err != nil {
		old = datadir.ClusterOfVoters(s.Meta().GetConfState())
	}
	if conf := s.Meta().GetConfState(); c.NoteMember != nil {
		for _, id := range slices.Concat(conf.GetVoters(), conf.GetVotersOutgoing(), conf.GetLearners()) {
			c.NoteMember(member.ID(id).Server())
		}
	}
	replicas, err := node.ReadState(s)
	if err != nil {
		return BackupInfo{}, fmt.Errorf("replica: restore: %w", err)
	}
	if replicas.IsCheckpoint() {
		return BackupInfo{}, errCheckpointFile
	}
	source := c.sourceLineage(lineage.Of(info.Ancestors, old, lineage.Point{Term: info.Term, Index: info.Index, TimeMs: replicas.TimeMs()}))
	d, err := c.take("restore", source)
	if err != nil {
		return BackupInfo{}, err
	}
	defer d.Unlock()
	state := func(w io.Writer) error {
		checked := &fsm.CheckedReader{R: s} // Change may ignore an error
		if c.Change != nil {
			if err := c.Change(info, checked, w); err != nil {
				return err
			}
			w = io.Discard // the end mark carries the check of the whole
		}
		_, err := io.Copy(w, checked)
		return err
	}
	d.Machine = info.Machine
	if info.Time.IsZero() {
		info.Time = datadir.TimeOf(replicas.TimeMs())
	}
	d.Name = cmp.Or(d.Name, info.Name)
	err = d.Initialize(&datadir.Contents{
		Source: source, Replicas: replicas, Index: info.Index, Term: info.Term, State: state,
		CurrentTerm: c.termAfter(info.Term, info.Time),
	})
	if err != nil {
		return BackupInfo{}, fmt.Errorf("replica: restore: %w", err)
	}
	c.Logger.Info("backup restored", "dir", c.Dir, "server", member.Number(c.ServerID), "index", info.Index, "dry_run", c.DryRun)
	return info, nil
}

// Seed makes a data directory whose state machine begins with a state of your own, for a server that is not running:
// one that has moved here from another service, say.
func Seed(c RestoreConfig, state func(io.Writer) error) error {
	d, err := c.take("seed", nil)
	if err != nil {
		return err
	}
	defer d.Unlock()
	b := &datadir.Contents{Replicas: &node.State{}, Index: node.BootstrapIndex + 1, State: state}
	// The snapshot has the term, so that a restore of that file keeps the floor.
	b.Term = c.termAfter(node.BootstrapTerm, time.Time{})
	if err := d.Initialize(b); err != nil {
		return fmt.Errorf("replica: seed: %w", err)
	}
	c.Logger.Info("data directory seeded with its initial state", "dir", c.Dir, "server", member.Number(c.ServerID))
	return nil
}

// checkSetAside refuses to rebuild an ensemble from source beside data that source lacks, unless its loss is accepted.
func (c *RestoreConfig) checkSetAside(source lineage.Lineage) error {
	var refusals []string
	for _, a := range datadir.LogsSetAside(c.Disk(), c.Dir) {
		left, v, found := a.Surplus(c.Disk(), source)
		left.ServerID = c.ServerID
		if found && c.LeftBehind != nil {
			c.LeftBehind(left)
		}
		if found && a.Err == nil && !v.Consent && !c.AllowDataLoss && (!c.RollsBack || v.Relation == lineage.Foreign) {
			refusals = append(refusals, a.Dir+" holds "+left.Amount)
		}
	}
	if refusals == nil {
		return nil
	}
	return fmt.Errorf(`%w: %s. To continue from that data, use "gopherwood cluster recover" with that directory; to leave it behind, add --allow-data-loss`,
		ErrDataLoss, strings.Join(refusals, "; "))
}
