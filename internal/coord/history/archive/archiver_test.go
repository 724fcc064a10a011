package archive

import (
	"context"
	"errors"
	"math"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/history"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

func metric(t *testing.T, a *Archiver, name string) float64 {
	t.Helper()
	w := httptest.NewRecorder()
	a.Metrics().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	m := regexp.MustCompile(`(?m)^gopherwood_archive_` + name + ` (.*)$`).FindStringSubmatch(w.Body.String())
	if m == nil {
		t.Fatalf("no %s in:\n%s", name, w.Body)
	}
	v, err := strconv.ParseFloat(m[1], 64)
	must(t, err)
	return v
}

func TestGapsAndRebuildsBeginChains(t *testing.T) {
	r := newRig(t)
	r.backup()
	before := r.archive(2)[1]
	lost := r.change()
	r.oldest = r.change().zxid
	r.poll()
	r.backup()
	after := r.archive(1)[0]
	r.id = rebuilt
	r.poll()
	r.backup()
	last := r.archive(1)[0]

	for _, w := range []written{before, after, last} {
		r.restores(w.byTime(), w)
	}
	r.refuses(lost.byTime())
	r.refuses(lost.byZxid())
	r.isIntact(3)
	if text := r.verify().String(); strings.Count(text, "gap ") != 2 || !strings.Contains(text, "rebuilt") || metric(t, r.a, "gaps_total") != 2 {
		t.Error(text)
	}

	r.id = unrelated
	r.change()
	_, backupErr := r.a.backup(t.Context())
	if err := r.a.poll(t.Context()); !isRefusal(err) || !isRefusal(backupErr) || len(r.files(".part")) > 0 {
		t.Errorf("an unrelated ensemble: %v; %v", err, backupErr)
	}
	r.restores(nil, last)
}

func TestLastWritesAreArchivedWithoutAQuorum(t *testing.T) {
	r := newRig(t)
	r.backup()
	r.change()
	r.change()
	last := r.change()
	r.noQuorum = true
	if r.a.poll(t.Context()) == nil {
		t.Error("a poll without a quorum has succeeded")
	}
	r.restores(nil, last)
	r.refuses(atMs(r.nowMs))
}

func TestBackupAheadOfTheChanges(t *testing.T) {
	r := newRig(t)
	r.backup()
	lost, last := r.change(), r.change()
	_, err := r.a.backup(t.Context())
	must(t, err)
	r.restores(nil, last)
	r.refuses(lost.byZxid())
	r.isIntact(2)
}

// TestResumesAfterAnyInterruption cuts the power, and fills the disk, at each step of an archiver's work.
func TestResumesAfterAnyInterruption(t *testing.T) {
	// work stops at the first error, and returns the last write that is known to be archived.
	work := func(r *rig) (safe written, err error) {
		for range 2 {
			if _, err := r.a.backup(t.Context()); err != nil {
				return safe, err
			}
			r.rollOver()
			r.change()
			w := r.change()
			if err := r.a.poll(t.Context()); err != nil {
				return safe, err
			}
			safe = w
		}
		return safe, nil
	}
	resume := func(r *rig, safe written) {
		r.poll()
		r.backup()
		last := r.archive(1)[0]
		if report := r.verify(); len(report.Damage)+len(report.Notes) > 0 {
			t.Fatal(report)
		}
		if r.restores(nil, last); safe.zxid != 0 {
			r.restores(safe.byTime(), safe)
			r.isIntact(1)
		}
	}
	for step, failed := int64(0), true; failed; step++ {
		r := newRig(t)
		r.disk.CutPower(step)
		safe, err := work(r)
		r.disk, failed = r.disk.Crash(nil), err != nil
		if safe.zxid != 0 {
			r.restores(safe.byZxid(), safe)
		}
		r.open(r.disk)
		resume(r, safe)
	}
	for n, failed := 1, true; failed; n++ {
		r := newRig(t)
		must(t, r.a.Close())
		disk := vfstest.WithErrors(r.disk)
		r.open(disk)
		disk.Add(&vfstest.Rule{Ops: vfstest.OpCreate | vfstest.OpWrite | vfstest.OpSync | vfstest.OpRename | vfstest.OpSyncDir, Nth: n, Last: -1, Err: syscall.ENOSPC, Written: 20})
		safe, err := work(r)
		failed = err != nil
		disk.Clear()
		resume(r, safe)
	}
}

func TestDamagedEndIsNotContinued(t *testing.T) {
	r, all := threeBackups(t)
	must(t, r.disk.FlipBit(r.files(segmentSuffix)[2], headerBytes+3, 1))
	r.refuses(nil, "corrupt")
	r.open(r.disk)
	r.poll()
	r.backup()
	r.restores(nil, r.archive(1)[0])
	r.restores(all[4].byTime(), all[4])
	if metric(t, r.a, "verify_failures_total") != 1 || len(r.verify().Damage) != 1 {
		t.Error(r.verify())
	}
}

func TestDirectoryIsOwn(t *testing.T) {
	r := newRig(t)
	if _, err := Open(r.options(r.disk)); !errors.Is(err, vfs.ErrLocked) {
		t.Error("a second archiver:", err)
	}
	disk := vfstest.NewMem(1)
	must(t, errors.Join(disk.MkdirAll(archiveDir), vfs.WriteFile(disk, archiveDir+"/notes.txt", nil)))
	_, err := Open(r.options(disk))
	if names, _ := disk.List(archiveDir); err == nil || !strings.Contains(err.Error(), "notes.txt") || len(names) != 1 {
		t.Errorf("a foreign directory: %v, %v", err, names)
	}
}

func TestExpiryKeepsThePromisedTime(t *testing.T) {
	build := func() (*rig, []written) {
		r, all := threeBackups(t)
		r.open(r.disk)
		r.oldest = r.change().zxid
		r.poll()
		r.backup()
		return r, append(all, r.archive(3)...)
	}
	_, points := build()
	for i := range points {
		r, all := build()
		_, err := expire(r.disk, archiveDir, time.Duration(r.nowMs-all[i].timeMs)*time.Millisecond, time.Hour)
		must(t, err)
		for _, w := range all[i:] {
			r.restores(w.byTime(), w)
		}
		if got, want := len(r.files(backupSuffix)), 4-i/3; got != want || len(r.files(segmentSuffix)) > want+1 || len(r.verify().Damage) > 0 {
			t.Errorf("keeping from write %d on leaves %v:\n%v", i, r.files(""), r.verify())
		}
	}
	r, all := build()
	must(t, r.disk.FlipBit(r.files(backupSuffix)[3], 300, 1))
	if removed, err := expire(r.disk, archiveDir, time.Second, time.Hour); err == nil || len(removed) > 0 {
		t.Errorf("with the last backup damaged: %v, %v", removed, err)
	}
	r.restores(all[0].byZxid(), all[0])
}

func TestRun(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.a.o.Every = 10 * time.Minute
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- r.a.Run(ctx) }()
		pass := func(d time.Duration, backups int, lag time.Duration) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			var taken int
			r.set(func() { taken = r.backups })
			if got := metric(t, r.a, "lag_seconds"); taken != backups || math.Abs(got-lag.Seconds()) > pollInterval.Seconds() {
				t.Fatalf("%d backups and a lag of %v s, want %d and %v", taken, got, backups, lag)
			}
		}
		pass(time.Minute, 1, 0)
		w := r.change()
		pass(pollInterval, 1, 0)
		r.restores(nil, w)
		pass(10*time.Minute, 2, 0)

		r.set(func() { r.down = errors.New("unreachable") })
		pass(time.Minute, 2, time.Minute)
		lost := r.change()
		r.set(func() { r.down, r.oldest = nil, lost.zxid })
		pass(5*time.Second, 3, 0)

		lost = r.change()
		r.set(func() {
			r.oldest, r.unreachable = lost.zxid, []*history.ServerError{{Addr: "a", Err: errors.New("down")}}
		})
		pass(gapPatience-pollInterval, 3, gapPatience-pollInterval)
		pass(5*time.Second, 4, 0)
		stop()
		must(t, errors.Join(<-done, r.a.Close()))
		if r.isIntact(3); metric(t, r.a, "verify_failures_total") != 0 || len(r.files(segmentSuffix)) != 3 {
			t.Error(r.files(""))
		}

		r.open(r.disk)
		r.down = refusedf("no permission")
		if err := r.a.Run(t.Context()); !isRefusal(err) {
			t.Error("a refusal at the start:", err)
		}
	})
}
