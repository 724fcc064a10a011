package history_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/history"
	"gopherwood/history/change"
)

type deleter struct {
	history.Deletions
	zxid, timeMs int64
}

func (d *deleter) delete(session int64, kind change.Kind, path string) {
	d.zxid++
	d.Add(change.Transaction{Zxid: d.zxid, TimeMs: d.timeMs, Cause: change.CauseClient, Author: change.Author{Session: session},
		Changes: []change.Change{{Op: change.OpDelete, Path: path, Before: &change.Node{Kind: kind}}}})
}

func TestDeletions(t *testing.T) {
	var d deleter
	d.delete(1, change.Persistent, "/app/consumed-long-ago")
	d.timeMs += 3_600_000
	d.delete(1, change.Persistent, "/app/a/x")
	d.delete(2, change.Persistent, "/app/other")
	d.delete(1, change.Ephemeral, "/app/lock")
	d.delete(1, change.Persistent, "/app/a")
	d.delete(1, change.Persistent, "/app/b")
	d.delete(1, change.Persistent, "/app")
	d.delete(1, change.Persistent, "/app") // it was recreated
	var got []string
	for _, del := range d.List() {
		got = append(got, fmt.Sprintf("%s: %d by %d in (%d, %d]", del.Path, del.Count, del.Author.Session, del.UndoTo, del.Zxid))
	}
	want := []string{"/app: 1 by 1 in (7, 8]", "/app: 4 by 1 in (1, 7]", "/app/other: 1 by 2 in (2, 3]", "/app/consumed-long-ago: 1 by 1 in (0, 1]"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestSlowDeletionIsOneGroup(t *testing.T) {
	for _, paths := range [][]string{
		{"/app/a", "/app/b/1", "/app/b/2", "/app/b/3", "/app/b", "/app"},
		{"/app/a/1", "/app/b/1", "/app/b/2", "/app/c/1", "/app/a", "/app/b", "/app/c", "/app"}, // breadth first
	} {
		var d deleter
		for _, path := range paths {
			d.timeMs += 40_000
			d.delete(1, change.Persistent, path)
		}
		if all := d.List(); len(all) != 1 || all[0].Count != len(paths) || all[0].UndoTo != 0 {
			t.Errorf("%v: got %+v", paths, all)
		}
	}
}

func TestDeletionsCountWhatTheyForget(t *testing.T) {
	const children = 2 * history.MaxDeletions
	var d deleter
	d.delete(1, change.Persistent, "/app/a")
	for i := range children {
		d.timeMs++
		d.delete(1, change.Persistent, fmt.Sprint("/app/b/", i))
	}
	if n := len(d.List()); n != history.MaxDeletions+1 {
		t.Errorf("it holds %d groups", n)
	}
	d.delete(1, change.Persistent, "/app/b")
	d.delete(1, change.Persistent, "/app")
	if all := d.List(); len(all) != 1 || all[0].Count != children+3 || all[0].UndoTo != 0 {
		t.Errorf("got %d groups, the first %+v", len(all), all[0])
	}
}
