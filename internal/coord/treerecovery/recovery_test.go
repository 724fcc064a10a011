package treerecovery

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs"
	"gopherwood/zk"
)

var services = []recovery.Service{Service(tree.Options{})}

// recorder takes any command. Like an older version's, its directories don't say whose they are (see survivor).
type recorder struct{ commands int }

func (r *recorder) Apply(replica.Command) any   { r.commands++; return nil }
func (r *recorder) View() (replica.View, error) { return nil, errors.ErrUnsupported }
func (r *recorder) Restore(io.Reader) error     { return errors.ErrUnsupported }

// survivor appends commands to the log in dir.
func survivor(t *testing.T, dir string, commands ...[]byte) string {
	t.Helper()
	r, err := replica.Start(replica.Config{Dir: dir, ServerID: 2, Logger: slog.New(slog.DiscardHandler)}, &recorder{})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range commands {
		if _, err := r.Do(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(r.Close(), os.Remove(filepath.Join(dir, "local"))); err != nil {
		t.Fatal(err)
	}
	return dir
}

// lockAndData opens a session that creates an ephemeral and a persistent node.
func lockAndData() (commands [][]byte) {
	commands = append(commands, (&tree.Command{Kind: tree.KindCreateSession, Session: 7, Timeout: 4000}).Append(nil))
	for path, mode := range map[string]zk.CreateMode{"/lock": zk.ModeEphemeral, "/data": zk.ModePersistent} {
		op := tree.Op{Code: zk.OpCreate, Path: path, Mode: mode, ACL: []zk.ACL{{Perms: zk.PermAll, ID: zk.WorldAnyone}}}
		commands = append(commands, (&tree.Command{Kind: tree.KindWrite, Session: 7, Ops: []tree.Op{op}}).Append(nil))
	}
	return commands
}

func TestRecoverEndsSessionsAndKeepsData(t *testing.T) {
	dir := t.TempDir()
	from := []string{survivor(t, filepath.Join(dir, "old"), lockAndData()...)}
	report, err := recovery.Recover(recovery.Options{Services: services, Dir: dir, DryRun: true}, from)
	if left, _ := os.ReadDir(dir); err != nil || len(left) != 1 || report.Tree.SessionsEnded != 1 {
		t.Fatalf("dry run: %v, %v, %v", report, left, err)
	}
	if _, err := recovery.Recover(recovery.Options{Services: services, Dir: dir}, from); err != nil {
		t.Fatal(err)
	}
	state, err := ReadData(dir, tree.Options{})
	if err != nil {
		t.Fatal(err)
	}
	_, _, _, locked := state.WatchState("/lock")
	_, changed, _, kept := state.WatchState("/data")
	if id, _ := os.ReadFile(filepath.Join(dir, "myid")); locked || !kept || changed < 1<<50 || state.SessionCount() != 0 || string(id) != "2\n" {
		t.Errorf("lock %v, data %v, changed at %#x, %d sessions, myid %q", locked, kept, changed, state.SessionCount(), id)
	}
}

func TestRecoverChoosesAmongAnotherServicesSurvivors(t *testing.T) {
	ahead, behind := survivor(t, t.TempDir(), []byte("one")), t.TempDir()
	if err := os.CopyFS(behind, os.DirFS(ahead)); err != nil {
		t.Fatal(err)
	}
	survivor(t, ahead, []byte("two"))
	o := recovery.Options{Services: services, Dir: t.TempDir()}
	for want, sources := range map[string][]string{
		"--id":                {behind, ahead},
		"different ensembles": {ahead, survivor(t, t.TempDir(), []byte("other"))},
		"holds no data":       {ahead, t.TempDir()},
		"stays unchanged":     {o.Dir},
	} {
		if _, err := recovery.Recover(o, sources); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	o.ServerID = 1
	if report, err := recovery.Recover(o, []string{behind, ahead}); err != nil || report.Chosen != ahead || report.Tree != nil {
		t.Fatal(report, err)
	}
	var sm recorder
	if _, err := offline.Read(o.Dir, &sm); err != nil || sm.commands != 2 {
		t.Errorf("%d commands, %v", sm.commands, err)
	}
}

func TestRecoverRefusesALogThatItCannotReadWhole(t *testing.T) {
	from := survivor(t, t.TempDir(), append(lockAndData(), []byte{0xff})...)
	if _, err := recovery.Recover(recovery.Options{Services: services, Dir: t.TempDir()}, []string{from}); err == nil || !strings.Contains(err.Error(), "can't read entry") {
		t.Error(err)
	}
}

func TestRestoreLeavesOtherStatesAlone(t *testing.T) {
	for _, state := range []string{"", "x", "another service's state"} {
		var changed bytes.Buffer
		var c offline.RestoreConfig
		beginHistory(tree.Options{}, &c, &recovery.Summary{})
		if err := c.Change(offline.BackupInfo{}, strings.NewReader(state), &changed); err != nil || changed.String() != state {
			t.Errorf("%q became %q, %v", state, &changed, err)
		}
	}
}

func TestRestoreWarnsOtherServicesOfTheirDatabases(t *testing.T) {
	for machine, want := range map[string]bool{"*main.Store": true, "*server.Server": false, "": false} {
		if text := recovery.DescribeRestore(recovery.Options{Services: services}, &recovery.Summary{BackupInfo: offline.BackupInfo{Machine: machine}}); strings.Contains(text, "database") != want {
			t.Errorf("%q: %s", machine, text)
		}
	}
}

// Backups are taken and restored in any order, with a million writes a second in between.
func TestZxidsNeverGoBack(t *testing.T) {
	type backup struct {
		zxid int64
		at   time.Time
	}
	chance := rand.New(rand.NewPCG(1, 2))
	now, zxid := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), int64(40<<32)
	var backups []backup
	for range 1000 {
		backups = append(backups, backup{zxid, now})
		ms := 1 + chance.Int64N(1<<chance.IntN(28))
		now, zxid = now.Add(time.Duration(ms)*time.Millisecond), zxid+ms*1000
		b := backups[chance.IntN(len(backups))]
		next := zxidFloor(b.zxid, b.at, now)
		if next <= zxid || next >= 1<<53 {
			t.Fatalf("%#x after %#x", next, zxid)
		}
		zxid = next + 1
	}
	if next := zxidFloor(zxid, now, now.Add(-time.Hour)); next < zxid+1<<32 {
		t.Errorf("with a clock that is behind: %#x after %#x", next, zxid)
	}
}

func TestSurvivorThatIsPassedOverMayTakeConsent(t *testing.T) {
	ahead, fenced := survivor(t, t.TempDir(), []byte("one")), t.TempDir()
	if err := errors.Join(os.CopyFS(fenced, os.DirFS(ahead)), os.WriteFile(filepath.Join(fenced, "FENCED"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	o := recovery.Options{Services: services, Dir: t.TempDir(), ServerID: 1}
	if _, err := recovery.Recover(o, []string{fenced, ahead}); !errors.Is(err, offline.ErrDataLoss) {
		t.Errorf("without consent: %v", err)
	}
	o.AllowDataLoss = true
	if report, err := recovery.Recover(o, []string{fenced, ahead}); err != nil || report.Chosen != ahead {
		t.Errorf("with consent: %v", err)
	}
}

func TestRecoverRespectsTheTargetsIDAndOwner(t *testing.T) {
	from, o := []string{survivor(t, t.TempDir(), []byte("one"))}, recovery.Options{Services: services, Dir: t.TempDir(), ServerID: 1}
	owner := cmp.Or(os.Geteuid(), 1000)
	if err := errors.Join(recovery.WriteMyID(vfs.OS(), o.Dir, 3), os.Chown(o.Dir, owner, -1)); err != nil {
		t.Fatal(err)
	}
	if _, err := recovery.Recover(o, from); err == nil || !strings.Contains(err.Error(), "says 3") {
		t.Errorf("with another ID: %v", err)
	}
	o.ServerID = 0
	if report, err := recovery.Recover(o, from); err != nil || *report.Server != 3 {
		t.Fatal(err)
	}
	for _, name := range []string{"myid", "identity", "log/watermark"} {
		if info, err := os.Stat(filepath.Join(o.Dir, name)); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != owner {
			t.Errorf("%s does not belong to user %d (%v)", name, owner, err)
		}
	}
}

// idOf finds a command in a directory's log.
func idOf(t *testing.T, dir string, data []byte) []fsm.CommandID {
	t.Helper()
	log, err := offline.ReadLog(dir, 0, offline.MaxLogEntries)
	if err != nil {
		t.Fatal(err)
	}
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

func TestCoordinationServiceSkipsACommand(t *testing.T) {
	poison := []byte{0xff}
	from := []string{survivor(t, t.TempDir(), slices.Insert(lockAndData(), 1, poison)...)}
	o := recovery.Options{Services: services, Dir: t.TempDir(), Skip: idOf(t, from[0], poison)}
	if _, err := recovery.Recover(o, from); !errors.Is(err, offline.ErrDataLoss) {
		t.Errorf("without consent: %v", err)
	}
	o.AllowDataLoss = true
	report, err := recovery.Recover(o, from)
	if err != nil {
		t.Fatal(err)
	}
	if report.Tree.SessionsEnded != 1 || !strings.Contains(report.String(), "other results") {
		t.Error(report)
	}
}
