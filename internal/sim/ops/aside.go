package ops

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// asideDir is where the runbook sets a server's data aside.
const asideDir = dataDir + "/old"

// setAside stops servers and moves their data into asideDir, after renaming one that is left from earlier.
func (w *world) setAside(ids ...uint16) {
	for _, id := range ids {
		w.Count("set aside", id)
		w.kill(w.hosts[id])
		from, to := bubble.Clone(w.hosts[id].disk), w.newDisk() // vfstest.Mem can't move files between directories
		earlier := dirsSetAside(from)
		for i, dir := range earlier {
			w.copyFiles(from, dir, to, fmt.Sprintf("%s-%d", asideDir, i))
			w.removeAll(from, dir)
		}
		w.copyFiles(from, dataDir, to, asideDir)
		w.setDisk(id, to)
	}
}

func dirsSetAside(disk *vfstest.Mem) (dirs []string) {
	names, _ := disk.List(dataDir) // a new disk has none
	for _, name := range names {
		if dir := path.Join(dataDir, name); strings.HasPrefix(dir, asideDir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// checkReported is the promise that no data is left behind silently. If the directories of a server hold acknowledged
// writes that the ensemble lacks, the doctor has to name that server: with an error, unless the operator has consented.
func (op *operator) checkReported(id uint16, dirs ...string) {
	var held, lacking []string
	for _, dir := range dirs {
		held = append(held, op.heldIn(op.hosts[id].disk, dir)...)
	}
	op.until(func() bool {
		leader, _ := op.leader()
		if leader == nil || !leader.process.IsServing() {
			return false
		}
		leader.process.Read(func(t *tree.Tree) { lacking = missingFrom(t, held) })
		return true
	}, "the leader serves")
	if len(lacking) == 0 {
		return
	}
	names := func(f doctor.Finding) bool {
		return f.Server == id && strings.Contains(f.What, "which this ensemble lacks") && (op.consent || f.Level == "error")
	}
	var report *doctor.Report
	if !op.Within(convergeWithin, func() bool {
		report = op.examine(op.members.ids()...)
		return slices.ContainsFunc(report.Findings, names)
	}) {
		op.Fatalf("%d acknowledged writes are left behind silently in %v of server %d: %+v", len(lacking), dirs, id, report.Findings)
	}
	op.Count("left behind: reported", len(lacking), " writes in ", dirs, " of server ", id)
}

// giveUp deletes what a member has set aside, once the doctor has said what that loses.
func (op *operator) giveUp(id uint16) {
	disk := op.hosts[id].disk
	if dirs := dirsSetAside(disk); dirs != nil {
		op.checkReported(id, dirs...)
		op.Trace.Printf("delete %v of server %d", dirs, id)
		for _, dir := range dirs {
			op.removeAll(disk, dir)
		}
	}
}
