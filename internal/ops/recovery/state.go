package recovery

import (
	"errors"
	"io"
	"time"

	"gopherwood/internal/lineage"
	"gopherwood/internal/state/tree"
	"gopherwood/replica"
)

// IsCoordinator reports whether machine, as a backup or a member's status names it, is the coordination service.
func IsCoordinator(machine string) bool { return machine == serverMachine }

// LoadTree returns the tree in a backup of the coordination service.
func LoadTree(o tree.Options, backup io.Reader) (*tree.Tree, replica.BackupInfo, error) {
	t := tree.New(o)
	info, err := readState(backup, t.Restore)
	return t, info, err
}

// LastZxid verifies a backup of the coordination service and returns its last zxid, without holding its tree in memory.
func LastZxid(backup io.Reader) (zxid int64, err error) {
	_, err = readState(backup, func(state io.Reader) (err error) {
		zxid, _, err = tree.SnapshotHead(state)
		return err
	})
	return zxid, err
}

func readState(backup io.Reader, read func(io.Reader) error) (replica.BackupInfo, error) {
	c := (&Options{DryRun: true}).config()
	c.Change = func(info replica.BackupInfo, state io.Reader, _ io.Writer) error {
		if !IsCoordinator(info.Machine) {
			return errOtherService
		}
		return read(state)
	}
	info, err := replica.Restore(c, backup)
	if cause := errors.Unwrap(err); cause != nil { // nothing is being restored
		err = cause
	}
	return info, err
}

// Mark is a zxid that an ensemble had reached at a time.
type Mark struct {
	Zxid int64
	Time time.Time
}

// RestoreTree is Restore with t, which it modifies, in place of the backup's own tree. New zxids also exceed all that can
// have followed the marks. t has all writes with a timestamp up to untilMs.
func RestoreTree(o Options, backup io.Reader, t *tree.Tree, untilMs int64, marks []Mark) (s Summary, err error) {
	c, zxid := o.config(), t.LastZxid()
	c.LeftBehind = noteLeftBehind(&s.LeftBehind)
	c.AmendEnd(func(end *lineage.Point) { *end = lineage.Point{Zxid: zxid, TimeMs: max(untilMs, end.TimeMs)} }) // history has no indexes
	c.Change = func(info replica.BackupInfo, _ io.Reader, changed io.Writer) error {
		now := time.Now()
		floor := zxidFloor(t.LastZxid(), info.Time, now)
		for _, m := range marks {
			floor = max(floor, zxidFloor(m.Zxid, m.Time, now))
		}
		return writeNewHistory(t, floor, changed)
	}
	s.BackupInfo, err = replica.Restore(c, backup)
	return s, o.finish(c, err)
}
