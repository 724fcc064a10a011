package transfer

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/internal/ark/client/unixmode"
)

func TestDelete(t *testing.T) {
	c := startServer(t)
	for name, test := range map[string]func(*fixture){
		"equal trees": deleteLeavesEqualTrees, "after an error": nothingIsDeletedAfterAnError,
		"empty source": emptySourceNeedsConsent, "several sources": deleteWithSeveralSources,
		"overlap": overlapIsRefused, "trash setting": deleteLeavesTheTrashSetting,
	} {
		t.Run(name, func(t *testing.T) { test(newFixture(t, c)) })
	}
}

var mirror = Options{Exact: true, Delete: true, Resume: true}

// twoVersions leaves one version of a tree in /t and out, and the next one in "in".
func (f *fixture) twoVersions() {
	for _, name := range []string{"same", "gone", "old/ro/file", "ro/gone", "toDir", "toFile/file"} {
		f.write("in/"+name, name)
	}
	f.write("outside/file", "outside")
	f.must(os.Symlink("../outside", "in/link"), os.Symlink("../outside", "in/linkToDir"), os.Symlink("same", "in/kept"))
	f.must(os.Chmod("in/old/ro", 0o555), f.put("in", "/t", mirror), f.get("/t", "out", mirror))
	f.must(os.Chmod("in/old/ro", 0o755))
	for _, name := range []string{"gone", "old", "ro/gone", "toDir", "toFile", "link", "linkToDir"} {
		f.must(os.RemoveAll("in/" + name))
	}
	for _, name := range []string{"toDir/file", "toFile", "linkToDir/new"} {
		f.write("in/"+name, name)
	}
	f.must(os.Chmod("in/ro", 0o555))
}

func (f *fixture) arkTree() tree {
	all := tree{}
	f.readTree(all, f.client.FS("/t"), "")
	return all
}

func deleteLeavesEqualTrees(f *fixture) {
	f.twoVersions()
	var plan []string
	before, local, dry := f.arkTree(), f.describe("out"), mirror
	dry.DryRun, dry.Planned = true, func(action, name string) { plan = append(plan, action+" "+name) }
	f.wantFailures(f.put("in", "/t", Options{Delete: true}), "add -T")
	f.must(f.put("in", "/t", dry))
	slices.Sort(plan)
	want := "copy in/linkToDir,copy in/linkToDir/new,copy in/toDir,copy in/toDir/file,copy in/toFile,delete /t/gone," +
		"delete /t/link,delete /t/linkToDir,delete /t/old/,delete /t/ro/gone,delete /t/toDir,delete /t/toFile/"
	if got := strings.Join(plan, ","); got != want || !cmp.Equal(before, f.arkTree()) {
		f.Errorf("the dry run plans %s, and changes %s", got, cmp.Diff(before, f.arkTree()))
	}
	f.must(f.put("in", "/t", mirror), f.get("/t", "out", dry), f.get("/t", "new/dir", dry))
	if _, err := os.Stat("new"); err == nil || !cmp.Equal(local, f.describe("out")) {
		f.Error("the dry run of get has changed something")
	}
	f.must(f.get("/t", "out", mirror))
	f.wantSameTrees("in", "out")
	f.wantData("outside/file", "outside")

	concurrent := "out/" + tempName()
	f.write(concurrent, "partial")
	f.must(f.get("/t", "out", mirror))
	f.wantData(concurrent, "partial")
}

// unreadable is a local source in which one directory cannot be listed, even by root.
type unreadable struct {
	localSource
	dir string
}

func (s unreadable) list(ctx context.Context, dir *entry) iter.Seq2[child, error] {
	if dir.from == s.dir {
		return func(yield func(child, error) bool) { yield(child{}, fs.ErrPermission) }
	}
	return s.localSource.list(ctx, dir)
}

func nothingIsDeletedAfterAnError(f *fixture) {
	f.twoVersions()
	before := f.arkTree()
	d := &arkDestination{client: f.client, source: unreadable{dir: "in/toDir"}, user: unixmode.Process()}
	f.wantFailures(d.put(f.Context(), []string{"in"}, "/t", f.options(mirror)), "in/toDir")
	f.wantMessages(f.warnings, "nothing is deleted")
	if diff := cmp.Diff(before, f.arkTree()); diff != "" {
		f.Error(diff)
	}
}

func emptySourceNeedsConsent(f *fixture) {
	f.write("in/file", "data")
	f.must(f.put("in", "/t", mirror), os.Remove("in/file"), os.Mkdir("in/lost+found", 0o700))
	o := mirror
	for _, o.DryRun = range []bool{true, false} {
		if err := f.put("in", "/t", o); err == nil || !strings.Contains(err.Error(), "--allow-empty") {
			f.Errorf("got %v", err)
		}
	}
	f.wantData("/t/file", "data")
	o.AllowEmpty = true
	f.must(os.Remove("in/lost+found"))
	if f.must(f.put("in", "/t", o)); len(f.arkTree()) != 0 {
		f.Errorf("%v remains", f.arkTree())
	}
}

func deleteWithSeveralSources(f *fixture) {
	for _, name := range []string{"a/d/1", "b/d/2", "c/3", "old/d/4", "old/c/5", "old/6"} {
		f.write(name, "x")
	}
	f.must(f.put("old", "/t", Options{}), f.put("c a/. b/.", "/t", Options{Delete: true}))
	if diff := cmp.Diff(tree{"c": "/", "c/3": "x", "d": "/", "d/1": "x", "d/2": "x"}, f.arkTree()); diff != "" {
		f.Error(diff)
	}
}

// overlapIsRefused uses Ark as the source, whose inode numbers are those that a mount shows.
func overlapIsRefused(f *fixture) {
	f.write("in/a/source/file", "data")
	f.must(f.put("in", "/t", Options{}))
	d := &arkDestination{client: f.client, source: arkSource{f.client}, user: unixmode.Process()}
	if err := d.put(f.Context(), []string{"/t/a/source"}, "/t", f.options(mirror)); !errors.Is(err, errIsSource) {
		f.Errorf("got %v", err)
	}
	f.wantData("/t/a/source/file", "data")
	f.wantFailures(d.put(f.Context(), []string{"/t"}, "/t/a/copy", f.options(mirror)), "it is the destination")
}

func deleteLeavesTheTrashSetting(f *fixture) {
	f.write("in/file", "data")
	f.must(f.put("in", "/t", mirror), f.client.Trash().SetKept(f.Context(), "/t", false), f.put("in", "/t", mirror))
	if _, err := f.client.Getxattr(f.Context(), "/t", "user.ark.trash"); err != nil {
		f.Errorf("the setting is gone: %v", err)
	}
	f.must(f.get("/t", "out", mirror), f.put("out", "/u", mirror))
	if names, err := f.client.Listxattr(f.Context(), "/u"); err != nil || len(names) > 0 {
		f.Errorf("a copy has %q: %v", names, err)
	}
}
