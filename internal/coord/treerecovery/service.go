// Package treerecovery is what a restore and a recovery do for the coordination service: all sessions end, and zxids
// continue above the old ones, so that ZooKeeper's clients learn of the rebuild.
package treerecovery

import (
	"bufio"
	"io"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/offline"
)

// Service describes the coordination service, whose tree has these options.
func Service(o tree.Options) recovery.Service {
	return recovery.Service{
		Restore: func(c *offline.RestoreConfig, s *recovery.Summary) { beginHistory(o, c, s) },
		Describe: func(state io.Reader, s *recovery.Summary) {
			if zxid, znodes, err := tree.SnapshotHead(state); err == nil {
				describe(s, zxid, znodes)
			}
		},
		Recover: func(_ *recovery.Options, from datadir.Survivor, c offline.RestoreConfig, r *recovery.Report) error {
			return replay(o, from, c, r)
		},
	}
}

func describe(s *recovery.Summary, zxid int64, znodes int) {
	s.Zxid, s.Znodes = change.Hex(zxid).String(), znodes
}

// beginHistory makes a restore of a tree apply tree.BeginHistory, and describe the tree in s.
func beginHistory(o tree.Options, c *offline.RestoreConfig, s *recovery.Summary) {
	var zxid int64
	c.AmendEnd = func(end *lineage.Point) { end.Zxid = zxid }
	c.Change = func(backup offline.BackupInfo, state io.Reader, changed io.Writer) error {
		in := bufio.NewReader(state)
		if !tree.IsSnapshot(in) {
			_, err := io.Copy(changed, in)
			return err
		}
		t := tree.New(o)
		if err := t.Restore(in); err != nil {
			return err
		}
		zxid = t.LastZxid()
		err := writeNewHistory(t, zxidFloor(zxid, backup.Time, time.Now()), changed)
		describe(s, zxid, t.NodeCount())
		return err
	}
}

// replay recovers from a survivor's whole log.
func replay(o tree.Options, from datadir.Survivor, c offline.RestoreConfig, report *recovery.Report) error {
	if from.Machine != machine.Coordination && (from.Machine != "" || from.Durable) {
		return recovery.ErrOtherService
	}
	r := &replayer{tree: tree.New(o), lastWrite: from.Time, ours: from.Machine != ""}
	c.AmendEnd = func(end *lineage.Point) { end.Zxid = r.lastZxid }
	err := offline.Recover(from.Dir, c, r)
	if err == nil {
		report.Tree = &r.summary
	}
	return err
}
