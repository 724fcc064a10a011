package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"gopherwood/internal/engine/node"
)

// Logs that were moved aside have one of these suffixes, and then the time.
const (
	staleSuffix   = ".stale-"
	damagedSuffix = ".damaged-"
)

// Rejoin moves the log aside, and gives the server a new incarnation with an empty log, which joins its ensemble as a
// learner. If the process dies in between, the next one finds no log, and gets here again.
func (d *Dir) Rejoin(reason Reason) error {
	err := d.CloseLog()
	d.Log = nil
	if err != nil {
		return fmt.Errorf("replica: %w", err)
	}
	if err := d.retireLog(reason); err != nil {
		return err
	}
	d.ID = identity{RaftID: newIdentity(d.Server).RaftID, ClusterID: d.ID.ClusterID, Origin: d.ID.Origin}
	if err := d.Save(); err != nil {
		return err
	}
	f := &d.Findings
	if f.Marker == MarkerStale {
		if err := d.unmark(StaleFile); err != nil {
			return err
		}
	}
	f.Marker, f.Log, f.Database = 0, 0, 0
	if err := d.freshLog(); err != nil || d.ID.Format != splitFormat {
		return err
	}
	return d.Save()
}

// retireLog moves aside what there is of the log, and says why.
func (d *Dir) retireLog(reason Reason) error {
	switch f := &d.Findings; reason {
	case MissingLog:
		if len(d.ID.Bootstrap) > 0 {
			d.Logger.Error("the Raft log is missing; this server rejoins as a new member", "dir", d.logPath())
		}
	case CorruptLog:
		aside, err := d.moveLogAside(damagedSuffix)
		if err != nil {
			return errors.Join(f.log, err)
		}
		d.Logger.Error("the Raft log is corrupt before its tail; this server moves it aside and rejoins as a new "+
			"member; check the disk", "error", f.log, "kept", aside)
	default:
		aside, err := d.moveLogAside(staleSuffix)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // an interrupted start may have moved it
			return err
		}
		d.Logger.Warn("the log can't be trusted; this server moves it aside and rejoins as a new member",
			"reason", f.Doubt(), "kept", aside)
	}
	return nil
}

// Doubt says why a log that can be read is not used.
func (f *findings) Doubt() string {
	if f.Marker == MarkerStale {
		return f.marker.text
	}
	return (&node.MarkError{Reason: f.database}).Error()
}

func (d *Dir) moveLogAside(suffix string) (aside string, err error) {
	aside = fmt.Sprint(d.logPath(), suffix, time.Now().UnixMilli())
	if err = d.FS.Rename(d.logPath(), aside); err == nil {
		err = d.FS.SyncDir(d.Path)
	}
	if err != nil {
		return aside, fmt.Errorf("replica: move the log aside: %w", err)
	}
	return aside, nil
}
