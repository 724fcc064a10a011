package namespace

import (
	"math"
	"slices"
	"testing"
)

func is(t *testing.T, got, want error) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func stat(t *testing.T, tree *Tree, id Inode) Attr {
	t.Helper()
	a, err := tree.Stat(id)
	is(t, err, nil)
	return a
}

func makeFile(tree *Tree, name string) Inode {
	return id(tree.Make(1, Root, name, Attr{Layout: layout}))
}

func makeDir(tree *Tree, dir Inode, name string) Inode {
	return id(tree.Make(1, dir, name, Attr{Kind: Dir}))
}

// newContents returns a tree with the empty file /f.
func newContents(t *testing.T) (Contents, Inode) {
	c := Contents{Tree: newTree(t), Now: 5, Stamp: 1000}
	return c, makeFile(c.Tree, "f")
}

func rangesOf(w Written, id Inode) []Range {
	return slices.Collect(w.File(id).Within(Range{End: math.MaxInt64}))
}

func TestWrittenTruncate(t *testing.T) {
	a, b := Range{Start: 10, End: 20}, Range{Start: 30, End: 40}
	for length, want := range map[int64][]Range{
		0: nil, 10: nil, 11: {{Start: 10, End: 11}}, 20: {a}, 30: {a}, 39: {a, {Start: 30, End: 39}}, 40: {a, b}, 99: {a, b},
	} {
		w := newWritten(t)
		for id := range Inode(3) {
			w.Add(firstFile+id, a)
			w.Add(firstFile+id, b)
		}
		if w.Truncate(firstFile+1, length); !slices.Equal(rangesOf(w, firstFile+1), want) || w.Len() != 4+len(want) {
			t.Errorf("cut at %d: %v of %d ranges, want %v", length, rangesOf(w, firstFile+1), w.Len(), want)
		}
	}
}

// TestTruncateReach: the trim covers all that anybody may have written, and there is none if nothing is beyond the length.
func TestTruncateReach(t *testing.T) {
	all := int64(layout.ChunkBytes) << 32
	for name, tt := range map[string]struct {
		length, reach, reserve, written int64
		writers, own                    uint32
		trimTo                          int64
	}{
		"shorter":           {length: 40, trimTo: 100},
		"the same":          {length: 100},
		"longer":            {length: 200, reach: 200, writers: 1, own: 1},
		"own unreported":    {length: 200, reach: 300, writers: 1, own: 1, trimTo: 300},
		"reserved":          {length: 100, reserve: 50, writers: 1, own: 1, trimTo: 150},
		"written on record": {length: 100, written: 170, trimTo: 170},
		"another writer":    {length: 200, writers: 2, own: 1, trimTo: all},
	} {
		c, f := newContents(t)
		PinsOf(c.Tree).Pin(9, f) // a reader has written nothing
		for range tt.writers {
			id(c.Tree.Open(1, f))
		}
		is(t, c.Report(f, 0, 100, []Range{{End: max(100, tt.written)}}), nil)
		_, err := c.Reserve(f, 0, 0, tt.reserve)
		is(t, err, nil)
		before := stat(t, c.Tree, f)
		is(t, c.Truncate(f, tt.length, tt.reach, tt.own), nil)
		a := stat(t, c.Tree, f)
		if a.Length != tt.length || a.TrimTo != tt.trimTo || (a.Truncations >= c.Stamp) != (tt.trimTo != 0) || a.Reserved != 0 || a.Edits <= before.Edits {
			t.Errorf("%s: %+v", name, a)
		}
		if got := rangesOf(WrittenOf(c.Tree), f); !slices.Equal(got, []Range{{End: min(100, tt.length)}}) {
			t.Errorf("%s: %v are written", name, got)
		}
	}
}

func TestNothingExtendsAFileBeforeItIsTrimmed(t *testing.T) {
	c, f := newContents(t)
	is(t, c.Report(f, 0, 100, nil), nil)
	is(t, c.Truncate(f, 10, 0, 0), nil)
	c.Tree = rebuilt(t, c.Tree)
	truncations := stat(t, c.Tree, f).Truncations
	is(t, c.FinishTruncate(f, truncations-1), nil) // of an earlier truncation
	if all := c.Unsettled(0, 9); len(all) != 1 || all[0].ID != f {
		t.Fatalf("unsettled: %+v", all)
	}
	_, err := c.Reserve(f, truncations, 0, 1)
	is(t, err, Behind)
	is(t, c.Report(f, truncations, 50, nil), Behind)
	is(t, c.Truncate(f, 50, 0, 0), Behind)

	is(t, c.FinishTruncate(f, truncations), nil)
	_, err = c.Reserve(f, 0, 0, 1)
	is(t, err, Behind)
	is(t, c.Report(f, 0, 100, nil), Behind)
	is(t, c.Report(f, truncations, 50, nil), nil)
	is(t, c.Report(f, truncations, 20, nil), nil)
	if a := stat(t, c.Tree, f); a.Length != 50 || len(c.Unsettled(0, 9)) > 0 {
		t.Errorf("%+v", a)
	}
	is(t, c.Truncate(f, 0, 0, 0), nil)
	if again := stat(t, c.Tree, f).Truncations; again <= truncations {
		t.Errorf("two truncations in one millisecond have the counts %d and %d", truncations, again)
	}
}

func TestContentsRefuse(t *testing.T) {
	c, f := newContents(t)
	a := stat(t, c.Tree, f)
	is(t, c.Truncate(Root, 0, 0, 0), IsDir)
	is(t, c.Truncate(f+9, 0, 0, 0), Stale)
	is(t, c.Truncate(id(c.Tree.Make(1, Root, "fifo", Attr{Kind: FIFO})), 0, 0, 0), NotRegular)
	is(t, c.Truncate(f, a.MaxLength()+1, 0, 0), TooLarge)
	is(t, c.Report(f, 0, a.MaxLength()+1, nil), TooLarge)
	_, err := c.Reserve(f, 0, 1, math.MaxInt64)
	is(t, err, TooLarge)
	if now := stat(t, c.Tree, f); now != a {
		t.Errorf("%+v became %+v", a, now)
	}
}

func TestReserve(t *testing.T) {
	c, f := newContents(t)
	reserve := func(known, want int64) {
		t.Helper()
		if at, err := c.Reserve(f, 0, known, 10); at != want || err != nil {
			t.Fatalf("offset %d, %v; want %d", at, err, want)
		}
	}
	id(c.Tree.Open(1, f))
	id(c.Tree.Open(2, f))
	PinsOf(c.Tree).Pin(3, f)
	is(t, c.Report(f, 0, 5, nil), nil)
	reserve(0, 5)
	reserve(0, 15)
	reserve(100, 100)
	is(t, c.Tree.Close(1, f), nil)
	reserve(0, 110)
	is(t, c.Tree.Close(2, f), nil) // the ranges that nobody has filled are free again
	reserve(0, 5)
}

func TestLengthRecovery(t *testing.T) {
	c, f := newContents(t)
	temp := id(c.Tree.CreateTemp(1, 1, Attr{Layout: layout}))
	id(c.Tree.Open(1, f))
	c.AbandonAll(1, 9)
	first := stat(t, c.Tree, f).Recover
	if first == 0 || stat(t, c.Tree, temp).Recover != 0 {
		t.Fatalf("unsettled: %+v; want the file, and not the draft", c.Unsettled(0, 9))
	}
	_, err := c.Reserve(f, 0, 0, 1)
	is(t, err, Behind)
	is(t, c.Truncate(f, 0, 0, 0), Behind)

	c.Abandon(1, f) // another writer, perhaps after the chunks were measured
	second, found := stat(t, c.Tree, f).Recover, []Range{{End: 10}, {Start: 50, End: 70}}
	is(t, c.RecoverLength(f, 0, first, found), nil)
	is(t, c.RecoverLength(f, 1, second, found), nil)
	if a := stat(t, c.Tree, f); a.Recover != second || a.Length != 0 {
		t.Fatalf("an outdated measurement counts: %+v", a)
	}
	is(t, c.RecoverLength(f, 0, second, found), nil)
	is(t, c.RecoverLength(f, 0, 0, []Range{{End: 99}}), nil)
	if a := stat(t, c.Tree, f); a.Unsettled() || a.Length != 70 || a.Edits <= second || !slices.Equal(rangesOf(WrittenOf(c.Tree), f), found) {
		t.Errorf("%+v with %v", a, rangesOf(WrittenOf(c.Tree), f))
	}
}

func TestHoles(t *testing.T) {
	c, legacy := newContents(t)
	RecoveryOf(c.Tree).Skip(1 << 50)
	f := makeFile(c.Tree, "g")
	holes := func(f Inode, want int64) {
		t.Helper()
		a := stat(t, c.Tree, f)
		if c.Describe(&a); a.Holes != want {
			t.Errorf("%d bytes of holes, want %d", a.Holes, want)
		}
	}
	id(c.Tree.Extend(1, f, 100, 0))
	holes(f, 0) // its ranges are not on record
	is(t, c.Report(f, 0, 100, []Range{{End: 10}, {Start: 70, End: 100}}), nil)
	holes(f, 60)
	is(t, c.Report(legacy, 0, 100, []Range{{End: 10}}), nil)
	holes(legacy, 0) // it may have data from before ranges were recorded
	id(c.Tree.Open(1, f))
	holes(f, 60)
	c.Abandon(1, f)
	holes(f, 0) // the writer may have filled them
}

// A restored file may have chunks anywhere, from after the backup.
func TestTruncateAfterRestore(t *testing.T) {
	c, f := newContents(t)
	c.Epoch, c.Stamp = 7, 7*stampsPerSecond
	for _, want := range []int64{int64(layout.ChunkBytes) << 32, 50} {
		is(t, c.Report(f, stat(t, c.Tree, f).Truncations, 50, nil), nil)
		is(t, c.Truncate(f, 0, 0, 0), nil)
		a := stat(t, c.Tree, f)
		if is(t, c.FinishTruncate(f, a.Truncations), nil); a.TrimTo != want {
			t.Errorf("chunks are trimmed up to %d, want %d", a.TrimTo, want)
		}
	}
}
