package recovery

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"gopherwood/internal/ark/database"
	"gopherwood/internal/ark/masters"
	"gopherwood/replica"
)

// recoverArk is replica.Recover for an Ark metadata server, whose state is in a database beside its log. The new directory
// gets a copy of that.
func (o *Options) recoverArk(from string, c replica.RestoreConfig) error {
	check := c
	check.DryRun = true
	if err := replica.Recover(from, check, nil); err != nil || c.DryRun {
		return err
	}
	if filepath.Base(from) == "log" {
		from = filepath.Dir(from)
	}
	cfg := database.Config{FS: o.disk(), Dir: filepath.Join(c.Dir, database.DirName), Logger: c.Logger}
	if err := database.Copy(cfg.FS, filepath.Join(from, database.DirName), cfg.Dir); err != nil {
		return fmt.Errorf("copy the database of %s: %w", from, err)
	}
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
