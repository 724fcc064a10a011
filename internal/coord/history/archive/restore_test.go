package archive

import (
	"errors"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/offline"
	"gopherwood/zk"
)

// threeBackups returns a stopped archive with a backup and a new file before every three changes.
func threeBackups(t *testing.T) (*rig, []written) {
	r := newRig(t)
	var all []written
	for i := range 3 {
		if r.backup(); i > 0 {
			r.rollOver()
		}
		all = append(all, r.archive(3)...)
	}
	must(t, r.a.Close())
	return r, all
}

func TestEveryPointIsRestored(t *testing.T) {
	r, all := threeBackups(t)
	for i, w := range all {
		if got := r.restores(w.byZxid(), w); int64(got.Zxid) != w.zxid || got.Transactions > 3 {
			t.Errorf("zxid %#x: %+v", w.zxid, got)
		}
		r.restores(w.byTime(), w)
		if i > 0 {
			r.restores(atMs(w.timeMs-1), all[i-1])
		}
	}
	last := all[len(all)-1]
	if got := r.restores(nil, last); int64(got.Time) != r.nowMs || len(got.Warnings) > 0 {
		t.Errorf("the latest point: %+v", got)
	}
	covered := r.verify().Ranges[0].String()
	for _, at := range []*change.Moment{atMs(r.nowMs + 1), atMs(startMs + 9999), {Zxid: last.zxid + 1}, {Zxid: 1}} {
		r.refuses(at, covered)
	}
	if report := r.verify(); report.Compared != 2 || len(report.Ranges) != 1 || len(report.Damage)+len(report.Notes) > 0 {
		t.Error(report)
	}
}

// A write that is in progress during the archiver's last poll has an earlier timestamp than the archive's end. An old
// server that holds it must not count as contained in the restored ensemble.
func TestWriteInProgressAtTheEndCountsAsNewer(t *testing.T) {
	for _, idle := range []time.Duration{0, 2 * commitSlack} {
		r := newRig(t)
		r.backup()
		last := r.archive(1)[0]
		r.nowMs += idle.Milliseconds()
		r.poll()
		must(t, r.a.Close())
		for _, at := range []*change.Moment{nil, atMs(r.nowMs)} {
			disk := r.disk.Crash(nil)
			_, err := Restore(t.Context(), Target{Options: recovery.Options{FS: disk, Dir: "/new", ServerID: 1}}, archiveDir, at)
			must(t, err)
			c := offline.RestoreConfig{}
			c.FS = disk
			restored, err := offline.Survey("/new", c)
			must(t, err)
			for stampMs, want := range map[int64]lineage.Relation{last.timeMs: lineage.Contained, r.nowMs - 1: lineage.Newer} {
				old := lineage.Of("", original, lineage.Point{Term: 2, Index: 9, TimeMs: stampMs})
				if got := lineage.Compare(lineage.Parse(restored.Ancestors), old).Relation; got != want {
					t.Errorf("idle for %v, at %v: a last write at %d has relation %d, want %d", idle, at, stampMs, got, want)
				}
			}
		}
	}
}

func TestRestoreBeginsANewHistory(t *testing.T) {
	r := newRig(t)
	r.write(tree.Op{Code: zk.OpCreate, Path: "/secret", Data: []byte("old")})
	r.write(tree.Op{Code: zk.OpCreate, Path: "/secret/kept", Data: []byte("kept")})
	r.backup()
	r.write(tree.Op{Code: zk.OpSetACL, Path: "/secret/kept"})
	r.write(tree.Op{Code: zk.OpSetData, Path: "/secret", Data: []byte("new")})
	r.apply(&tree.Command{Kind: tree.KindCreateSession, Session: 2, Timeout: 4000})
	r.apply(&tree.Command{Kind: tree.KindWrite, Session: 2, Ops: []tree.Op{{Code: zk.OpCreate, Path: "/lock", Mode: zk.ModeEphemeral, ACL: zk.OpenACL()}}})
	point := r.archive(2)[0]
	r.backup()
	r.tree.SkipZxids(1 << 60) // far ahead of the clock
	r.oldest = r.tree.LastZxid()
	r.poll()
	r.backup()

	result, restored, err := r.restore(point.byTime())
	must(t, err)
	_, locked := restored.Exists("/lock", nil)
	secret, _, _ := restored.Get("/secret", nil)
	kept, _, _ := restored.Get("/secret/kept", nil)
	if locked != zk.ErrNoNode || restored.SessionCount() != 0 || restored.LastZxid() <= r.tree.LastZxid() {
		t.Errorf("/lock: %v; %d sessions; zxid %#x after %#x", locked, restored.SessionCount(), restored.LastZxid(), r.tree.LastZxid())
	}
	if secret != nil || string(kept) != "kept" || !slices.Equal(result.Excluded, []string{"/secret"}) || !strings.Contains(result.String(), `"/secret"`) {
		t.Errorf("excluded values are %q and %q: %v", secret, kept, result)
	}
	r.isIntact(2)
}

// TestDamageIsNeverSilent flips a bit in every part of every file, and removes each file.
func TestDamageIsNeverSilent(t *testing.T) {
	r, all := threeBackups(t)
	intact := r.disk
	check := func(what string, mayPass bool) {
		t.Helper()
		if report := r.verify(); len(report.Damage) == 0 && !mayPass {
			t.Fatalf("%s goes unnoticed:\n%v", what, report)
		}
		for at, want := range map[*change.Moment]written{nil: all[8], all[1].byZxid(): all[1], all[4].byTime(): all[4], all[8].byTime(): all[8]} {
			_, restored, err := r.restore(at)
			if _, refused := errors.AsType[*UncoveredError](err); refused {
				continue
			}
			must(t, err)
			if value, _, _ := restored.Get("/n", nil); string(value) != want.value {
				t.Fatalf("%s: %q at %v, want %q", what, value, at, want.value)
			}
		}
		r.disk = intact
	}
	backups, segments := r.files(backupSuffix), r.files(segmentSuffix)
	for _, name := range append(backups, segments...) {
		size, err := intact.Stat(name)
		must(t, err)
		for offset := int64(0); offset < size; offset += 47 + offset/4 {
			r.disk = intact.Crash(nil)
			must(t, r.disk.FlipBit(name, offset, 1))
			check("a flipped bit in "+name, name == segments[len(segments)-1] && offset >= size-headerBytes) // like a torn append
		}
		r.disk = intact.Crash(nil)
		r.remove(name)
		check("the loss of "+name, name == backups[0]) // like expiry
	}
}

func TestOlderBackupReplacesADamagedOne(t *testing.T) {
	r, all := threeBackups(t)
	backups := r.files(backupSuffix)
	must(t, r.disk.FlipBit(backups[2], 300, 1))
	r.remove(backups[1])
	if got := r.restores(nil, all[8]); got.Backup != path.Base(backups[0]) || len(got.Warnings) != 2 {
		t.Errorf("%+v", got)
	}
	segment := r.files(segmentSuffix)[1]
	must(t, r.disk.FlipBit(segment, headerBytes+3, 1))
	r.refuses(all[8].byZxid(), path.Base(segment), "corrupt")
	r.restores(all[2].byTime(), all[2])
}

func TestMissedChangeIsFound(t *testing.T) {
	r := newRig(t)
	r.backup()
	r.recorder.Paused = true
	r.change()
	r.recorder.Paused = false
	id := r.backup()
	r.a.check(t.Context(), id)
	if report := r.verify(); metric(t, r.a, "verify_failures_total") != 1 || !strings.Contains(report.String(), `the data of "/n" differs`) {
		t.Error(report)
	}
	next := r.archive(1)[0]
	r.remove(path.Join(archiveDir, id.name()))
	if _, err := Restore(t.Context(), Target{Options: recovery.Options{FS: r.disk, DryRun: true}}, archiveDir, next.byZxid()); err == nil {
		t.Error("rolled forward across a missed change")
	}
}

func TestSource(t *testing.T) {
	r, all := threeBackups(t)
	s := &Source{fs: r.disk, dir: archiveDir}
	for _, w := range all {
		if zxid, err := s.Resolve(t.Context(), *atMs(w.timeMs + 1)); err != nil || zxid != w.zxid {
			t.Errorf("resolved %#x, %v; want %#x", zxid, err, w.zxid)
		}
	}
	read := func(path string, after, until int64) (zxids []int64, through int64, gap *change.GapError) {
		t.Helper()
		through = after
		for p, err := range s.Pages(t.Context(), change.Filter{Path: path}, after, until) {
			if errors.As(err, &gap) {
				break
			}
			if err != nil || p.After != through || p.Ensemble != ensembleName(original) {
				t.Fatalf("after %#x: %+v, %v", through, p, err)
			}
			through = p.Through
			for _, tx := range p.Transactions {
				zxids = append(zxids, tx.Zxid)
			}
		}
		return zxids, through, gap
	}
	if zxids, through, gap := read("/n", all[0].zxid, all[3].zxid); !slices.Equal(zxids, []int64{all[1].zxid, all[2].zxid, all[3].zxid}) || through != all[3].zxid || gap != nil {
		t.Error(zxids, through, gap)
	}
	if zxids, through, gap := read("/other", all[0].zxid, history.Latest); zxids != nil || through != all[8].zxid || gap != nil {
		t.Error(zxids, through, gap)
	}
	if zxids, _, gap := read("/n", all[6].zxid, all[8].zxid+1); len(zxids) != 2 || gap == nil || gap.After != all[8].zxid {
		t.Error(zxids, gap)
	}
	if _, _, gap := read("/n", 1, history.Latest); gap == nil || len(gap.Intervals) != 1 {
		t.Error(gap)
	}
	must(t, r.disk.FlipBit(r.files(segmentSuffix)[1], headerBytes+3, 1))
	if _, _, gap := read("/n", all[0].zxid, history.Latest); gap == nil || gap.After != all[2].zxid {
		t.Error("across damage:", gap)
	}
	if _, err := s.Resolve(t.Context(), *atMs(r.nowMs + 1)); !errors.As(err, new(*change.GapError)) {
		t.Error("beyond the end:", err)
	}
}
