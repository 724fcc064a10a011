package archive

import (
	"math"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

// twoFiles returns an archive with a backup and two files of changes, of ten seconds each. It needs virtual time.
func twoFiles(t *testing.T) *rig {
	r := newRig(t)
	r.nowMs = time.Now().UnixMilli()
	archive := func() {
		r.change()
		time.Sleep(time.Until(time.UnixMilli(r.nowMs)))
		r.poll()
	}
	r.backup()
	archive()
	r.rollOver()
	archive()
	return r
}

func TestLostFileBeginsAChain(t *testing.T) {
	for name, c := range map[string]struct {
		lose func(r *rig)
		lag  float64 // seconds
	}{
		"newest changes": {func(r *rig) { r.remove(r.files(segmentSuffix)[1]) }, 10},
		"older changes":  {func(r *rig) { r.remove(r.files(segmentSuffix)[0]) }, math.Inf(1)},
		"backup":         {func(r *rig) { r.remove(r.files(backupSuffix)[0]) }, math.Inf(1)},
		"everything": {func(r *rig) {
			for _, name := range r.files("") {
				r.remove(name)
			}
		}, math.Inf(1)},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				r := twoFiles(t)
				if lag := metric(t, r.a, "lag_seconds"); lag != 0 {
					t.Fatalf("a lag of %v s before the loss", lag)
				}
				c.lose(r)
				r.poll()
				r.poll()
				want := min(c.lag, float64(time.Now().Unix())) // without a restorable state, the time since 1970
				if lag := metric(t, r.a, "lag_seconds"); lag != want {
					t.Errorf("a lag of %v s, want %v", lag, want)
				}
				if gaps, failures := metric(t, r.a, "gaps_total"), metric(t, r.a, "verify_failures_total"); gaps != 1 || failures != 1 || len(r.a.wanted) != 1 {
					t.Errorf("%v gaps, %v failed checks, %d requests for a backup", gaps, failures, len(r.a.wanted))
				}

				r.id = unrelated
				r.isRefused("unrelated ensemble")
				r.id = original
				r.backup()
				r.restores(nil, r.archive(1)[0])
				if lag := metric(t, r.a, "lag_seconds"); lag != 0 {
					t.Errorf("a lag of %v s in the new chain", lag)
				}
			})
		})
	}
}

func TestLossOfFilesBeforeTheNewestBackupKeepsTheChain(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		r := twoFiles(t)
		r.backup()
		r.remove(r.files(backupSuffix)[0])
		r.remove(r.files(segmentSuffix)[0])
		r.restores(nil, r.archive(1)[0])
		if gaps := metric(t, r.a, "gaps_total"); gaps != 0 {
			t.Errorf("%v gaps", gaps)
		}
	})
}
