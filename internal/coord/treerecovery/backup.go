package treerecovery

import (
	"io"
	"time"

	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/offline"
)

// LoadTree returns the tree in a backup of the coordination service.
func LoadTree(o tree.Options, backup io.Reader) (*tree.Tree, offline.BackupInfo, error) {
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

func readState(backup io.Reader, read func(io.Reader) error) (offline.BackupInfo, error) {
	return recovery.ReadState(backup, func(info offline.BackupInfo, state io.Reader) error {
		if info.Machine != machine.Coordination && info.Machine != "" { // a snapshot file does not name its service
			return recovery.ErrOtherService
		}
		return read(state)
	})
}

// Mark is a zxid that an ensemble had reached at a time.
type Mark struct {
	Zxid int64
	Time time.Time
}

// RestoreTree is recovery.Restore with t, which it modifies, in place of the backup's own tree. New zxids also exceed
// all that can have followed the marks. t has all writes with a timestamp up to untilMs.
func RestoreTree(o recovery.Options, backup io.Reader, t *tree.Tree, untilMs int64, marks []Mark) (recovery.Summary, error) {
	zxid := t.LastZxid()
	replace := func(c *offline.RestoreConfig, _ *recovery.Summary) {
		c.AmendEnd = func(end *lineage.Point) { // history has no indexes
			*end = lineage.Point{Zxid: zxid, TimeMs: max(untilMs, end.TimeMs)}
		}
		c.Change = func(info offline.BackupInfo, _ io.Reader, changed io.Writer) error {
			now := time.Now()
			floor := zxidFloor(t.LastZxid(), info.Time, now)
			for _, m := range marks {
				floor = max(floor, zxidFloor(m.Zxid, m.Time, now))
			}
			return writeNewHistory(t, floor, changed)
		}
	}
	o.Services = []recovery.Service{{Restore: replace}}
	return recovery.Restore(o, backup)
}
