package recovery

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/codec"
	"gopherwood/internal/ark/wire"
	"gopherwood/replica"
)

// idOf finds a command in a directory's log.
func idOf(t *testing.T, dir string, data []byte) []replica.CommandID {
	t.Helper()
	log, err := replica.ReadLog(dir, 0, replica.MaxLogEntries)
	must(t, err)
	for _, e := range log.Entries {
		for _, c := range e.Commands {
			if slices.Equal(c.Data, data) {
				return []replica.CommandID{c.ID}
			}
		}
	}
	t.Fatalf("the log lacks %q", data)
	return nil
}

func TestCoordinationServiceSkipsACommand(t *testing.T) {
	poison := []byte{0xff}
	from := []string{survivor(t, t.TempDir(), slices.Insert(lockAndData(), 1, poison)...)}
	o := Options{Dir: t.TempDir(), Skip: idOf(t, from[0], poison)}
	if _, err := Recover(o, from); !errors.Is(err, replica.ErrDataLoss) {
		t.Errorf("without consent: %v", err)
	}
	o.AllowDataLoss = true
	report, err := Recover(o, from)
	must(t, err)
	if report.Tree.SessionsEnded != 1 || !strings.Contains(report.String(), "other results") {
		t.Error(report)
	}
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
	failure, ok := errors.AsType[*replica.MachineError](m.Replica().Err())
	if m.Close(); !ok || failure.Command != idOf(t, dir, poison)[0] {
		t.Fatalf("the server has stopped with %v", m.Replica().Err())
	}

	o := Options{Dir: filepath.Join(t.TempDir(), "new"), Skip: idOf(t, dir, poison), AllowDataLoss: true}
	_, err = Recover(o, []string{dir})
	must(t, err)
	wantDirectories(t, o.Dir, "/saved/logged")
}
