package vfs_test

import (
	"errors"
	"testing"

	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

func TestWithErrors(t *testing.T) {
	broken := errors.New("broken")
	for _, c := range []struct {
		name string
		rule vfstest.Rule
		want string // of five writes to "a" and five to "b", by turns: '.' or 'x'
	}{
		{"never", vfstest.Rule{Ops: vfstest.OpSync, Err: broken}, ".........."},
		{"the first", vfstest.Rule{Ops: vfstest.OpWrite, Err: broken}, "x........."},
		{"the third", vfstest.Rule{Ops: vfstest.OpWrite, Nth: 3, Err: broken}, "..x......."},
		{"the third of b", vfstest.Rule{Ops: vfstest.OpAny, Path: "b", Nth: 4, Err: broken}, ".....x...."}, // its Create is one
		{"from the third on", vfstest.Rule{Ops: vfstest.OpWrite, Nth: 3, Last: -1, Err: broken}, "..xxxxxxxx"},
		{"third to fifth", vfstest.Rule{Ops: vfstest.OpChange &^ vfstest.OpCreate, Nth: 3, Last: 5, Err: broken}, "..xxx....."},
	} {
		e := vfstest.WithErrors(vfstest.NewMem(1), &c.rule)
		var files []vfs.File
		for _, name := range []string{"a", "b"} {
			f, err := e.Create(name)
			must(t, err)
			files = append(files, f)
		}
		got := ""
		for i := range 10 {
			switch _, err := files[i%2].Write([]byte("1234")); {
			case err == nil:
				got += "."
			case errors.Is(err, broken):
				got += "x"
			}
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
		if n := e.Count(vfstest.OpWrite | vfstest.OpCreate); n != 12 {
			t.Errorf("%s: counted %d", c.name, n)
		}
	}
}

func TestPartialWrite(t *testing.T) {
	broken := errors.New("broken")
	e := vfstest.WithErrors(vfstest.NewMem(1))
	f, err := e.Create("a")
	must(t, err)
	e.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Err: broken, Written: 3})
	if n, err := f.Write([]byte("12345")); n != 3 || !errors.Is(err, broken) {
		t.Errorf("wrote %d, %v", n, err)
	}
	if got := contents(t, f); got != "123" {
		t.Errorf("the file has %q", got)
	}
	e.Add(&vfstest.Rule{Ops: vfstest.OpAny, Last: -1, Err: broken})
	if _, err := e.Open("a"); !errors.Is(err, broken) {
		t.Error(err)
	}
	e.Clear()
	if _, err := e.Open("a"); err != nil {
		t.Error(err)
	}
}
