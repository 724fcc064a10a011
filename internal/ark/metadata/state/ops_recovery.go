package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// lostAndFound is the directory of files that were rebuilt from orphaned chunks.
const lostAndFound = "/lost+found"

// newEpoch separates a restored state from the history that it has lost.
func (t txn) newEpoch(c *wire.Command) *wire.Result {
	t.raiseLevel(c)
	if c.Edit != nil {
		t.cluster.Apply(c.Edit)
	}
	t.cluster.BeginEpoch(c.Epoch)
	t.skipTo(c.Epoch * 1000)
	backup := t.lineage
	t.lineage = Lineage{
		Ensemble: c.ID, Term: c.Term, Marks: backup.Marks,
		Changes: c.Epoch << namespace.EpochShift, MaxLeadMs: backup.MaxLeadMs,
	}
	at := backup.WrittenBy
	if backup.Ensemble == c.ID { // an old copy accepts commands until the disks reveal that it is one
		at = cmp.Or(backup.TermBegan, at)
	}
	t.lineage.WrittenBy, t.lineage.Restores = backup.WrittenBy, backup.Restores
	if at != 0 {
		restore := topology.Restore{Epoch: t.cluster.Epoch, BackupAt: at}
		t.lineage.Restores = append(slices.Clip(backup.Restores), restore)
	}
	t.advanceGeneration()
	t.publishRestores()
	namespace.RecoveryOf(t.names).CloseAll(t.now, t.forgetLimit())
	t.delegations().End(t.now, func(namespace.Delegation) bool { return true })
	for _, id := range slices.Sorted(maps.Keys(t.sessions)) {
		t.nameLeases().ReleaseAll(t.now, namespace.Session(id))
	}
	clear(t.sessions)
	return &wire.Result{}
}

// publishRestores copies the lineage's restores to the topology.
func (t txn) publishRestores() {
	if t.cluster.Level >= topology.LevelLeases && !slices.Equal(t.cluster.Restores, t.lineage.Restores) {
		t.cluster.Restores = t.lineage.Restores
		t.cluster.Rev++
	}
}

// advanceGeneration tells clients that the data of files may have changed although their attributes have not.
func (t txn) advanceGeneration() {
	t.lineage.Generation = max(t.lineage.Generation+1, uint64(t.logged()), t.cluster.Epoch*1000)
}

func (t txn) setWatermarks(c *wire.Command) *wire.Result {
	if t.lineage.Marks == nil {
		t.lineage.Marks = make(map[uint64]uint64)
	}
	for disk, mark := range c.Marks {
		t.lineage.Marks[disk] = max(t.lineage.Marks[disk], mark)
	}
	return &wire.Result{}
}

// recordWritten records ranges that fsck has found on the disks, unless their files were truncated since.
func (t txn) recordWritten(c *wire.Command) *wire.Result {
	for _, f := range c.Files {
		if a, err := t.names.Stat(f.Inode); err == nil && a.Truncations == f.Truncations {
			t.written().Add(f.Inode, f.Range)
		}
	}
	return &wire.Result{}
}

func (t txn) recordOrphans(c *wire.Command) *wire.Result {
	t.lineage.OrphansSince = c.Until
	return &wire.Result{}
}

// recordCheck keeps the result of a check for the next leader.
func (t txn) recordCheck(c *wire.Command) *wire.Result {
	t.lineage.Checked = *c.Checked
	return &wire.Result{}
}

// adoptOrphans makes files in lostAndFound of orphaned chunks.
func (t txn) adoptOrphans(c *wire.Command) *wire.Result {
	dir, err := t.makeDirs(&wire.Command{Path: lostAndFound, Mode: 0o700, All: true})
	if err != nil {
		return &wire.Result{Text: fmt.Sprintf("%s: %v", lostAndFound, err)}
	}
	for _, a := range c.Orphans {
		name := strconv.FormatUint(uint64(a.ID), 10)
		if err := namespace.RecoveryOf(t.names).Adopt(t.now, dir.ID, name, a); err != nil {
			return &wire.Result{Text: fmt.Sprintf("%s/%s: %v", lostAndFound, name, err)}
		}
	}
	return &wire.Result{}
}

// invalidateCaches follows a salvage or a promotion. With All, it accepts the files that were overwritten after the backup.
func (t txn) invalidateCaches(c *wire.Command) *wire.Result {
	t.advanceGeneration()
	if c.All {
		t.lineage.Restores = nil
		t.publishRestores()
	}
	return &wire.Result{}
}
