package archive

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/replica/admin"
)

const (
	hourMs = 3600_000
	yearMs = 365 * 24 * hourMs
)

// withClock runs do while the ensemble's clock is wrong. The writes that it returns get their true times.
func (r *rig) withClock(errorMs int64, do func() []written) []written {
	r.nowMs += errorMs
	all := do()
	r.nowMs -= errorMs
	for i := range all {
		all[i].timeMs -= errorMs
	}
	return all
}

func (r *rig) refusesForClock(w written) {
	r.t.Helper()
	result, _, err := r.restore(w.byTime())
	if e, ok := errors.AsType[*change.ClockError](err); !ok || e.After > w.zxid || e.Through < w.zxid {
		r.t.Fatalf("at the time of zxid %#x: %+v, %v; want a ClockError around it", w.zxid, result, err)
	}
	r.restores(w.byZxid(), w)
}

func TestRestoreAcrossAWrongClock(t *testing.T) {
	for _, errorMs := range []int64{2 * hourMs, 50 * yearMs, -40 * yearMs} {
		r := newRig(t)
		r.backup()
		before := r.archive(3)
		r.rollOver()
		during := r.withClock(errorMs, func() []written {
			defer r.backup()
			return r.archive(3)
		})
		r.rollOver()
		after := r.archive(3)
		for _, w := range append(before[:2], after...) {
			r.restores(w.byTime(), w)
		}
		for _, w := range during {
			r.refusesForClock(w)
		}
		r.refuses(atMs(r.nowMs + 60_000)) // the archive's end has stepped back with the clock
		if report := r.verify(); len(report.Damage) > 0 || !strings.Contains(report.String(), "a clock was wrong") {
			t.Errorf("verify says:\n%v", report)
		}
	}
}

// The log's time is ahead and cannot be corrected, while the clocks are right.
func TestRestoreWithFrozenStamps(t *testing.T) {
	r := newRig(t)
	r.backup()
	r.archive(2)
	frozenMs := r.nowMs + 2*hourMs
	var during []written
	for range 2 {
		during = append(during, r.change())
		r.history[len(r.history)-1].TimeMs = frozenMs
		r.history[len(r.history)-1].Changes[0].After.Stat.Mtime = frozenMs
		r.poll()
	}
	if _, _, err := r.restore(during[0].byTime()); !errors.As(err, new(*change.ClockError)) {
		t.Errorf("got %v, want a ClockError", err)
	}
	if until := r.a.store.position().untilMs; until != r.nowMs {
		t.Errorf("the archive claims to reach %d ms beyond the clock", until-r.nowMs)
	}
}

func TestEndInTheFuture(t *testing.T) {
	r := newRig(t)
	r.backup()
	w := r.archive(2)[0]
	r.withClock(100*yearMs, func() []written { return r.archive(0) })
	r.restores(w.byTime(), w)
	r.refuses(atMs(r.nowMs+hourMs), "a clock was wrong")
	must(t, r.a.Close())
	r.open(r.disk)
	if time.Sleep(time.Millisecond); metric(t, r.a, "lag_seconds") == 0 {
		t.Error("the lag does not grow")
	}
}

func TestExpiryWithAWrongClock(t *testing.T) {
	for _, errorMs := range []int64{yearMs, 100 * yearMs, -yearMs} {
		r := newRig(t)
		var all []written
		hours := func(n int) {
			for range n {
				r.nowMs += hourMs
				r.backup()
				all = append(all, r.archive(1)...)
				_, err := expire(r.disk, archiveDir, 5*time.Hour, time.Hour)
				must(t, err)
				needed := all[max(0, len(all)-5)]
				r.restores(needed.byZxid(), needed)
			}
		}
		hours(3)
		r.withClock(errorMs, func() []written { hours(1); return nil })
		hours(8)
		if files := r.files(backupSuffix); len(files) > 7 || len(r.verify().Damage) > 0 {
			t.Errorf("an error of %d ms leaves %v:\n%v", errorMs, files, r.verify())
		}
	}
}

func TestTimekeeperIsOutvoted(t *testing.T) {
	now := time.Now()
	member := func(ahead time.Duration) answer {
		return answer{recovery.Member{Status: &admin.Status{ClockMs: now.Add(ahead).UnixMilli()}}, now}
	}
	for leader, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: 0, -time.Hour: 0} {
		if got := timekeeper([]answer{member(leader), member(0), member(0)}).clockAhead().Round(time.Second); got != want {
			t.Errorf("with the leader %v ahead, the clock is %v ahead", leader, got)
		}
	}
}
