package metarecovery

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/engine/raftlog"
)

// Service describes Ark's metadata service.
func Service() recovery.Service {
	return recovery.Service{Database: database.DirName, Recover: recoverWithDatabase}
}

// recoverWithDatabase is offline.Recover for a metadata server, whose state is in a database beside its log. The new
// directory gets a copy of that.
func recoverWithDatabase(o *recovery.Options, best datadir.Survivor, c offline.RestoreConfig, _ *recovery.Report) error {
	if best.Machine != machine.Ark || !best.Durable {
		return recovery.ErrOtherService
	}
	from := best.Dir
	check := c
	check.DryRun = true
	if err := offline.Recover(from, check, nil); err != nil {
		return err
	}
	c.LeftBehind, check.LeftBehind = nil, nil // that has been reported
	fsys, source, target := o.Disk(), databaseOf(o, from), filepath.Join(c.Dir, database.DirName)
	if c.Dir != "" && database.HasRecords(fsys, target) { // it may be the last copy
		return fmt.Errorf("%s already holds a database; move it aside first, or specify another directory", target)
	}
	survivor, err := offline.Survey(from, check)
	if err != nil || survivor.Running { // its files change
		return err
	}
	s := state.New(state.Config{Database: database.Config{FS: fsys, Dir: source, Logger: c.Logger, ReadOnly: true}})
	defer s.Close() // nothing was written to it
	var machine node.StateMachine = s
	if !database.HasRecords(fsys, source) { // the log may be complete
		machine = withoutDatabase{s}
	}
	switch err := offline.Recover(from, check, machine); {
	case errors.Is(err, datadir.ErrDatabaseMismatch) && len(c.Skip) == 0:
		c.Name = cmp.Or(c.Name, survivor.Name)
		return seedFrom(s, from, c)
	case err != nil || c.DryRun:
		return err
	}
	err = database.Copy(fsys, source, target)
	if err == nil {
		err = offline.Recover(from, c, nil)
	}
	if err != nil { // the copy would be in the way of the next attempt
		return errors.Join(err, database.Remove(fsys, target))
	}
	return nil
}

// withoutDatabase is the state of a survivor that has none to open.
type withoutDatabase struct{ *state.State }

func (withoutDatabase) Open() (mark []byte, err error) { return nil, nil }

// databaseOf returns the database of a survivor, which is a data directory or a log directory in one.
func databaseOf(o *recovery.Options, survivor string) string {
	if _, err := raftlog.Owner(o.Disk(), survivor, o.LogDirs...); err == nil {
		return filepath.Join(survivor, "..", database.DirName)
	}
	return filepath.Join(survivor, database.DirName)
}

// seedFrom builds the new directory from a survivor's database alone.
func seedFrom(s *state.State, from string, c offline.RestoreConfig) error {
	switch {
	case !s.HasFileSystem():
		return fmt.Errorf("the database of %s is missing or incomplete: use another survivor, or restore a backup", from)
	case !c.AllowDataLoss:
		return fmt.Errorf("%w: the log of %s does not continue its database. To proceed with the database alone, add --allow-data-loss", offline.ErrDataLoss, from)
	case c.DryRun:
		return nil
	}
	return offline.Seed(c, func(w io.Writer) error {
		view, err := s.View()
		if err != nil {
			return err
		}
		defer view.Close()
		_, err = view.WriteTo(w)
		return err
	})
}
