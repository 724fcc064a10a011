package namespace

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

var versionSeeds = flag.Uint64("namespace.seeds", 5, "how many seeds TestVersionsAtRandom runs")

const versionSteps = 1500

// versionRun changes a tree at random while it is being copied. It plays the clients, the disks and the collector.
type versionRun struct {
	*testing.T
	r    *rand.Rand
	tree *Tree
	now  int64
	log  []string
	seen map[string]int // how often each event has occurred

	chunks     map[Inode]string   // what the disks have, by Attr.DataID
	want       map[Inode]string   // the contents of the files
	frozen     map[Inode][]string // the descriptions of the snapshots
	writers    []*versionWriter
	copying    *versionCopy
	candidates []evictionCandidate
}

// versionChanges are the steps of a run, with their weights.
var versionChanges = []struct {
	weight int
	do     func(*versionRun)
}{
	{9, (*versionRun).create}, {5, (*versionRun).link}, {7, (*versionRun).rename}, {2, (*versionRun).exchange},
	{3, (*versionRun).remove}, {2, (*versionRun).restore}, {1, (*versionRun).expire},
	{4, (*versionRun).setAttributes},
	{6, (*versionRun).open}, {12, (*versionRun).write}, {3, (*versionRun).truncate}, {6, (*versionRun).close},
	{1, (*versionRun).pin}, {5, (*versionRun).collectOne},
	{22, (*versionRun).advanceCopy}, {1, (*versionRun).deleteSnapshot},
	{1, (*versionRun).markCache}, {2, (*versionRun).use}, {1, (*versionRun).listOldest}, {1, (*versionRun).evict},
}

func TestVersionsAtRandom(t *testing.T) {
	seen := map[string]int{}
	for seed := range *versionSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			v := &versionRun{
				T: t, r: rand.New(rand.NewPCG(seed, 0)), tree: newTree(t), seen: seen,
				chunks: map[Inode]string{}, want: map[Inode]string{}, frozen: map[Inode][]string{},
			}
			v.run()
		})
	}
	t.Log(seen)
}

func (v *versionRun) run() {
	defer func() {
		if v.Failed() {
			for _, line := range v.log[max(0, len(v.log)-200):] {
				v.Log(line)
			}
		}
	}()
	RecoveryOf(v.tree).Skip(1 << 48) // files with lower numbers know no holes
	RecoveryOf(v.tree).Enable(true)
	DirNamesOf(v.tree).Begin()
	DirNamesOf(v.tree).Step(1)
	var changes []func(*versionRun)
	for _, c := range versionChanges { // each seed has its own mix
		changes = append(changes, slices.Repeat([]func(*versionRun){c.do}, c.weight*(1+v.r.IntN(3)))...)
	}
	for range versionSteps {
		v.now++
		v.chooseTrash()
		anyOf(v.r, changes)(v)
		if v.oneIn(25) {
			v.verify()
		}
		if v.oneIn(500) {
			saveOrReopen(v.T, v.r, v.tree)
		}
	}
	v.verify()
	v.deleteEverything()
}

// anyOf returns a random element, or the zero value if there is none.
func anyOf[T any](r *rand.Rand, all []T) (one T) {
	if len(all) > 0 {
		one = all[r.IntN(len(all))]
	}
	return one
}

func (v *versionRun) oneIn(n int) bool { return v.r.IntN(n) == 0 }

func (v *versionRun) contents() Contents {
	return Contents{Tree: v.tree, Now: v.now, Stamp: uint64(v.now), Reaches: true}
}

// did logs an operation, and reports whether it has succeeded.
func (v *versionRun) did(err error, what string, args ...any) bool {
	if err == nil {
		v.seen[what]++
	}
	v.log = append(v.log, fmt.Sprintf("%d: %s %v: %v", v.now, what, args, err))
	return err == nil
}

func (v *versionRun) must(err error, what string, args ...any) {
	v.Helper()
	if !v.did(err, what, args...) {
		v.Fatalf("%s %v: %v", what, args, err)
	}
}

func (v *versionRun) chooseTrash() {
	var by *Remover
	if v.oneIn(2) {
		by = &Remover{At: v.now}
	}
	TrashOf(v.tree).SetRemover(by, true)
}

// below returns all entries below a directory.
func (v *versionRun) below(dir Inode) (all []Entry) {
	for _, e := range slices.Collect(v.tree.entries(entriesOf(dir))) {
		all = append(all, e)
		if e.Kind == Dir {
			all = append(all, v.below(e.ID)...)
		}
	}
	return all
}

// descend returns an entry at a random depth, which is seldom in a snapshot. Its inode is 0 in an empty directory.
func (v *versionRun) descend() (e Entry) {
	for dir := Root; ; dir = e.ID {
		e = anyOf(v.r, slices.Collect(v.tree.entries(entriesOf(dir))))
		e.Dir = dir
		if e.Kind != Dir || v.oneIn(4) || v.frozen[e.ID] != nil && !v.oneIn(4) {
			return e
		}
	}
}

func (v *versionRun) anyDir() Inode {
	e := v.descend()
	if e.Kind == Dir && v.oneIn(2) {
		return e.ID
	}
	return e.Dir
}

func (v *versionRun) anyName() string { return string(rune('a' + v.r.IntN(6))) }

func (v *versionRun) create() {
	dir, name, kind := v.anyDir(), v.anyName(), anyOf(v.r, []Kind{File, File, File, File, Dir, Dir, Link, FIFO})
	a := Attr{Kind: kind, Mode: v.r.Uint32N(ModeBits), UID: v.r.Uint32N(3)}
	switch kind {
	case File:
		a.Layout = Layout{ChunkBytes: 1 << 20, Stripe: 4, First: v.r.Uint32N(4)}
	case Link:
		a.Target = v.anyName()
	}
	made, err := v.tree.Make(v.now, dir, name, a)
	if v.did(err, "make", dir, name, kind, made.ID) && kind == File {
		v.want[made.ID] = ""
	}
}

func (v *versionRun) link() {
	file, dir, name := v.descend().ID, v.anyDir(), v.anyName()
	if w := anyOf(v.r, v.writers); w != nil && v.oneIn(4) { // it may have no name
		file = w.file
	}
	_, err := v.tree.LinkReplace(v.now, file, dir, name)
	v.did(err, "link", file, dir, name)
}

func (v *versionRun) rename() {
	e, dir, name := v.descend(), v.anyDir(), v.anyName()
	v.did(v.tree.Rename(v.now, e.Dir, e.Name, dir, name), "rename", e, dir, name)
}

func (v *versionRun) exchange() {
	a, b := v.descend(), v.descend()
	v.did(Exchange(v.tree, v.now, a.Dir, a.Name, b.Dir, b.Name), "exchange", a, b)
}

func (v *versionRun) remove() {
	e := v.descend()
	v.did(v.tree.Remove(v.now, e.Dir, e.Name, v.oneIn(2)), "remove", e, v.tree.remover != nil)
}

func (v *versionRun) trash() []TrashEntry {
	all := slices.Collect(TrashOf(v.tree).After(TrashID{}))
	return slices.DeleteFunc(all, func(e TrashEntry) bool { return e.Fate != FateKept })
}

func (v *versionRun) restore() {
	e := anyOf(v.r, v.trash())
	if e.Inode == 0 {
		return
	}
	r := Restorer{Trash: TrashOf(v.tree), Now: v.now, Work: 1 + v.r.IntN(4), Adopts: v.oneIn(2), Privileged: true}
	v.did(nil, "restore", e.Path, e.Inode, r.Restore(e.ID, e.Path))
}

func (v *versionRun) expire() {
	if e := anyOf(v.r, v.trash()); e.Inode != 0 {
		v.did(nil, "expire", e.Inode, TrashOf(v.tree).Retire(v.now, e.ID, v.oneIn(2), FateKept))
	}
}

func (v *versionRun) setAttributes() {
	target, name := v.descend().ID, "user."+v.anyName()
	if target == 0 {
		return
	}
	switch v.r.IntN(3) {
	case 0:
		v.did(XattrsOf(v.tree).Set(v.now, Xattr{target, name, v.anyName()}), "setxattr", target, name)
	case 1:
		name = anyOf(v.r, XattrsOf(v.tree).All(target)).Name
		v.did(XattrsOf(v.tree).Remove(v.now, target, name), "removexattr", target, name)
	default:
		u := Update{Mode: new(v.r.Uint32N(ModeBits)), GID: new(v.r.Uint32N(3)), Modified: new(v.r.Int64N(v.now))}
		_, err := v.tree.Set(v.now, target, u.Apply)
		v.did(err, "chmod", target)
	}
}

// collectOne takes one step of the collector, which marks a file in one step and deletes it in another.
func (v *versionRun) collectOne() {
	n, found := v.tree.get(anyOf(v.r, GarbageOf(v.tree).All(0, 50)))
	switch {
	case !found:
	case n.Kind == Dir:
		_, err := v.tree.PurgeDir(v.now, n.ID, 1+v.r.IntN(4))
		v.must(err, "purge", n.ID)
	case n.markedForGC:
		v.must(v.tree.DeleteInode(n.ID), "delete", n.ID)
	case PinsOf(v.tree).MarkForGC(n.ID):
		v.did(nil, "mark", n.ID, n.DataID())
		delete(v.chunks, n.DataID())
		delete(v.want, n.ID)
	default:
		v.did(nil, "release", n.ID, n.DataID())
	}
}

func (v *versionRun) deleteEverything() {
	TrashOf(v.tree).SetRemover(nil, true)
	for len(v.writers) > 0 {
		v.close()
	}
	v.contents().CloseSession(copySession, 10)
	PinsOf(v.tree).CloseSession(readSession, versionSteps)
	v.emptyQueue()
	for len(v.frozen) > 0 {
		v.deleteSnapshot()
	}
	for _, e := range slices.Collect(v.tree.entries(entriesOf(Root))) {
		v.must(v.tree.Remove(v.now, Root, e.Name, true), "remove", e)
	}
	for _, e := range slices.Collect(TrashOf(v.tree).After(TrashID{})) {
		TrashOf(v.tree).Retire(v.now, e.ID, false, FateKept)
		TrashOf(v.tree).Forget(e.ID)
	}
	v.must(QuotasOf(v.tree).Set(Quota{Dir: Root}, 0), "unmark", Root)
	for GarbageOf(v.tree).Len() > 0 {
		v.collectOne()
	}
	v.verify()
	for k := range v.tree.store.Scan(allTables) {
		if k[0] != totalsTable && string(k) != string(key(inodeTable, Root)) {
			v.Errorf("the record %q is left", k)
		}
	}
	if len(v.chunks) > 0 {
		v.Errorf("the chunks of %v are left", slices.Sorted(maps.Keys(v.chunks)))
	}
}
