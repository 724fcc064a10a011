package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/zk"
)

var backupCache sync.Map // by zxid

// backupAt is a real backup of a tree that has /kept, with that last zxid.
func backupAt(t *testing.T, zxid int64) []byte {
	if b, ok := backupCache.Load(zxid); ok {
		return b.([]byte)
	}
	state := tree.New(state.TreeOptions)
	apply := func(c tree.Command) {
		var res tree.Result
		if state.Apply(tree.Env{Index: 1, Term: 1, TimeMs: 5000, Origin: 1}, &c, &res); res.Code != zk.OK {
			t.Error(res.Code)
		}
	}
	const session = 0x1000abcd12340001
	state.SkipZxids((zxid>>32 - 1) << 32) // it rounds up to the next epoch
	apply(tree.Command{Kind: tree.KindCreateSession, Session: session, Timeout: 6000, Passwd: tree.ForeignPassword(session)})
	for path := "/kept"; state.LastZxid() < zxid; path += "x" {
		apply(tree.Command{Kind: tree.KindWrite, Session: session, Ops: []tree.Op{{Code: zk.OpCreate, Path: path, ACL: zk.OpenACL()}}})
	}
	dir := filepath.Join(t.TempDir(), "data")
	err := offline.Seed(offline.RestoreConfig{Dir: dir, ServerID: 1, Logger: slog.New(slog.DiscardHandler)}, func(w io.Writer) error {
		_, err := state.View().WriteTo(w)
		return err
	})
	snapshots, _ := filepath.Glob(filepath.Join(dir, "*", "*.snap"))
	if err != nil || len(snapshots) != 1 || state.LastZxid() != zxid {
		panic(fmt.Sprintf("snapshots %q of %#x: %v", snapshots, state.LastZxid(), err))
	}
	backup, err := os.ReadFile(snapshots[0])
	if err != nil {
		t.Error(err)
	}
	backupCache.Store(zxid, backup)
	return backup
}

// byFiles is BackByFiles. The status that it returns only has the state that the files imply.
func byFiles(w *world, dir string) command {
	return func(ctx context.Context, m *Migration) (*adminserver.Migration, error) {
		version, _ := migrate.ParseVersion("3.8.0")
		done, err := m.with(Options{Files: ExportDir{FS: w.fs, Dir: dir, Version: version}, DryRun: w.dryRun}).BackByFiles(ctx)
		if done == nil {
			return nil, err
		}
		if _, err := w.fs.Stat(fmt.Sprintf("%s/version-2/snapshot.%x", done.Dirs[0], w.zxid)); err != nil || done.Zxid != w.zxid {
			w.t.Errorf("files up to %#x, and the last transaction is %#x: %v", done.Zxid, w.zxid, err)
		}
		return &adminserver.Migration{State: "returned"}, err
	}
}

// withoutStandby is an ensemble that leads, with all old servers stopped.
func withoutStandby(t *testing.T) *world {
	w := leading(t, 3, "3.8.0")
	stopped(1, 2, 3)(w)
	return w
}

func TestBackByFiles(t *testing.T) {
	m := method{goal: "returned", world: withoutStandby, command: func(w *world) command { return byFiles(w, "/out/files") }}
	m.test(t, []scenario{
		{name: "normal", sweep: true, actions: "/back", state: "returned"},
		{
			name:    "members that are down or lagging are skipped",
			prepare: func(w *world) { w.members[0].down, w.members[1].lagging = true, true },
			actions: "/back", state: "returned",
		}, {
			name: "no member has the final state",
			prepare: func(w *world) {
				w.before["/back"] = func() { w.members[0].down, w.members[1].lagging, w.members[2].lagging = true, true, true }
			},
			actions: "/back", state: "returned", errText: "no server that answers has transaction",
		}, {
			name: "the final backup is cut short", prepare: func(w *world) { w.before["/back"] = func() { w.truncated = true } },
			actions: "/back", state: "returned", errText: "--undo",
		},
		{name: "keeperExtensions", prepare: func(w *world) { w.keeperExtensions = true }, actions: "/back", state: "returned", output: []string{"use_xid_64"}},
		{name: "an old server runs", prepare: running(2), state: "leading", refused: true, errText: "2 (zk2) is running"},
		{name: "one runs after finish", prepare: func(w *world) { running(2)(w); finished(w) }, state: "leading", refused: true, errText: "2 (zk2) is running"},
		{name: "one is silent after finish", prepare: func(w *world) { unreachable(2)(w); finished(w) }, actions: "/back", state: "returned"},
		{name: "an old server is silent", prepare: unreachable(2), state: "leading", refused: true, errText: "--gone 2"},
		{
			name: "the directory can't be written", state: "leading", refused: true, errText: "can't be written",
			prepare: func(w *world) { w.fs = vfs.ReadOnly(w.fs) },
		},
	})
}

func TestBackByFilesKeepsOtherFiles(t *testing.T) {
	for name, prepare := range map[string]func(w *world){
		"somebody's file": func(w *world) { _ = errors.Join(w.fs.MkdirAll("/out"), vfs.WriteFile(w.fs, "/out/myid", nil)) },
		"an earlier rollback": func(w *world) {
			_, _ = w.run(byFiles(w, "/out"))
			_ = w.leadAgain()
		},
		"a log beside an incomplete export": func(w *world) {
			_ = errors.Join(w.fs.MkdirAll("/out/version-2"), vfs.WriteFile(w.fs, "/out/version-2/log.1", nil), vfs.WriteFile(w.fs, "/out/"+manifestName, []byte("{}")))
		},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			w := withoutStandby(t)
			prepare(w)
			if _, err := w.run(byFiles(w, "/out")); !isUsage(err) || w.state != "leading" {
				t.Errorf("%s: error = %v in state %s", name, err, w.state)
			}
		})
	}
}

func isUsage(err error) bool {
	_, ok := errors.AsType[UsageError](err)
	return ok
}

// dyingFS fails every change after so many, as if the process had been killed.
type dyingFS struct {
	vfs.FS
	left int
}

func (d *dyingFS) change(do func() error) error {
	if d.left--; d.left < 0 {
		return syscall.EIO
	}
	return do()
}

func (d *dyingFS) Create(name string) (f vfs.File, err error) {
	err = d.change(func() error { f, err = d.FS.Create(name); return err })
	return f, err
}
func (d *dyingFS) Remove(name string) error {
	return d.change(func() error { return d.FS.Remove(name) })
}
func (d *dyingFS) MkdirAll(dir string) error {
	return d.change(func() error { return d.FS.MkdirAll(dir) })
}
func (d *dyingFS) Rename(from, to string) error {
	return d.change(func() error { return d.FS.Rename(from, to) })
}

func TestBackByFilesReplacesIncompleteFiles(t *testing.T) {
	for n, failed := 0, true; failed; n++ {
		virtualtime.Test(t, func(t *testing.T) {
			w := withoutStandby(t)
			disk := w.fs
			w.fs = &dyingFS{disk, n}
			_, err := w.run(byFiles(w, "/out"))
			failed, w.fs = err != nil, disk
			if _, err := w.run(byFiles(w, "/out")); err != nil {
				t.Errorf("killed after %d changes: %v", n, err)
			}
		})
	}
}

func TestExportedFilesCanBeRead(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "files")
	virtualtime.Test(t, func(t *testing.T) {
		w := withoutStandby(t)
		w.fs = vfs.OS()
		if _, err := w.run(byFiles(w, dir)); err != nil {
			t.Fatal(err)
		}
	})
	src, err := migrate.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	state, _, err := migrate.Read([]*migrate.Source{src}, migrate.Config{NoLog: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, code := state.Get("/kept", nil); code != zk.OK {
		t.Errorf("/kept in the files: %v", code)
	}
}
