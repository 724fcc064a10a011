package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/treerecovery"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
)

var (
	stepArchive       = step{"Archive continuously", 1}
	stepVerifyArchive = step{"Archive continuously", 2}
	stepRestoreAt     = step{"Restore to a point in time", 2}
	stepCheckPoint    = step{"Restore to a point in time", 1}
)

// pointInTime archives an ensemble under load while its leader and the archiver are killed. It then destroys all servers,
// restores to a zxid and to a time, and compares both states with the writers' own records.
func pointInTime(t *testing.T, book *runbook) {
	in := newIncident(t, book, target())
	first := in.Servers[0]
	archive := filepath.Join(in.dir, "archive")
	record := startRecordedWriters(t, in.Connect())
	archiver := in.startArchiver()
	archiver.await("last_backup_timestamp_seconds", 1)

	leader, err := in.Leader()
	noError(t, err)
	leader.Kill()
	record.advance()
	poll.NoError(t, "a restorable time", func() error {
		if _, stdout, stderr := runTool(t, "cluster", "archive", archive, "--verify", "--json"); !strings.Contains(stdout, `"until"`) {
			return errors.New(stdout + stderr)
		}
		return nil
	})
	writes, at := in.load.acknowledged(), time.Now()
	record.advance()
	archiver.end(syscall.SIGKILL)
	archiver = in.startArchiver()
	archiver.await("last_backup_timestamp_seconds", 1)
	record.advance()
	zxid := record.advance()
	last := record.stop()
	archiver.await("last_success_timestamp_seconds", float64(time.Now().UnixMilli()+1)/1000)
	in.KillAll()
	destroyed := time.Now()
	for _, s := range in.Servers {
		removeDisk(t, s)
	}

	byZxid := t.TempDir()
	if code, stdout, stderr := runTool(t, "cluster", "restore", archive, "--at", fmt.Sprint(zxid), "--data-dir", byZxid, "--id", "1"); code != 0 {
		t.Fatalf("restore to zxid %#x: exit code %d\n%s%s", zxid, code, stdout, stderr)
	}
	state, err := treerecovery.ReadData(byZxid, tree.Options{})
	noError(t, err)
	record.compare(func(s *zk.Stat) bool { return s.Mzxid <= zxid }, func(path string) ([]byte, int64) {
		data, stat, _ := state.Get(path, nil)
		return data, stat.Mzxid
	})
	if code, _, stderr := runTool(t, "cluster", "restore", archive, "--at", time.Now().Add(time.Second).Format(time.RFC3339Nano), "--dry-run"); code != 1 || !strings.Contains(stderr, "ranges") {
		t.Errorf("restore to a time after the loss: exit code %d, %s", code, stderr)
	}

	for _, block := range []step{stepCheckPoint, stepRestoreAt} {
		script := in.replace(block, `"2026-01-02 14:30 UTC"`, at.Format(time.RFC3339Nano))
		if out, err := in.shell(first, script).CombinedOutput(); err != nil {
			t.Fatalf("%s%v\n%s", script, err, out)
		}
	}
	in.do(stepStart, in.Servers...)
	in.untilHealthy(stepDoctor)
	conn := goConnect(t, in.Connect(), nil)
	record.compare(func(s *zk.Stat) bool { return s.Mtime <= at.UnixMilli() }, func(path string) ([]byte, int64) {
		data, stat, err := conn.Get(path)
		noError(t, err)
		return data, stat.Mzxid
	})
	in.createAbove("/restored", last)
	in.load.verifyExpired(in.Servers, writes)

	archiver.await("last_backup_timestamp_seconds", float64(destroyed.UnixMilli())/1000)
	if archiver.end(syscall.SIGTERM) != nil {
		t.Error("the archiver has not stopped cleanly")
	}
	shows(t, "the verification", in.do(stepVerifyArchive, first), "the ensemble was rebuilt", "intact", "rolled forward: 1")
}

// archiverProcess is the runbook's archiver.
type archiverProcess struct {
	t       *testing.T
	cmd     *exec.Cmd
	metrics string
}

func (in *incident) startArchiver() *archiverProcess {
	t := in.t
	port, err := socktest.FreePort()
	noError(t, err)
	a := &archiverProcess{t: t, metrics: fmt.Sprint("127.0.0.1:", port)}
	a.cmd = in.shell(in.Servers[0], strings.Replace(in.replace(stepArchive, ":9180", a.metrics), "gopherwood", `exec "$TEST_BINARY"`, 1))
	var log bytes.Buffer
	a.cmd.Stdout, a.cmd.Stderr = &log, &log
	noError(t, a.cmd.Start())
	t.Cleanup(func() {
		if _ = a.end(syscall.SIGKILL); t.Failed() {
			t.Logf("the archiver's log:\n%s", &log)
		}
	})
	return a
}

func (a *archiverProcess) end(signal syscall.Signal) error {
	if a.cmd.ProcessState != nil {
		return nil
	}
	return errors.Join(a.cmd.Process.Signal(signal), a.cmd.Wait())
}

// await returns once a metric has reached a value.
func (a *archiverProcess) await(metric string, atLeast float64) {
	a.t.Helper()
	line := regexp.MustCompile(`(?m)^gopherwood_archive_` + metric + ` (.*)$`)
	poll.NoError(a.t, metric, func() error {
		response, err := http.Get("http://" + a.metrics + "/metrics")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		if m := line.FindSubmatch(body); m != nil {
			if value, _ := strconv.ParseFloat(string(m[1]), 64); value >= atLeast {
				return nil
			}
		}
		return fmt.Errorf("not yet at %f:\n%s", atLeast, body)
	})
}

// recordedWriters each count up in a znode, and keep the Stat of every write, also of those whose reply was lost.
type recordedWriters struct {
	t  *testing.T
	wg sync.WaitGroup

	mu      sync.Mutex
	stats   [3][]*zk.Stat // by writer and version
	stopped bool
}

func counterPath(writer int) string { return fmt.Sprint("/counter-", writer) }

func startRecordedWriters(t *testing.T, connect string) *recordedWriters {
	w := &recordedWriters{t: t}
	t.Cleanup(w.wg.Wait) // after the connections are closed
	for i := range w.stats {
		conn := goConnect(t, connect, nil)
		goCreate(t, conn, counterPath(i), 0)
		w.wg.Go(func() { w.write(i, conn) })
	}
	w.advance()
	return w
}

func (w *recordedWriters) write(i int, conn *zk.Conn) {
	for version, stopped := int32(0), false; !stopped && w.t.Context().Err() == nil; time.Sleep(goLoadPause) {
		stat, err := conn.Set(counterPath(i), fmt.Append(nil, version+1), version)
		if errors.Is(err, zk.ErrBadVersion) { // an earlier attempt has succeeded
			_, stat, err = conn.Get(counterPath(i))
		}
		if err == nil && stat.Version == version+1 {
			w.mu.Lock()
			w.stats[i], version, stopped = append(w.stats[i], stat), stat.Version, w.stopped
			w.mu.Unlock()
		}
	}
}

// progress returns how many writes each writer has made, and the last zxid among them.
func (w *recordedWriters) progress() (counts [3]int, zxid int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, stats := range w.stats {
		if counts[i] = len(stats); len(stats) > 0 {
			zxid = max(zxid, stats[len(stats)-1].Mzxid)
		}
	}
	return counts, zxid
}

// advance waits for more writes of every writer, and returns the last zxid from before them.
func (w *recordedWriters) advance() int64 {
	w.t.Helper()
	before, zxid := w.progress()
	poll.NoError(w.t, "recorded writes", func() error {
		now, _ := w.progress()
		for i := range now {
			if now[i] < before[i]+goLoadStep {
				return fmt.Errorf("writer %d makes no progress", i)
			}
		}
		return nil
	})
	return zxid
}

// stop returns the last zxid.
func (w *recordedWriters) stop() int64 {
	w.mu.Lock()
	w.stopped = true
	w.mu.Unlock()
	w.wg.Wait()
	_, zxid := w.progress()
	return zxid
}

// compare checks that each znode is as its last included write left it.
func (w *recordedWriters) compare(included func(*zk.Stat) bool, get func(path string) (data []byte, mzxid int64)) {
	w.t.Helper()
	for i, stats := range w.stats {
		var want *zk.Stat
		for _, s := range stats {
			if included(s) {
				want = s
			}
		}
		if data, mzxid := get(counterPath(i)); string(data) != fmt.Sprint(want.Version) || mzxid != want.Mzxid || want == stats[len(stats)-1] {
			w.t.Errorf("%s is %q from zxid %#x, want %d of %d from %#x", counterPath(i), data, mzxid, want.Version, len(stats), want.Mzxid)
		}
	}
}
