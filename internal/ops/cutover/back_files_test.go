package cutover

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/server"
	"gopherwood/internal/state/tree"
	"gopherwood/replica"
	"gopherwood/zk"
)

// backupWithNode is a real backup of a tree that has /kept.
func backupWithNode(t *testing.T) []byte {
	t.Helper()
	state := tree.New(server.TreeOptions)
	const session = 0x1000abcd12340001
	for _, c := range []tree.Command{
		{Kind: tree.KindCreateSession, Session: session, Timeout: 6000, Passwd: tree.ForeignPassword(session)},
		{Kind: tree.KindWrite, Session: session, Ops: []tree.Op{{Code: zk.OpCreate, Path: "/kept", ACL: zk.OpenACL()}}},
	} {
		var res tree.Result
		if state.Apply(tree.Env{Index: 1, Term: 1, TimeMs: 5000, Origin: 1}, &c, &res); res.Code != zk.OK {
			t.Fatal(res.Code)
		}
	}
	dir := filepath.Join(t.TempDir(), "data")
	to := replica.RestoreConfig{Dir: dir, ServerID: 1, Logger: slog.New(slog.DiscardHandler)}
	err := replica.Seed(to, func(w io.Writer) error {
		_, err := state.View().WriteTo(w)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	snapshots, _ := filepath.Glob(filepath.Join(dir, "*", "*.snap"))
	if len(snapshots) != 1 {
		t.Fatalf("snapshots: %q", snapshots)
	}
	backup, err := os.ReadFile(snapshots[0])
	if err != nil {
		t.Fatal(err)
	}
	return backup
}

// wantNodeInFiles reads exported files as an import does, and looks for /kept.
func wantNodeInFiles(t *testing.T, done *migrate.Exported) {
	t.Helper()
	src, err := migrate.Open(done.Dirs[0])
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

func TestBackByFiles(t *testing.T) {
	backup, out, scratch := backupWithNode(t), t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", scratch)
	version, err := migrate.ParseVersion("3.8.0")
	if err != nil {
		t.Fatal(err)
	}
	o := FilesOptions{Dir: filepath.Join(out, "files"), Version: version}
	m := method{
		goal: "returned",
		world: func(t *testing.T) *world {
			w := leading(t, 3, "3.8.0")
			w.backup = backup
			return w
		},
		command: func(w *world) command {
			return func(ctx context.Context, m *Migration) (*adminserver.Migration, error) {
				defer os.RemoveAll(o.Dir)
				done, err := m.BackByFiles(ctx, o)
				if err != nil {
					if _, statErr := os.Stat(o.Dir); statErr == nil {
						w.t.Errorf("there are files after the error %v", err)
					}
					return nil, err
				}
				wantNodeInFiles(w.t, done)
				return &adminserver.Migration{State: "returned"}, nil
			}
		},
	}
	m.test(t, []scenario{
		{name: "normal", sweep: true, actions: "/back", state: "returned"},
		{name: "repeated", prepare: func(w *world) { w.state = "returned" }, state: "returned"},
		{
			name:    "members that are down or lagging are skipped",
			prepare: func(w *world) { w.members[0].down, w.members[1].lagging = true, true },
			actions: "/back", state: "returned",
		}, {
			name: "no member has the final state",
			prepare: func(w *world) {
				w.members[0].down, w.members[1].lagging, w.members[2].lagging = true, true, true
			},
			actions: "/back", state: "returned", errText: "connection refused",
		}, {
			name: "the backup is cut short", prepare: func(w *world) { w.backup = backup[:len(backup)-3] },
			actions: "/back", state: "returned", errText: "--undo",
		}, {
			name: "ZooKeeper is the source of truth", prepare: func(w *world) { w.state = "following" },
			actions: anyActions, state: "following", fails: true,
		},
	})
	if left, _ := os.ReadDir(scratch); len(left) > 0 {
		t.Errorf("temporary files are left: %v", left)
	}
}
