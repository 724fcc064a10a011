package arkfs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"gopherwood/ark"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/sim/bubble"
)

// versionStep is something that a user does, with the weight by which it is drawn.
type versionStep struct {
	name   string
	weight int
	do     func(*versioner)
}

// changeTable has the steps that change the writable directories at one moment.
var changeTable = []versionStep{
	{"put", 2, (*versioner).put},
	{"edit", 8, (*versioner).edit},
	{"link", 2, (*versioner).link},
	{"rename", 2, (*versioner).rename},
	{"remove", 1, (*versioner).remove},
}

var versionStepTable = append([]versionStep{
	{"edit from both mounts", 4, (*versioner).editTogether},
	{"keep open", 3, (*versioner).keepOpen},
	{"remove and restore", 2, (*versioner).removeAndRestore},
	{"empty the trash", 1, (*versioner).emptyTrash},
	{"snapshot", 3, (*versioner).snapshot},
	{"snapshot during changes", 2, (*versioner).snapshotDuringChanges},
	{"snapshot of an open file", 2, (*versioner).snapshotOpenFile},
	{"clone", 2, (*versioner).clone},
	{"delete a snapshot", 2, (*versioner).deleteSnapshot},
	{"change a snapshot", 1, (*versioner).changeSnapshot},
	{"kill during a copy", 1, (*versioner).killDuringCopy},
	{"kill during the first write", 1, (*versioner).killDuringFirstWrite},
}, changeTable...)

func (v *versioner) takeSteps(n int) {
	for range n {
		v.takeStep(versionStepTable)
		v.rereadOpenFiles()
	}
}

func (v *versioner) takeStep(table []versionStep) {
	var steps []versionStep
	for _, s := range table {
		steps = append(steps, slices.Repeat([]versionStep{s}, s.weight)...)
	}
	step := bubble.Pick(v.Rand, steps)
	v.Count("versions: " + step.name)
	step.do(v)
}

// plant makes the first files and their snapshot. Symbolic links may make each copy take several commands.
func (v *versioner) plant() {
	v.tree[sharedDir] = &versionNode{kind: fs.ModeDir}
	for _, dir := range []string{liveDir, liveDir + "/a", liveDir + "/b"} {
		v.did(v.anyPeer().Mkdir(v.ctx, dir, 0o777), "make %s", dir)
		v.tree[dir] = &versionNode{kind: fs.ModeDir}
	}
	var links []string
	for range v.Rand.IntN(2) * paddingLinks {
		links = append(links, v.newName(liveDir+"/a"))
		v.tree[links[len(links)-1]] = &versionNode{kind: fs.ModeSymlink}
	}
	v.each(len(links), func(s *scene, i int) { s.Must(s.anyPeer().Symlink(s.ctx, "x", links[i]), "make a link") })
	for range firstVersionFiles {
		v.put()
	}
	v.snapshot()
}

func (v *versioner) newName(dir string) string {
	v.serial++
	return fmt.Sprintf("%s/%c%d", dir, 'a'+v.Rand.IntN(26), v.serial)
}

// anyDir returns a writable directory below sharedDir.
func (v *versioner) anyDir() string { return bubble.Pick(v.Rand, v.tree.writable(fs.ModeDir)[1:]) }

// anyFile returns a writable file. It makes one if there is none.
func (v *versioner) anyFile() string {
	if len(v.tree.writable(0)) == 0 {
		v.put()
	}
	return bubble.Pick(v.Rand, v.tree.writable(0))
}

// anyTarget returns a new name, or that of a file.
func (v *versioner) anyTarget() string {
	if files := v.tree.writable(0); len(files) > 0 && v.OneIn(4) {
		return bubble.Pick(v.Rand, files)
	}
	return v.newName(v.anyDir())
}

// topOf returns the directory in sharedDir that has a path.
func topOf(name string) string {
	top, _, _ := strings.Cut(strings.TrimPrefix(name, sharedDir+"/"), "/")
	return sharedDir + "/" + top
}

// anyLength is often that of a small file.
func (v *versioner) anyLength() int {
	return v.offset(bubble.Pick(v.Rand, []int{patternBytes, v.chunkBytes, (maxChunks - 1) * v.chunkBytes}))
}

func (v *versioner) put() {
	name, data := v.anyTarget(), v.fill(v.anyLength())
	v.did(v.anyPeer().WriteFile(v.ctx, name, data), "put %s, %d bytes", name, len(data))
	v.tree[name] = &versionNode{data: data}
}

func (v *versioner) link() {
	from, to := v.anyFile(), v.newName(v.anyDir())
	v.did(v.anyPeer().Link(v.ctx, from, to), "link %s to %s", from, to)
	v.tree[to] = v.tree[from]
}

func (v *versioner) rename() {
	from, to := v.anyFile(), v.anyTarget()
	if dir := path.Dir(from); dir != topOf(dir) && v.OneIn(3) {
		from, to = dir, v.newName(v.anyDir())
	}
	if namespace.IsWithin(to, from) || v.tree[to] == v.tree[from] {
		return
	}
	v.did(v.anyPeer().Rename(v.ctx, from, to), "rename %s to %s", from, to)
	for p, n := range v.tree.cut(from) {
		v.tree[to+strings.TrimPrefix(p, from)] = n
	}
}

// remove removes a file, or the clone that has it.
func (v *versioner) remove() {
	name := v.anyFile()
	if topOf(name) != liveDir && v.OneIn(3) {
		name = topOf(name)
	}
	v.did(v.anyPeer().RemoveAll(v.ctx, name), "remove %s", name)
	v.tree.cut(name)
}

// removeAndRestore takes a file out of the trash, perhaps after the snapshots with its data are gone.
func (v *versioner) removeAndRestore() {
	from := v.anyFile()
	name := v.newName(path.Dir(from)) // the trash has nothing else with this path
	v.did(v.anyPeer().Rename(v.ctx, from, name), "rename %s to %s", from, name)
	v.did(v.anyPeer().Remove(v.ctx, name), "remove %s", name)
	removed := v.tree.cut(from)[from]
	if v.OneIn(2) {
		v.deleteSnapshot()
		v.awaitCollector()
	}
	report, err := v.anyPeer().Trash().Restore(v.ctx, ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: name}})
	v.did(err, "restore %s: %+v", name, report)
	v.tree[name] = removed
	v.verifyFile(name)
}

func (v *versioner) emptyTrash() {
	_, _, err := v.anyPeer().Trash().Empty(v.ctx, ark.TrashFilter{Path: sharedDir})
	v.did(err, "empty the trash")
	v.awaitCollector()
}

// awaitCollector sometimes lets the garbage be collected before the next step.
func (v *versioner) awaitCollector() {
	if v.OneIn(3) {
		v.sleep(v.keepRemoved + reportWithin)
	}
}

// verifyFile reads a file through each mount.
func (v *versioner) verifyFile(name string) {
	v.each(len(v.peers), func(s *scene, i int) {
		got, err := v.read(v.peers[i], name, true)
		s.Must(err, "read the version "+name)
		s.Must(sameBytes(got, v.tree[name].data), fmt.Sprintf("wrong version of %s on %s", name, v.peers[i].name))
	})
}

func (v *versioner) anySnapshot() string {
	if len(v.tree.snapshots()) == 0 {
		v.snapshot()
	}
	return bubble.Pick(v.Rand, v.tree.snapshots())
}

// noteCopy records a snapshot or a clone.
func (v *versioner) noteCopy(copied versionTree, top string, snapshot bool) {
	for _, n := range copied {
		n.readOnly, n.snapshot = snapshot, false
	}
	copied[top].snapshot = snapshot
	maps.Copy(v.tree, copied)
}

// createSnapshot tries again after a refusal, as faults can delay the closing of files.
func (v *versioner) createSnapshot(s *scene, p *peer, dir, name string) {
	s.eventually("a snapshot is made", func() error {
		_, err := p.Snapshots().Create(p.ctx, dir, name)
		if _, refused := errors.AsType[*ark.RefusedError](err); refused && !v.op.noFaults {
			s.Count("client: refused snapshot", err)
			return err
		}
		s.did(err, "%s makes the snapshot %s of %s", p.name, name, dir)
		return nil
	})
}

func (v *versioner) snapshot() { v.snapshotOf(topOf(v.anyDir())) }

func (v *versioner) snapshotOf(dir string) {
	name := v.newName(sharedDir)
	v.createSnapshot(v.scene, v.anyPeer(), dir, name)
	v.noteCopy(v.tree.copied(dir, name), name, true)
}

// snapshotDuringChanges expects one of the states that the directory has had during the call.
func (v *versioner) snapshotDuringChanges() {
	v.anyFile() // the first change is then a single one
	name, p := v.newName(sharedDir), v.anyPeer()
	states := []versionTree{v.tree.copied(liveDir, name)}
	v.each(2, func(s *scene, i int) {
		if i == 0 {
			s.sleep(s.anyMoment())
			v.createSnapshot(s, p, liveDir, name)
			return
		}
		for n := 0; n < changesDuringCopy && len(v.tree.writable(0)) > 0; n++ {
			v.takeStep(changeTable)
			states = append(states, v.tree.copied(liveDir, name))
		}
	})
	got := v.observe(name)
	var all []error
	for i, want := range states {
		all = append(all, got.compare(want))
		if i > 0 {
			all = append(all, got.compare(want.partlyWritten(states[i-1], got, v.chunkBytes)))
		}
	}
	if !slices.Contains(all, nil) {
		v.Fatalf("wrong version: the snapshot %s shows no state of its source: %v", name, errors.Join(all...))
	}
	v.noteCopy(got, name, true)
}

func (v *versioner) clone() {
	from, name := v.anySnapshot(), v.newName(sharedDir)
	v.did(v.anyPeer().Snapshots().Clone(v.ctx, from, name), "clone %s as %s", from, name)
	v.noteCopy(v.tree.copied(from, name), name, false)
}

func (v *versioner) deleteSnapshot() {
	if len(v.tree.snapshots()) == 0 {
		return
	}
	name := v.anySnapshot()
	v.verify(name)
	v.did(v.anyPeer().Snapshots().Delete(v.ctx, name), "delete the snapshot %s", name)
	v.tree.cut(name)
}

func (v *versioner) changeSnapshot() {
	files := v.tree.paths(func(n *versionNode) bool { return n.readOnly && n.kind == 0 })
	if len(files) == 0 {
		return
	}
	p, name := v.anyPeer(), bubble.Pick(v.Rand, files)
	_, err := p.openCached(name, os.O_WRONLY)
	v.refused(err, ark.ErrReadOnly, "open "+name)
	v.refused(p.Truncate(v.ctx, name, 0), ark.ErrReadOnly, "truncate "+name)
	v.refused(p.WriteFile(v.ctx, name, v.fill(v.anyLength())), ark.ErrReadOnly, "replace "+name)
	v.refused(p.Remove(v.ctx, name), ark.ErrReadOnly, "remove "+name)
}
