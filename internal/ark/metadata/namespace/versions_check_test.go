package namespace

import (
	"maps"
	"slices"
)

// verify compares the tree with the record of the run, and its counts and indexes with a recount.
func (v *versionRun) verify() {
	is(v.T, v.tree.Err(), nil)
	for top, want := range v.frozen {
		if got := v.describe(top); !slices.Equal(got, want) || !v.tree.Inside(top, Root) {
			v.Fatalf("the snapshot %d is gone or has changed:\n%q, want\n%q", top, got, want)
		}
	}
	inodes, users := allInodes(v.tree), map[Inode][]inode{}
	for _, n := range inodes {
		if _, known := v.want[n.ID]; known {
			v.verifyData(&n.Attr)
		}
		if n.Kind == File {
			users[n.DataID()] = append(users[n.DataID()], n)
		}
		if n.Kind == Dir && n.Parent == 0 {
			v.verifyUsage(&n)
		}
	}
	for _, w := range v.writers {
		if !w.shared && stat(v.T, v.tree, w.file).Shared {
			v.Fatalf("%d has become shared while it has a writer", w.file)
		}
	}
	v.verifyShares(users)
	v.verifyIndexes(inodes)
	v.verifyStoredFiles(users)
}

func (v *versionRun) verifyData(a *Attr) {
	got := v.chunks[a.DataID()]
	if a.Inline {
		got = string(v.contents().Inline().Read(a.DataID()))
	}
	if got = withLength(got, a.Length); got != v.want[a.ID] {
		v.Fatalf("%+v has %q, want %q", a, got, v.want[a.ID])
	}
}

func (v *versionRun) verifyUsage(dir *inode) (sum Usage) {
	for _, e := range slices.Collect(v.tree.entries(entriesOf(dir.ID))) {
		n, _ := v.tree.get(e.ID)
		sum.Files++
		sum.Bytes += n.Length
		if n.Shared {
			sum.Shared += n.Length
		}
		if n.Kind == Dir {
			sum = sum.plus(v.verifyUsage(&n))
		}
	}
	if (dir.ReadOnly || !dir.needsCount()) && dir.used != sum {
		v.Fatalf("directory %d has %+v, and is counted as %+v", dir.ID, sum, dir.used)
	}
	return sum
}

func (v *versionRun) verifyShares(users map[Inode][]inode) {
	var shared, inline int64
	shares := v.contents().Shares()
	for data, files := range users {
		shared += int64(len(files)-1) * files[0].Length
		if files[0].Inline {
			inline += int64(len(v.contents().Inline().Read(data)))
		}
		for _, f := range files {
			listed := slices.Collect(shares.Users(&f.Attr))
			if !slices.EqualFunc(listed, files, func(a Inode, b inode) bool { return a == b.ID }) {
				v.Fatalf("the data %d of %d have the users %v, want %+v", data, f.ID, listed, files)
			}
			if f.markedForGC && len(files) > 1 || shares.Outlive(&f.Attr) != (len(files) > 1) {
				v.Fatalf("the collector is wrong about %d among %+v", f.ID, files)
			}
		}
	}
	if shares.Bytes() != shared || v.contents().Inline().Bytes() != inline {
		v.Fatalf("the totals are %+v, want %d shared and %d inline bytes", v.tree.totals, shared, inline)
	}
}

func (v *versionRun) verifyIndexes(inodes []inode) {
	got, want, queued := map[string]bool{}, map[string]bool{}, 0
	for k := range v.tree.store.Scan(rest([]byte{contentTable})) {
		got[string(k)] = true
	}
	for range v.tree.store.Scan(rest([]byte{queueTable})) {
		queued++
	}
	names := map[Inode]uint32{}
	for _, e := range allEntries(v.tree) {
		names[e.ID]++
	}
	for _, n := range inodes {
		if n.Content != 0 {
			want[string(key(contentTable, n.Content, n.ID))] = true
		}
		if n.Nlink != names[n.ID] {
			v.Fatalf("%+v has %d names", n, names[n.ID])
		}
	}
	if !maps.Equal(got, want) || queued != v.tree.totals.Queued || len(inodes) != v.tree.Len() {
		v.Fatalf("the index of contents is %#v, want %#v; %d inodes and %d queued records have the totals %+v",
			got, want, len(inodes), queued, v.tree.totals)
	}
}

// verifyStoredFiles verifies that a check, from any number on, visits all data once, by a named file if there is one.
func (v *versionRun) verifyStoredFiles(users map[Inode][]inode) {
	want := slices.Sorted(maps.Keys(users))
	skipped, from := v.r.IntN(len(want)+1), Inode(0)
	if skipped > 0 {
		from = want[skipped-1] + 1
	}
	var got []Inode
	for f := range RecoveryOf(v.tree).Files(from) {
		got = append(got, f.DataID())
		if f.Nlink == 0 && slices.ContainsFunc(users[f.DataID()], func(n inode) bool { return n.Nlink > 0 }) {
			v.Fatalf("the unnamed file %d stands for %+v", f.ID, users[f.DataID()])
		}
	}
	if !slices.Equal(got, want[skipped:]) {
		v.Fatalf("the stored files from %d on are %v, want %v", from, got, want[skipped:])
	}
}
