package recovery

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"gopherwood/internal/ark/database"
	"gopherwood/internal/ark/masters"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/replica"
)

// recoverArk is replica.Recover for an Ark metadata server, whose state is in a database beside its log. The new directory
// gets a copy of that.
func (o *Options) recoverArk(from string, c replica.RestoreConfig) error {
	check := c
	check.DryRun = true
	if err := replica.Recover(from, check, nil); err != nil || c.Dir == "" {
		return err
	}
	cfg := database.Config{FS: o.disk(), Dir: filepath.Join(c.Dir, database.DirName), Logger: c.Logger}
	if database.HasRecords(cfg.FS, cfg.Dir) { // it may be the last copy
		return fmt.Errorf("%s already holds a database; move it aside first, or specify another directory", cfg.Dir)
	}
	if c.DryRun {
		return nil
	}
	err := database.Copy(cfg.FS, o.databaseOf(from), cfg.Dir)
	if err != nil {
		err = fmt.Errorf("copy the database of %s: %w", from, err)
	} else {
		err = recoverWith(cfg, from, c)
	}
	if err != nil { // the copy would be in the way of the next attempt
		return errors.Join(err, database.Remove(cfg.FS, cfg.Dir))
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

// recoverWith builds the new directory around the copy of the survivor's database.
func recoverWith(cfg database.Config, from string, c replica.RestoreConfig) error {
	state := masters.NewState(cfg)
	defer state.Close() // nothing was written to it
	c.LeftBehind = nil  // the check has reported that
	err := replica.Recover(from, c, state)
	switch {
	case !errors.Is(err, replica.ErrDatabaseMismatch):
		return err
	case !state.HasFileSystem():
		return fmt.Errorf("the database of %s is missing or incomplete: use another survivor, or restore a backup", from)
	case !c.AllowDataLoss:
		return fmt.Errorf("%w: the log of %s does not continue its database. To proceed with the database alone, add --allow-data-loss", replica.ErrDataLoss, from)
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
