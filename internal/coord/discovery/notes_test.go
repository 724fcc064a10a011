package discovery

import (
	"slices"
	"testing"
)

// TestNotes: what is noted is looked at once, too much of it is everything, and nothing is before the start or after the end.
func TestNotes(t *testing.T) {
	type look struct {
		paths []string
		all   bool
	}
	looks := make(chan look)
	n := NewNotes(2, 0, 0)
	n.Add("/early")
	if n.Wanted() {
		t.Error("somebody looks before the start")
	}
	for range 2 { // the second one does nothing
		n.Start(func(paths []string, all bool) { looks <- look{paths, all} })
	}
	expect := func(what string, all bool, paths ...string) {
		t.Helper()
		if l := <-looks; l.all != all || !slices.Equal(l.paths, paths) {
			t.Errorf("%s: %+v, want %v %q", what, l, all, paths)
		}
	}
	n.Add("/a") // while everything is about to be looked at, or is: then it comes next
	l := <-looks
	if !l.all {
		t.Errorf("the start: %+v", l)
	}
	n.AddAll()
	for l = <-looks; !l.all; l = <-looks {
		if !slices.Equal(l.paths, []string{"/a"}) {
			t.Errorf("one: %+v", l)
		}
	}
	n.mu.Lock() // three at once
	n.paths["/b"], n.paths["/c"] = true, true
	n.mu.Unlock()
	n.Add("/d")
	expect("too many", true)
	n.Add("/e")
	expect("another", false, "/e")
	n.Close()
	n = NewNotes(2, 0, 0)
	n.Close()
	n.Start(func([]string, bool) { t.Error("somebody looks after the end") })
}
