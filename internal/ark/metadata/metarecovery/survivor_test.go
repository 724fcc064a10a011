package metarecovery

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/masters"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// metadataServer is a standalone one, with a session.
type metadataServer struct {
	*masters.Master
	t            *testing.T
	session, seq uint64
}

func startArk(t *testing.T, dir string) *metadataServer {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	m, err := masters.Start(masters.Config{Replica: replica.Config{Dir: dir, ServerID: 1, Logger: log}, Dialer: &wire.Dialer{}, Logger: log})
	must(t, err)
	t.Cleanup(func() { m.Close() })
	return &metadataServer{Master: m, t: t}
}

// do opens another session if a new epoch has ended the current one.
func (m *metadataServer) do(op wire.Op, path string) *wire.Result {
	m.t.Helper()
	m.seq++
	result, err := m.Replica().Do(m.t.Context(), codec.Append(nil, &wire.Command{Op: op, Path: path, Session: m.session, Seq: m.seq}))
	must(m.t, err)
	d := result.(*wire.Result)
	if d.NoSession {
		m.session = 0
		m.session = m.do(wire.OpOpenSession, "").Session
		return m.do(op, path)
	}
	return d
}

// arkSurvivor returns a directory with /saved in its database, and /logged only in its log.
func arkSurvivor(t *testing.T) (dir string, backup *bytes.Buffer) {
	dir, backup = t.TempDir(), new(bytes.Buffer)
	m := startArk(t, dir)
	_, err := m.Replica().Do(t.Context(), codec.Append(nil, &wire.Command{Op: wire.OpBootstrap, ID: 5}))
	must(t, err)
	m.session = m.do(wire.OpOpenSession, "").Session
	m.do(wire.OpMkdir, "/saved")
	_, err = m.Replica().Backup(t.Context(), backup)
	must(t, errors.Join(err, m.Replica().Snapshot(t.Context())))
	m.do(wire.OpMkdir, "/logged")
	must(t, m.Close())
	return dir, backup
}

// wantDirectories starts a server, and checks which directories it has.
func wantDirectories(t *testing.T, dir, want string) {
	t.Helper()
	m, got := startArk(t, dir), ""
	m.session = m.do(wire.OpOpenSession, "").Session
	for _, path := range []string{"/saved", "/logged"} {
		if d := m.do(wire.OpRemove, path); d.Error == 0 && d.Text == "" {
			got += path
		}
	}
	if got != want {
		t.Errorf("it has %q, want %q", got, want)
	}
}

func copyOf(t *testing.T, dir, name string) string {
	to := filepath.Join(t.TempDir(), name)
	must(t, os.CopyFS(to, os.DirFS(dir)))
	return to
}

func TestRecoverArk(t *testing.T) {
	survivor, backup := arkSurvivor(t)
	for name, tt := range map[string]struct{ dir, log string }{
		"data directory":           {"data", ""},
		"data directory named log": {"log", ""},
		"log directory":            {"data", "log"},
		"log that was moved aside": {"data", "log.old"},
	} {
		t.Run(name, func(t *testing.T) {
			from, o := copyOf(t, survivor, tt.dir), recovery.Options{Services: services, Dir: t.TempDir()}
			if tt.log != "" && tt.log != "log" {
				must(t, os.Rename(filepath.Join(from, "log"), filepath.Join(from, tt.log)))
				o.AllowDataLoss = true
			}
			_, err := recovery.Recover(o, []string{filepath.Join(from, tt.log)})
			must(t, err)
			wantDirectories(t, o.Dir, "/saved/logged")
		})
	}
	t.Run("corrupt log", func(t *testing.T) {
		from, o := copyOf(t, survivor, "data"), recovery.Options{Services: services, Dir: t.TempDir()}
		files, err := filepath.Glob(filepath.Join(from, "log", "*"))
		must(t, err)
		for _, name := range files {
			if b, _ := os.ReadFile(name); bytes.Contains(b, []byte("/saved")) {
				must(t, os.WriteFile(name, bytes.ReplaceAll(b, []byte("/saved"), []byte("/wrong")), 0o600))
			}
		}
		if _, err := recovery.Recover(o, []string{from}); !errors.Is(err, offline.ErrDataLoss) {
			t.Fatalf("without consent: %v", err)
		}
		o.AllowDataLoss = true
		_, err = recovery.Recover(o, []string{from})
		must(t, err)
		wantDirectories(t, o.Dir, "/saved")
	})
	t.Run("missing database", func(t *testing.T) {
		from, o := copyOf(t, survivor, "data"), recovery.Options{Services: services, Dir: t.TempDir(), AllowDataLoss: true}
		must(t, os.RemoveAll(filepath.Join(from, database.DirName)))
		if _, err := recovery.Recover(o, []string{from}); err == nil || !strings.Contains(err.Error(), "missing or incomplete") {
			t.Error(err)
		}
		if left, _ := os.ReadDir(o.Dir); len(left) > 0 {
			t.Errorf("%v are left", left)
		}
	})
	t.Run("target with a database", func(t *testing.T) {
		kept := copyOf(t, filepath.Join(survivor, database.DirName), database.DirName)
		if _, err := recovery.Recover(recovery.Options{Services: services, Dir: filepath.Dir(kept)}, []string{survivor}); err == nil || !database.HasRecords(vfs.OS(), kept) {
			t.Errorf("the database is replaced: %v", err)
		}
	})
	t.Run("target that never formed", func(t *testing.T) {
		for want, rebuild := range map[string]func(recovery.Options) error{
			"/saved":        func(o recovery.Options) error { _, err := recovery.Restore(o, backup); return err },
			"/saved/logged": func(o recovery.Options) error { _, err := recovery.Recover(o, []string{survivor}); return err },
		} {
			o := recovery.Options{Services: services, Dir: t.TempDir(), ServerID: 1}
			db, err := database.Open(database.Config{FS: vfs.OS(), Dir: filepath.Join(o.Dir, database.DirName), Logger: slog.New(slog.DiscardHandler)})
			must(t, err)
			must(t, errors.Join(db.Close(), rebuild(o)))
			wantDirectories(t, o.Dir, want)
		}
	})
}
