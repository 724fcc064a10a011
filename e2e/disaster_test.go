package e2e

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
)

// TestRunbook executes every code block of docs/operations/backup-restore.md while go-zookeeper clients write.
func TestRunbook(t *testing.T) {
	needGopherwood(t)
	book := readRunbook(t)
	scenarios := []struct {
		name string
		run  func(*testing.T, *runbook)
	}{
		{"one-disk", oneDiskLost},
		{"quorum-follower-survives", quorumLoss{from: target()}.run},
		{"quorum-follower-killed", quorumLoss{from: target(), killSurvivor: true, earlyReturn: true}.run},
		{"quorum-leader-killed", quorumLoss{from: target(), killSurvivor: true, survivorLeads: true}.run},
		{"skip-command", commandSkipped},
		{"everything", everythingLost},
		{"point-in-time", pointInTime},
		{"deleted-znodes", znodesDeleted},
	}
	finished := 0
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			s.run(t, book)
			finished++
		})
	}
	if finished < len(scenarios) { // failed, or filtered by -run
		return
	}
	for at, script := range book.blocks {
		if !book.ran[at] {
			t.Errorf("block %d under %q is never run:\n%s", at.block, at.heading, script)
		}
	}
	t.Logf("FIGURE runbook: %d of %d blocks executed", len(book.ran), len(book.blocks))
}

func oneDiskLost(t *testing.T, book *runbook) {
	in := newIncident(t, book, target())
	s := in.Servers[0]
	makeLeader(t, in.Servers, s)
	s.Kill()
	noError(t, os.RemoveAll(filepath.Join(s.DataDir(), "log")))
	in.do(stepSetAside, s)
	in.do(stepRejoin, s)
	in.untilHealthy(stepRejoinDoctor)
	in.Servers[2].Kill() // the quorum now needs the new disk
	in.load.verifyKept(in.Servers[:2])
}

// quorumLoss destroys servers 2 and 3, and recovers from server 1.
type quorumLoss struct {
	from          ensemble.Target // what runs before the loss
	survivorLeads bool
	killSurvivor  bool // with SIGKILL, together with server 2
	earlyReturn   bool // the old disks return before new ones have joined, instead of after
}

func (q quorumLoss) run(t *testing.T, book *runbook) {
	in := newIncident(t, book, q.from)
	survivor, lost := in.Servers[0], in.Servers[1:]
	q.kill(in)
	oldDisks := []string{removeDisk(t, lost[0]), removeDisk(t, lost[1])}
	for _, s := range in.Servers {
		noError(t, s.Use(target()))
	}

	shows(t, "the dry run", in.do(stepCompare, survivor), "TERM", "INDEX", "May be missing")
	in.do(stepSetAside, survivor)
	source := filepath.Join(survivor.DataDir(), "old")
	before := fingerprint(t, source)
	in.do(stepRecover, survivor)
	writes := in.load.acknowledged()
	in.do(stepStart, survivor)
	if q.earlyReturn {
		_, err := survivor.WaitServing(t.Context())
		noError(t, err)
		in.returnFenced(lost, oldDisks)
		in.do(stepSetAside, lost...)
		// The last leader may have logged writes that were never acknowledged. doctor reports those until they are given up.
		noError(t, os.RemoveAll(filepath.Join(lost[0].DataDir(), "old")))
	}
	in.do(stepStart, lost...)
	in.untilHealthy(stepDoctor)
	in.do(stepBackup, survivor)
	if !q.earlyReturn {
		lost[0].Kill()
		lost[1].Kill()
		newDisks := []string{removeDisk(t, lost[0]), removeDisk(t, lost[1])}
		in.returnFenced(lost, oldDisks)
		insertDisk(t, lost[0], newDisks[0])
		insertDisk(t, lost[1], newDisks[1])
		in.do(stepStart, lost...)
		in.untilHealthy(stepDoctor)
	}

	in.load.verifyExpired(in.Servers, writes)
	_, last, err := goConnect(t, survivor.Addr(), nil).Get("/writes/" + writes[len(writes)-1])
	noError(t, err)
	in.createAbove("/recovered", last.Czxid)
	equal(t, in.Ensemble)
	if after := fingerprint(t, source); !maps.Equal(before, after) {
		t.Errorf("the source has changed from\n%v\nto\n%v", before, after)
	}
}

// kill ends server 3 first. Every later acknowledgement needs the survivor's disk, and a Raft log has no gaps. So the
// survivor holds every write that was ever acknowledged, and the test need not ask it.
func (q quorumLoss) kill(in *incident) {
	t, survivor, leader := in.t, in.Servers[0], in.Servers[1]
	if q.survivorLeads {
		leader = survivor
	}
	makeLeader(t, in.Servers, leader)
	in.snapshot(survivor) // recovery has to combine it with the log
	in.Servers[2].Kill()
	in.load.advance()
	if q.killSurvivor {
		in.KillAll()
		return
	}
	in.do(stepBackup, survivor)
	before := fingerprint(t, in.dir)
	in.Servers[1].Kill()
	out, err := in.try(stepBackup, survivor)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 8 {
		t.Errorf("backup without a quorum: %v, want exit code 8", err)
	}
	shows(t, "backup without a quorum", out, "cluster recover")
	if !maps.Equal(before, fingerprint(t, in.dir)) {
		t.Error("the failed backup has changed the earlier one, or left a file")
	}
}

// returnFenced starts a majority of the old ensemble together, and expects each server to stop by itself.
func (in *incident) returnFenced(servers []*ensemble.Server, disks []string) {
	t := in.t
	t.Helper()
	for i, s := range servers {
		insertDisk(t, s, disks[i])
	}
	in.do(stepStart, servers...)
	for _, s := range servers {
		poll.NoError(t, "fencing", func() error {
			if s.Running() {
				return fmt.Errorf("server %d still runs with its old data", s.ID)
			}
			return nil
		})
		awaitLog(t, s, "fenced: its ensemble was replaced")
		if _, err := os.Stat(filepath.Join(s.DataDir(), "FENCED")); err != nil || s.ExitCode() <= 0 {
			t.Errorf("fenced server %d: exit code %d, %v", s.ID, s.ExitCode(), err)
		}
	}
}

// everythingLost restores one backup twice, on different servers.
func everythingLost(t *testing.T, book *runbook) {
	in := newIncident(t, book, target())
	writes := in.load.acknowledged()
	in.do(stepBackup, in.Servers[0])
	in.do(stepVerifyBackup, in.Servers[0])
	in.load.advance()
	zxid := in.createAbove("/after-backup", 0)
	for i, first := range in.Servers[:2] {
		in.KillAll()
		for _, s := range in.Servers {
			removeDisk(t, s)
		}
		shows(t, "the dry run", in.do(stepCheckBackup, first), "ensemble", "znodes")
		in.do(stepSetAside, in.Servers...)
		in.do(stepRestore, first)
		in.do(stepStart, first, in.Servers[1-i], in.Servers[2])
		in.untilHealthy(stepDoctor)
		zxid = in.createAbove("/after-backup", zxid) // fails unless it was rolled back
		in.load.verifyExpired(in.Servers, writes)
	}
}

// znodesDeleted finds a znode in the oldest retained snapshot, and then rolls the ensemble back to that.
func znodesDeleted(t *testing.T, book *runbook) {
	const path = "/precious"
	in := newIncident(t, book, target())
	s := in.Servers[0]
	writes := in.load.acknowledged()
	conn := goConnect(t, s.Addr(), nil)
	goCreate(t, conn, path, 0)
	in.snapshot(s)
	noError(t, conn.Delete(path, -1))
	conn.Close()
	for range 2 {
		in.load.advance()
		in.snapshot(s)
	}
	var snapshots []string
	poll.NoError(t, "three retained snapshots", func() error { // older ones are purged in the background
		out, err := in.try(stepListSnapshots, s)
		if snapshots = regexp.MustCompile(`(?m)/.*\.snap$`).FindAllString(out, -1); len(snapshots) != 3 {
			return errors.New(out)
		}
		return err
	})
	holds := func(addr string) {
		t.Helper()
		if data, _, err := goConnect(t, addr, nil).Get(path); err != nil || string(data) != path {
			t.Errorf("%s at %s: %q, %v", path, addr, data, err)
		}
	}
	holds(in.serveScratch(stepOpenSnapshot, s, "SNAPSHOT="+snapshots[0]))
	in.load.advance() // the standalone server has not disturbed the ensemble
	restore := in.shell(s, in.replace(stepImportSubtree, "/app", path))
	restore.Env = append(restore.Env, "SNAPSHOT="+snapshots[0], "GOPHERWOOD_SERVER="+s.Addr())
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("the import: %v\n%s", err, out)
	}
	holds(s.Addr())
	conn = goConnect(t, s.Addr(), nil)
	noError(t, conn.Delete(path, -1))
	conn.Close()

	zxid := in.createAbove("/after-snapshot", 0)
	source := `"$DATA"/old/log/` + filepath.Base(snapshots[0])
	in.do(stepSetAside, in.Servers...)
	out, err := in.shell(s, in.replace(stepRestore, "backup.gw", source)).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 10 {
		t.Fatalf("a restore beside newer data: %v, want exit code 10\n%s", err, out)
	}
	in.do(stepGoBack, in.Servers...)
	in.do(stepStart, in.Servers...)
	in.untilHealthy(stepDoctor)
	in.load.verifyKept(in.Servers)
	last := in.load.acknowledged()

	in.do(stepSetAside, in.Servers...)
	script := in.replace(stepRestore, "backup.gw", source+" --allow-data-loss")
	if out, err := in.shell(s, script).CombinedOutput(); err != nil {
		t.Fatalf("%s%v\n%s", script, err, out)
	}
	in.do(stepStart, in.Servers...)
	in.untilHealthy(stepDoctor)
	poll.NoError(t, "the doctor's warning", func() error {
		if out := in.do(stepDoctor, s); !strings.Contains(out, "old holds") {
			return errors.New(out)
		}
		return nil
	})
	if _, _, err := goConnect(t, in.serveScratch(stepOpenLeftBehind, s), nil).Get("/after-snapshot"); err != nil {
		t.Errorf("the data that was left behind: %v", err)
	}
	holds(in.Servers[2].Addr())
	in.createAbove("/after-snapshot", zxid)
	in.load.verifyExpired(in.Servers, writes)

	if out, err := in.try(stepGoBack, s); err == nil || !strings.Contains(out, "zxids could repeat") {
		t.Fatalf("going back after a start: %v\n%s", err, out)
	}
	in.do(stepSetAside, in.Servers...)
	in.do(stepResume, s)
	in.do(stepStart, in.Servers...)
	in.untilHealthy(stepDoctor)
	if found, _, err := goConnect(t, in.Servers[2].Addr(), nil).Exists(path); found || err != nil {
		t.Errorf("%s after continuing from the data that was left behind: exists %v, %v", path, found, err)
	}
	in.load.verify(in.Servers, last, 0)
}

// replace returns a block with one of its example values replaced.
func (in *incident) replace(at step, example, value string) string {
	in.t.Helper()
	before, after, found := strings.Cut(in.book.take(in.t, at), example)
	if !found {
		in.t.Fatalf("no %q in:\n%s", example, before)
	}
	return before + value + after
}

// serveScratch runs the runbook's standalone server on a free port until the test ends, and returns its address.
func (in *incident) serveScratch(at step, s *ensemble.Server, env ...string) string {
	t := in.t
	port, err := socktest.FreePort()
	noError(t, err)
	noError(t, os.WriteFile(filepath.Join(in.dir, "password"), []byte("secret\n"), 0o600))
	script := in.book.take(t, at) + in.replace(stepServeScratch, "2281", fmt.Sprint(port))
	cmd := in.shell(s, strings.ReplaceAll(script, "scratch", fmt.Sprint("scratch-", port)))
	var out strings.Builder
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Env, env...), &out, &out
	noError(t, cmd.Start())
	t.Cleanup(func() {
		if err := cmd.Wait(); t.Failed() {
			t.Logf("the standalone server: %v\n%s", err, &out)
		}
	})
	return fmt.Sprint("127.0.0.1:", port)
}

func (in *incident) snapshot(s *ensemble.Server) {
	in.t.Helper()
	_, err := clusterCommand(in.t, []*ensemble.Server{s}, "snapshot")
	noError(in.t, err)
}

// createAbove creates a znode and returns its zxid, which must be above an earlier one.
func (in *incident) createAbove(path string, earlier int64) int64 {
	in.t.Helper()
	conn := goConnect(in.t, in.Connect(), nil)
	defer conn.Close()
	zxid := goCreate(in.t, conn, path, 0)
	if zxid <= earlier {
		in.t.Errorf("zxid %#x follows %#x", zxid, earlier)
	}
	return zxid
}

// fingerprint returns the hash of each file below dir.
func fingerprint(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	noError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		files[path] = fmt.Sprintf("%x", sha256.Sum256(data))
		return err
	}))
	return files
}
