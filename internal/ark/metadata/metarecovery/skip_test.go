package metarecovery

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/offline"
)

// idOf finds a command in a directory's log.
func idOf(t *testing.T, dir string, data []byte) []fsm.CommandID {
	t.Helper()
	log, err := offline.ReadLog(dir, 0, offline.MaxLogEntries)
	must(t, err)
	for _, e := range log.Entries {
		for _, c := range e.Commands {
			if slices.Equal(c.Data, data) {
				return []fsm.CommandID{log.IDOf(e.Index, c)}
			}
		}
	}
	t.Fatalf("the log lacks %q", data)
	return nil
}

func TestArkSkipsACommand(t *testing.T) {
	dir := t.TempDir()
	m := startArk(t, dir)
	_, err := m.Replica().Do(t.Context(), codec.Append(nil, &wire.Command{Op: wire.OpBootstrap, ID: 5}))
	must(t, err)
	m.session = m.do(wire.OpOpenSession, "").Session
	m.do(wire.OpMkdir, "/saved")
	must(t, m.Replica().Snapshot(t.Context()))
	m.do(wire.OpMkdir, "/logged")
	// A server would refuse to propose this, as it lacks its Server.
	poison := codec.Append(nil, &wire.Command{Op: wire.OpRegisterServer})
	_, _ = m.Replica().Do(t.Context(), poison)
	failure, ok := errors.AsType[*fsm.Error](m.Replica().Err())
	if m.Close(); !ok || failure.Command != idOf(t, dir, poison)[0] {
		t.Fatalf("the server has stopped with %v", m.Replica().Err())
	}

	o := recovery.Options{Services: services, Dir: filepath.Join(t.TempDir(), "new"), Skip: idOf(t, dir, poison), AllowDataLoss: true}
	_, err = recovery.Recover(o, []string{dir})
	must(t, err)
	wantDirectories(t, o.Dir, "/saved/logged")
}
