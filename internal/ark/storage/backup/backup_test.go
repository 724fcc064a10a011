package backup

import (
	"slices"
	"testing"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// keepEach adds a backup for each time, and returns what is left of them.
func keepEach(all []wire.StoredBackup, epoch uint64, limit int64, times []time.Duration) []wire.StoredBackup {
	for i, at := range times {
		all = append(all,
			wire.StoredBackup{Epoch: epoch, Index: uint64(i + 1), TimeMs: start.Add(at).UnixMilli(), Bytes: 1})
		r := Retain(all, func(uint64) bool { return true })
		r.Fit(limit)
		all = slices.SortedFunc(slices.Values(append(r.Required, r.Spare...)), wire.StoredBackup.Compare)
	}
	return all
}

func everyMinute(from, to time.Duration) (times []time.Duration) {
	for at := from; at <= to; at += time.Minute {
		times = append(times, at)
	}
	return times
}

func TestGenerationsAreSpaced(t *testing.T) {
	const h, m = time.Hour, time.Minute
	end := 9*24*h + 5*h + 25*m
	var ages []time.Duration
	for _, b := range keepEach(nil, 0, 100, everyMinute(0, end)) {
		ages = append(ages, start.Add(end).Sub(time.UnixMilli(b.TimeMs)))
	}
	want := []time.Duration{
		149*h + 25*m, 125*h + 25*m, 101*h + 25*m, 77*h + 25*m, 53*h + 25*m, 29*h + 25*m, 5*h + 25*m,
		2*h + 25*m, h + 25*m, 25 * m, 15 * m, 5 * m, m, 0,
	}
	if !slices.Equal(ages, want) {
		t.Errorf("ages %v, want %v", ages, want)
	}
}

func TestAWrongClockExpiresNoHistory(t *testing.T) {
	const day = 24 * time.Hour
	all := keepEach(nil, 0, 100, append(everyMinute(0, 3*day), 1000*day, 3*day+time.Minute))
	if newest := all[len(all)-1]; all[0].Index != 1 || newest.TimeMs != start.Add(3*day+time.Minute).UnixMilli() {
		t.Errorf("%+v", all)
	}
}

func TestLimitSparesTheNewestAndTheLastBeforeARestore(t *testing.T) {
	all := keepEach(keepEach(nil, 0, 3, everyMinute(0, time.Hour)), 9, 0, everyMinute(2*time.Hour, 3*time.Hour))
	if len(all) != 2 || all[0].Epoch != 0 || all[0].Index != 61 || all[1].Epoch != 9 || all[1].Index != 61 {
		t.Errorf("%+v", all)
	}
	if r := Retain(all, func(uint64) bool { return false }); len(r.Required) != 1 {
		t.Errorf("after the quarantine: %+v", r)
	}
}

func TestStoreTakesOnlyItsOwnIntactBackups(t *testing.T) {
	mem, one := vfstest.NewMem(1), wire.StoredBackup{Epoch: 2, Index: 3, TimeMs: start.UnixMilli(), Bytes: 1}
	ours, theirs := On(mem, "/d", 1), On(mem, "/d", 2)
	for _, name := range []string{ours.path(one), ours.path(one) + ".copy", ours.dir + "/mine.backup",
		theirs.path(one)} {
		if err := mem.MkdirAll(theirs.dir); err != nil || mem.MkdirAll(ours.dir) != nil ||
			vfs.WriteFile(mem, name, []byte{0}) != nil {
			t.Fatal(name, err)
		}
	}
	w, err := ours.Create()
	if err != nil || w.Append([]byte("no backup")) != nil || w.Commit(2) == nil {
		t.Fatalf("garbage is committed, or can't be written: %v", err)
	}
	w.Close()
	if all, err := ours.List(); err != nil || !slices.Equal(all, []wire.StoredBackup{one}) {
		t.Errorf("%+v, %v", all, err)
	}
	if names, _ := mem.List(ours.dir); len(names) != 3 {
		t.Errorf("files %q", names)
	}
}
