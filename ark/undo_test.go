package ark_test

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"testing"
	"time"

	"gopherwood/ark"
)

// slowly runs steps with a moment between them, as real time has.
func slowly(steps ...func()) {
	for _, step := range steps {
		step()
		time.Sleep(5 * time.Millisecond)
	}
}

func (m *memoryCluster) remove(c *ark.Client, names ...string) {
	m.Helper()
	for _, name := range names {
		m.must(c.Remove(m.ctx, name))
		time.Sleep(time.Millisecond)
	}
}

func (m *memoryCluster) lists(c *ark.Client, dir string, want ...string) {
	m.Helper()
	if got, err := fs.Glob(c.FS(dir), "*"); err != nil || !slices.Equal(got, want) {
		m.Fatalf("%s has %q, want %q: %v", dir, got, want, err)
	}
}

// Each client is a process of its own, as with xargs, or a repeated rm.
func TestRestoreTakesTheBurstOfAllProcesses(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		for dir, last := range map[string]func(string){
			"/one-by-one": func(dir string) { m.remove(c, dir+"/sub/c", dir+"/sub", dir+"/d", dir) },
			"/whole":      func(dir string) { m.must(c.RemoveAll(m.ctx, dir)) },
		} {
			slowly(func() { m.plant(c, dir+"/a", dir+"/sub/b", dir+"/sub/c", dir+"/d") },
				func() { m.remove(m.patientClient(), dir+"/a") }, func() { time.Sleep(8 * time.Second) },
				func() { m.remove(m.patientClient(), dir+"/sub/b") }, func() { time.Sleep(8 * time.Second) },
				func() { last(dir) })
			m.restore(c, under(dir))
			m.lists(c, dir, "a", "d", "sub")
			m.lists(c, dir+"/sub", "b", "c")
		}
	})
}

// A tree that was removed whole may hide a later version deep inside.
func TestRestoreMixesNoVersionsWithATree(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		slowly(func() { m.plant(c, "/d/old", "/d/sub/x") }, func() { m.remove(c, "/d/old") },
			func() { m.plant(c, "/d/sub/new") }, func() { m.must(c.RemoveAll(m.ctx, "/d")) })
		m.restore(c, under("/d"), ark.Conflict{Path: "/d/old", Reason: "earlier"})
		m.lists(c, "/d", "sub")
		m.lists(c, "/d/sub", "new", "x")
	})
}

func TestRestoreNamesWhatWasRemovedBeforeAWrite(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		slowly(func() { m.plant(c, "/d/a", "/d/state", "/d/z") }, func() { m.remove(c, "/d/a") },
			func() { m.plant(c, "/d/state") }, func() { m.remove(c, "/d/state", "/d/z", "/d") })
		o := under("/d")
		o.Removal = m.restore(c, o, ark.Conflict{Path: "/d/a", Reason: "earlier"}).Whole
		m.restore(c, o, ark.Conflict{Path: "/d/state", Reason: "exists"})
		m.lists(c, "/d", "a", "state", "z")
	})
}

func TestRestoreSinceGivesOneMoment(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		o := under("/d")
		slowly(func() { m.plant(c, "/d/a", "/d/b") }, func() { o.Since = time.Now() }, func() { m.remove(c, "/d/a") },
			func() { time.Sleep(betweenRemovals) }, func() { m.remove(c, "/d/b") },
			func() { m.must(c.WriteFile(m.ctx, "/d/a", []byte("second"))) }, func() { m.plant(c, "/d/c") },
			func() { m.remove(c, "/d/a", "/d/c") })
		m.restore(c, o, ark.Conflict{Path: "/d/c", Reason: "later"})
		m.has(c, "/d/a", []byte("/d/a"))
		m.lists(c, "/d", "a", "b")
		o.All = true
		m.restore(c, o, ark.Conflict{Path: "/d/a", Reason: "exists"})
		m.lists(c, "/d", "a", "b", "c")
	})
}

func TestRemovalsAreListedApartFromABusyDirectory(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/d/a", "/d/sub/b")
		for _, name := range []string{"/d/a", "/d/sub/b", "/d/sub", "/d"} {
			slowly(func() { m.plant(c, "/cache/value") }, func() { m.remove(c, "/cache/value", name) })
		}
		all, _, err := c.Trash().Removals(m.ctx, ark.TrashFilter{})
		if m.must(err); len(all) != 5 || all[4].Path != "/d" || all[4].Files != 4 {
			t.Fatalf("%+v", all)
		}
		m.restore(c, ark.RestoreOptions{TrashFilter: ark.TrashFilter{Removal: all[4].ID}})
		m.lists(c, "/d/sub", "b")
		m.lists(c, "/cache")
	})
}

func TestDirectoryDoesWithoutTheTrash(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/p/cache/shard/a", "/p/cache/kept/b", "/p/c", "/q/d")
		for _, dir := range []string{"/p", "/p/cache", "/q"} {
			m.must(c.Trash().SetKept(m.ctx, dir, false))
		}
		m.must(c.Trash().SetKept(m.ctx, "/p", true))
		m.fails(c.Trash().SetKept(m.ctx, "/p/cache/kept", true), syscall.EINVAL)
		m.fails(c.Trash().SetKept(m.ctx, "/p/c", false), syscall.ENOTDIR)
		if c.Setxattr(m.ctx, "/p", "user.ark.trash", []byte("no"), 0) == nil {
			t.Error("an unclear value is accepted")
		}
		m.plant(c, "/p/cache/shard/a")
		m.remove(c, "/p/cache/shard/a", "/p/cache/shard", "/p/cache/kept/b", "/p/cache/kept", "/p/cache", "/p/c", "/p")
		m.must(c.RemoveAll(m.ctx, "/q"))
		if n := m.trashFiles(c); n != 3 {
			t.Errorf("the trash has %d files", n)
		}
		m.restore(c, under("/p"), ark.Conflict{Path: "/p/cache/*", Reason: "not_kept"})
		m.lists(c, "/p", "c", "cache")
		m.restore(c, under("/q"), ark.Conflict{Path: "/q/*", Reason: "not_kept"})
	})
}

func TestRestoreMixesNoVersions(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		for _, tt := range []struct {
			dir        string
			removesDir bool
			pause      time.Duration
			doubtful   bool
		}{
			{"/at-once", true, 0, false}, {"/later", false, 11 * time.Second, false}, {"/unclear", false, 0, true},
		} {
			old, latest := []string{tt.dir + "/old1", tt.dir + "/old2"}, []string{tt.dir + "/new1", tt.dir + "/new2"}
			for _, version := range [][]string{old, latest} {
				slowly(func() { m.plant(c, version...) }, func() { time.Sleep(tt.pause) },
					func() { m.remove(c, version...) })
				if tt.removesDir {
					m.remove(c, tt.dir)
				}
			}
			var conflicts []ark.Conflict
			for _, name := range old {
				if tt.doubtful {
					conflicts = append(conflicts, ark.Conflict{Path: name, Reason: "earlier"})
				}
			}
			r := m.restore(c, under(tt.dir), conflicts...)
			m.lists(c, tt.dir, "new1", "new2")
			if _, err := c.Trash().Restore(m.ctx, under(tt.dir)); !errors.As(err, new(*ark.AmbiguousError)) ||
				len(r.Others) != 1 {
				t.Fatalf("%s: a repeated restore: %v; others: %+v", tt.dir, err, r.Others)
			}
			o := under(tt.dir)
			o.Removal, o.Into = r.Others[0].ID, tt.dir+"/earlier"
			m.restore(c, o)
			m.lists(c, o.Into, "old1", "old2")
		}
	})
}

func TestStalledRemovalIsNamed(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/d/a", "/d/b")
		slowly(func() { m.remove(c, "/d/a") }, func() { time.Sleep(11 * time.Second) },
			func() { m.remove(c, "/d/b", "/d") })
		o := under("/d")
		o.Removal = m.restore(c, o, ark.Conflict{Path: "/d/a", Reason: "earlier"}).Whole
		m.restore(c, o)
		m.lists(c, "/d", "a", "b")
	})
}

func TestVersionsOfAFileCanBeChosen(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/d/other")
		versions := []string{"first", "second", "third", "current"}
		for _, v := range versions {
			slowly(func() { m.must(c.WriteFile(m.ctx, "/d/f", []byte(v))) })
		}
		var ids []string
		_, err := c.Trash().Walk(m.ctx, ark.TrashFilter{}, func(e ark.TrashEntry) error {
			ids = append(ids, e.Removal)
			return nil
		})
		if m.must(err); len(ids) != 3 {
			t.Fatal(ids)
		}
		for _, i := range []int{1, 2, 0} {
			o := under("/d/f")
			o.Removal, o.Into = ids[i], "/d/"+versions[i]
			m.restore(c, o)
			m.has(c, o.Into, []byte(versions[i]))
		}
	})
}

func TestRestoreNamesWhatHasLeftTheTrash(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		_, err := c.Admin().Configure(m.ctx, ark.Change{Trash: new(10 * time.Second)})
		m.must(err)
		m.plant(c, "/d/a", "/d/b", "/d/c")
		slowly(func() { m.remove(c, "/d/a") }, func() { time.Sleep(8 * time.Second) },
			func() { m.remove(c, "/d/b", "/d/c", "/d") })
		_, _, err = c.Trash().Empty(m.ctx, ark.TrashFilter{Path: "/d/b"})
		m.must(err)
		time.Sleep(4 * time.Second)
		m.restore(c, under("/d"), ark.Conflict{Path: "/d/a", Reason: "expired"},
			ark.Conflict{Path: "/d/b", Reason: "emptied"})
		m.lists(c, "/d", "c")
	})
}

func TestMergedDirectoryGetsItsAttributesBack(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		for dir, path := range map[string]string{"/whole": "/whole", "/part": "/part/f"} {
			m.plant(c, dir+"/f")
			m.must(c.Chmod(m.ctx, dir, fs.ModeSetgid|0o750))
			m.must(c.Setxattr(m.ctx, dir, "user.study", []byte("7"), 0))
			_, err := c.Quotas().Set(m.ctx, dir, ark.Limits{Files: new(int64(9))})
			m.must(err)
			m.must(c.RemoveAll(m.ctx, dir))
			m.plant(c, dir+"/log")
			m.must(c.Chmod(m.ctx, dir, 0o755))
			m.restore(c, under(path))
			m.lists(c, dir, "f", "log")
			time.Sleep(time.Second)
			info, statErr := c.Stat(m.ctx, dir)
			value, xattrErr := c.Getxattr(m.ctx, dir, "user.study")
			quotas, err := c.Quotas().Of(m.ctx, dir)
			m.must(errors.Join(statErr, xattrErr, err))
			if info.Mode() != fs.ModeDir|fs.ModeSetgid|0o750 || string(value) != "7" || len(quotas) != 1 ||
				quotas[0].Files != 2 {
				t.Errorf("%s: mode %v, attribute %q, quotas %+v", dir, info.Mode(), value, quotas)
			}
		}
	})
}

func TestNothingIsRestoredIntoAMorePublicDirectory(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/d/sub/f")
		m.must(c.Chmod(m.ctx, "/d", 0o700))
		m.remove(c, "/d/sub/f", "/d/sub", "/d")
		m.must(c.Mknod(m.ctx, "/public",
			ark.Node{Type: fs.ModeDir, Attributes: ark.Attributes{Mode: new(fs.FileMode(0o777))}}))
		o := under("/d")
		o.Into = "/public"
		m.restore(c, o, ark.Conflict{Path: "/public", Reason: "exists"},
			ark.Conflict{Path: "/public/sub", Reason: "not_a_directory"},
			ark.Conflict{Path: "/public/sub/f", Reason: "not_a_directory"})
		m.lists(c, "/public")
	})
}

// The parts of a tree that was removed whole are judged one by one.
func TestRestoreSinceTakesNoLaterPartOfATree(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		o := under("/d")
		slowly(func() { m.plant(c, "/d/a", "/d/b") }, func() { o.Since = time.Now() }, func() { m.remove(c, "/d/a") },
			func() { m.must(c.WriteFile(m.ctx, "/d/a", []byte("second"))) }, func() { m.plant(c, "/d/c") },
			func() { m.must(c.RemoveAll(m.ctx, "/d")) })
		m.restore(c, o, ark.Conflict{Path: "/d/c", Reason: "later"})
		m.has(c, "/d/a", []byte("/d/a"))
		m.lists(c, "/d", "a", "b")
	})
}

// A directory that is moved in, and a further name of a file, are a new version, however old their data are.
func TestRestoreSeesWhatWasMovedOrLinkedLater(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		slowly(func() { m.plant(c, "/run/1/w", "/stage/2/w") }, func() { m.remove(c, "/run/1/w", "/run/1") },
			func() { m.must(c.Rename(m.ctx, "/stage/2", "/run/2")) },
			func() { m.remove(c, "/run/2/w", "/run/2", "/run") })
		m.restore(c, under("/run"), ark.Conflict{Path: "/run/1", Reason: "earlier"},
			ark.Conflict{Path: "/run/1/w", Reason: "earlier"})
		m.lists(c, "/run", "2")

		slowly(func() { m.plant(c, "/cur/1", "/store/2") }, func() { m.remove(c, "/cur/1") },
			func() { m.must(c.Link(m.ctx, "/store/2", "/cur/2")) }, func() { m.remove(c, "/store/2", "/cur/2", "/cur") })
		m.restore(c, under("/cur"), ark.Conflict{Path: "/cur/1", Reason: "earlier"})
		m.lists(c, "/cur", "2")
	})
}

func TestRestoreLooksIntoLaterTrees(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		since := under("/since")
		for _, dir := range []string{"/last", "/since"} {
			slowly(func() { m.plant(c, dir+"/x/f", dir+"/y/deep/f") }, func() { since.Since = time.Now() },
				func() { m.must(c.RemoveAll(m.ctx, dir+"/x")) }, func() { m.plant(c, dir+"/y/deep/new") },
				func() { m.must(c.RemoveAll(m.ctx, dir+"/y")) })
		}
		m.restore(c, under("/last"), ark.Conflict{Path: "/last/x", Reason: "earlier"})
		m.lists(c, "/last/y/deep", "f", "new")
		m.restore(c, since, ark.Conflict{Path: "/since/y/deep/new", Reason: "later"})
		m.lists(c, "/since", "x", "y")
		m.lists(c, "/since/y/deep", "f")
	})
}

func TestRestoreNamesWhatWasRestoredElsewhere(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/d/a", "/d/b", "/d/c")
		m.remove(c, "/d/a", "/d/b", "/d/c", "/d")
		peek := under("/d/a")
		peek.Into = "/peek"
		m.restore(c, peek)
		m.restore(c, under("/d/b"))
		m.restore(c, under("/d"), ark.Conflict{Path: "/d/a", Reason: "restored"})
		m.lists(c, "/d", "b", "c")
	})
}

// An ID selects what its line has shown, whichever path was listed.
func TestRemovalIDsSelectNoMore(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/links/1/f", "/links/0/keep", "/split/junk/f", "/split/keep/f", "/split/back", "/above/x/1",
			"/above/x/2", "/above/y/1")
		m.must(c.Link(m.ctx, "/links/1/f", "/links/0/f"))
		m.remove(c, "/links/1/f", "/links/1", "/links/0/f", "/above/x/1", "/above/y/1")
		m.must(errors.Join(c.RemoveAll(m.ctx, "/above"), c.RemoveAll(m.ctx, "/split")))
		m.restore(c, under("/split/back"))
		for _, path := range []string{"/", "/links/0", "/links/0/f", "/split/junk", "/split", "/above/x"} {
			lines, _, err := c.Trash().Removals(m.ctx, ark.TrashFilter{Path: path})
			m.must(err)
			if len(lines) == 0 {
				t.Errorf("%s has no removals", path)
			}
			for _, line := range lines {
				var files int64
				_, err := c.Trash().Walk(m.ctx, ark.TrashFilter{Removal: line.ID}, func(e ark.TrashEntry) error {
					files += e.Files
					return nil
				})
				if err != nil || files != line.Files {
					t.Errorf("%s: the ID of %+v selects %d files: %v", path, line, files, err)
				}
			}
		}
		_, _, err := c.Trash().Empty(m.ctx, ark.TrashFilter{Removal: "nonsense"})
		m.fails(err, ark.ErrNotInTrash)
	})
}
