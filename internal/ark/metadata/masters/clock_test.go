package masters

import (
	"log/slog"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/virtualtime"
)

const year = 365 * 24 * time.Hour

// withLogTime returns a state whose log time is off by some duration, and a leader that has led it for long.
func withLogTime(t *testing.T, off time.Duration) (*history, *leader) {
	h := newHistory(t)
	h.now = time.Now().Add(off).UnixMilli()
	m := &Master{state: h.State, cfg: Config{KeepRemoved: keepRemoved, Logger: slog.New(slog.DiscardHandler)}}
	return h, &leader{m: m, term: &replica.Term{}, began: time.Now().Add(-time.Hour)}
}

func TestSilenceDoesNotDependOnTheLogTime(t *testing.T) {
	for _, off := range []time.Duration{year, -year} {
		virtualtime.Test(t, func(t *testing.T) {
			h, l := withLogTime(t, off)
			dead, live := h.do(&wire.Command{Op: wire.OpOpenSession}).Session, h.do(&wire.Command{Op: wire.OpOpenSession}).Session
			h.keepAlive(live, SessionTimeout)
			if got := (&reaper{l: l}).silent(); len(got) != 1 || got[0].ID != dead {
				t.Errorf("log time off by %v: silent are %+v, want session %d", off, got, dead)
			}
		})
	}
}

func TestRemovedFilesDoNotDependOnTheLogTime(t *testing.T) {
	for _, off := range []time.Duration{year, -year} {
		virtualtime.Test(t, func(t *testing.T) {
			h, l := withLogTime(t, off)
			session := h.do(&wire.Command{Op: wire.OpOpenSession}).Session
			h.do(&wire.Command{Op: wire.OpCreate, Session: session, Seq: 1, Path: "/f"})
			h.do(&wire.Command{Op: wire.OpRemove, Session: session, Seq: 2, Path: "/f"})
			h.do(&wire.Command{Op: wire.OpCloseSession, Session: session, ID: session, Seq: 3})
			s := &sweeper{l: l}
			defer s.reset()
			for _, want := range []int{0, 0, 1} {
				s.age()
				if files, _, err := s.due(0); err != nil || len(files) != want {
					t.Errorf("log time off by %v: %d files are due, want %d", off, len(files), want)
				}
				time.Sleep(keepRemoved / 2)
			}
		})
	}
}

func TestQuarantineOutlastsAJumpOfTheClock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, since := newState(t), time.Now()
		after := func(d, off time.Duration, want bool) {
			t.Helper()
			time.Sleep(d)
			s.Tick(time.Now().Add(off).UnixMilli())
			if got := s.clock.HasPassed(since, DefaultQuarantine); got != want || s.clock.now().Sub(time.Now().Add(off)).Abs() > time.Second {
				t.Errorf("passed: %v, want %v; the time is %v", got, want, s.clock.now())
			}
		}
		after(0, year, false) // a start with a wrong clock
		after(time.Minute, 0, false)
		after(2*clockProbation, year, false)
		after(time.Minute, 0, false)
		after(DefaultQuarantine, 0, true)
	})
}

func TestMaintenanceFromAWrongClockEnds(t *testing.T) {
	if s := (&survey{policy: topology.Policy{MaintenanceUntilMs: year.Milliseconds()}}); s.inMaintenance() {
		t.Error("maintenance lasts for a year")
	}
}

// keepAlive advances time while the cluster keeps applying commands.
func (h *history) keepAlive(session uint64, d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second)
		h.do(&wire.Command{Op: wire.OpKeepAlive, Session: session})
	}
}

func TestSessionsDoNotAgeWhileTheClusterIsFrozen(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		h, l := withLogTime(t, 0)
		r := &reaper{l: l}
		late, live := h.do(&wire.Command{Op: wire.OpOpenSession}).Session, h.do(&wire.Command{Op: wire.OpOpenSession}).Session
		h.keepAlive(live, SessionTimeout/2)
		time.Sleep(10 * SessionTimeout)
		before := r.silent()
		if h.keepAlive(live, SessionTimeout*3/4); len(before)+len(r.silent()) > 0 {
			t.Errorf("silent at once: %v, and soon after: %v", before, r.silent())
		}
		if h.keepAlive(live, SessionTimeout/2); len(r.silent()) != 1 || r.silent()[0].ID != late {
			t.Errorf("silent in the end: %v", r.silent())
		}
	})
}
