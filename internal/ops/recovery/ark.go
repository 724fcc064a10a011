package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"gopherwood/internal/ark/database"
	"gopherwood/internal/ark/masters"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/vfs"
	"gopherwood/replica"
)

// recoverArk is replica.Recover for an Ark metadata server, whose state is in a database beside its log. The new directory
// gets a copy of that.
func (o *Options) recoverArk(from string, c replica.RestoreConfig) error {
	check := c
	check.DryRun = true
	if err := replica.Recover(from, check, nil); err != nil {
		return err
	}
	c.LeftBehind, check.LeftBehind = nil, nil // that has been reported
	fsys, source, target := o.disk(), o.databaseOf(from), filepath.Join(c.Dir, database.DirName)
	if c.Dir != "" && database.HasRecords(fsys, target) { // it may be the last copy
		return fmt.Errorf("%s already holds a database; move it aside first, or specify another directory", target)
	}
	survivor, err := replica.Survey(from, check)
	if err != nil || survivor.Running { // its files change
		return err
	}
	cfg := database.Config{FS: fsys, Dir: source, Logger: c.Logger, ReadOnly: true}
	if !database.HasRecords(fsys, source) { // the log may be complete
		cfg.FS, cfg.ReadOnly = vfs.NewMem(0), false
	}
	state := masters.NewState(cfg)
	defer state.Close() // nothing was written to it
	switch err := replica.Recover(from, check, state); {
	case errors.Is(err, replica.ErrDatabaseMismatch) && len(c.Skip) == 0:
		c.Name = cmp.Or(c.Name, survivor.Name)
		return seedFrom(state, from, c)
	case err != nil || c.DryRun:
		return err
	}
	err = database.Copy(fsys, source, target)
	if err == nil {
		err = replica.Recover(from, c, nil)
	}
	if err != nil { // the copy would be in the way of the next attempt
		return errors.Join(err, database.Remove(fsys, target))
	}
	return nil
}

// databaseOf returns the database of a survivor, which is a data directory or a log directory in one.
func (o *Options) databaseOf(survivor string) string {
	if _, err := raftlog.Owner(o.disk(), survivor, o.LogDirs...); err == nil {
		return filepath.Join(survivor, "..", database.DirName)
	}
	return filepath.Join(survivor, database.DirName)
}

// seedFrom builds the new directory from a survivor's database alone.
func seedFrom(state *masters.State, from string, c replica.RestoreConfig) error {
	switch {
	case !state.HasFileSystem():
		return fmt.Errorf("the database of %s is missing or incomplete: use another survivor, or restore a backup", from)
	case !c.AllowDataLoss:
		return fmt.Errorf("%w: the log of %s does not continue its database. To proceed with the database alone, add --allow-data-loss", replica.ErrDataLoss, from)
	case c.DryRun:
		return nil
	}
	return replica.Seed(c, func(w io.Writer) error {
		view, err := state.View()
		if err != nil {
			return err
		}
		defer view.Close()
		_, err = view.WriteTo(w)
		return err
	})
}

// withoutDatabase returns the kept names that a rebuilt directory has not written.
func withoutDatabase(keep []string) []string {
	return slices.DeleteFunc(slices.Clone(keep), func(name string) bool { return name == database.DirName })
}
