package namespace

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// versionCopy is the copy that a versionRun is making.
type versionCopy struct {
	top, source, dir Inode
	name             string
	snapshot         bool
}

// advanceCopy begins a copy, continues it, or gives it up.
func (v *versionRun) advanceCopy() {
	switch {
	case v.copying == nil:
		v.beginCopy()
	case v.oneIn(100):
		v.did(nil, "abort")
		v.endCopy()
	case v.oneIn(200): // its client is frozen, and still has it open
		v.now += copyStallMs
		stalled := v.copying
		v.beginCopy()
		if v.copying != stalled {
			v.must(v.tree.Close(copySession, stalled.top), "close a displaced copy")
		}
	default:
		v.stepCopy(1 + v.r.IntN(6))
	}
}

func (v *versionRun) beginCopy() {
	c := versionCopy{source: v.anyDir(), dir: v.anyDir(), name: v.anyName() + v.anyName(), snapshot: true}
	if len(v.frozen) > 0 && v.oneIn(3) {
		c.source, c.snapshot = anyOf(v.r, slices.Sorted(maps.Keys(v.frozen))), v.oneIn(8)
	}
	if len(v.frozen) > 3 {
		v.deleteSnapshot()
	}
	if size := len(v.below(c.source)); size < 3 || !c.snapshot && v.tree.Names() > 150 {
		return
	}
	var err error
	c.top, err = v.contents().Copier().Begin(copySession, c.source, c.dir, c.name, c.snapshot, nil)
	if v.did(err, "begin", c) {
		v.copying = &c
	}
}

func (v *versionRun) endCopy() {
	v.must(v.tree.Close(copySession, v.copying.top), "close a copy")
	v.copying = nil
}

func (v *versionRun) stepCopy(limit int) {
	c := v.copying
	parent, _ := v.tree.Stat(c.dir)
	more, err := v.contents().Copier().Step(c.top, c.dir, c.name, limit)
	v.did(err, "step", limit, more)
	if more {
		return
	}
	defer v.endCopy()
	if err != nil {
		if v.tree.Inside(c.source, Root) && v.tree.checkNameFree(c.dir, c.name) == nil {
			v.Fatalf("the copy %+v fails for no reason: %v", c, err)
		}
		return
	}
	v.seen[fmt.Sprint("copy, snapshot ", c.snapshot)]++
	m := versionMatch{versionRun: v, job: c, parent: parent, copies: map[Inode]Inode{}, sources: map[Inode]Inode{}}
	m.compare(c.source, c.top, ".")
	if c.snapshot {
		v.frozen[c.top] = v.describe(c.top)
	}
}

// emptyQueue makes one more copy, which drops what aborted ones have left in the queue.
func (v *versionRun) emptyQueue() {
	c := versionCopy{source: Root, dir: Root, name: "last", snapshot: true}
	var err error
	c.top, err = v.contents().Copier().Begin(copySession, c.source, c.dir, c.name, c.snapshot, nil)
	v.must(err, "begin", c)
	v.copying = &c
	for steps := 0; v.copying != nil; steps++ {
		if steps > versionSteps {
			v.Fatal("a copy of a tree that does not change never ends")
		}
		v.now++ // a file that was shared a moment ago has to wait
		v.stepCopy(8)
	}
}

func (v *versionRun) deleteSnapshot() {
	top := anyOf(v.r, slices.Sorted(maps.Keys(v.frozen)))
	if n, found := v.tree.get(top); found {
		v.must(v.contents().Copier().DeleteSnapshot(n.Parent, n.name), "delete a snapshot", top)
		delete(v.frozen, top)
	}
}

// versionMatch compares a copy that has just got its name with its source.
type versionMatch struct {
	*versionRun
	job             *versionCopy
	parent          Attr // the directory of that name, before it had it
	copies, sources map[Inode]Inode
}

func (m *versionMatch) compare(source, copied Inode, path string) {
	from, to := stat(m.T, m.tree, source), stat(m.T, m.tree, copied)
	if m.copies[source] != 0 && m.copies[source] != copied || m.sources[copied] != 0 && m.sources[copied] != source {
		m.Fatalf("%s: the hard links of %d and of its copy %d differ", path, source, copied)
	}
	m.copies[source], m.sources[copied] = copied, source
	if source == m.job.dir {
		from = m.parent
	}
	if got, want := m.attributes(&to), m.attributes(&from); got != want || to.ReadOnly != m.job.snapshot {
		m.Fatalf("%s: the copy %d of %d has\n%s, read-only %v, want\n%s", path, copied, source, got, to.ReadOnly, want)
	}
	if from.Kind == File {
		m.want[copied] = m.want[source]
		m.verifyData(&to)
		if from.Length > 0 && !from.Inline && from.DataID() != to.DataID() {
			m.Fatalf("%s: the copy %+v does not have the data of %+v", path, to, from)
		}
	}
	want := slices.DeleteFunc(slices.Collect(m.tree.entries(entriesOf(source))), func(e Entry) bool {
		return e.ID == m.job.top || m.frozen[e.ID] != nil
	})
	got := slices.Collect(m.tree.entries(entriesOf(copied)))
	if !slices.EqualFunc(got, want, func(a, b Entry) bool { return a.Name == b.Name && a.Kind == b.Kind }) {
		m.Fatalf("%s: the copy has the entries %v, want %v", path, got, want)
	}
	for i, e := range want {
		m.compare(e.ID, got[i].ID, path+"/"+e.Name)
	}
}

// attributes describes what an inode has in common with its copies.
func (v *versionRun) attributes(a *Attr) string {
	var b strings.Builder
	fmt.Fprintln(&b, a.Kind, a.Mode, a.UID, a.GID, a.Modified, a.Accessed, a.Target, a.Layout, a.Length, a.Xattrs)
	for _, x := range XattrsOf(v.tree).All(a.ID) {
		fmt.Fprint(&b, x.Name, "=", x.Value, " ")
	}
	fmt.Fprint(&b, slices.Collect(WrittenOf(v.tree).File(a.ID).Within(Range{End: a.Length})))
	return b.String()
}

// describe returns all that must not change in a snapshot.
func (v *versionRun) describe(top Inode) (lines []string) {
	for _, e := range append(v.below(top), Entry{ID: top}) {
		a := stat(v.T, v.tree, e.ID)
		lines = append(lines, fmt.Sprint(e.Dir, e.Name, e.ID, a.DataID(), v.attributes(&a)))
	}
	return lines
}
