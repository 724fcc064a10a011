package leader

import (
	"testing"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/test/virtualtime"
)

const year = 365 * 24 * time.Hour

// withLogTime returns a state whose log time is off by some duration, and a leader that has led it for long.
func withLogTime(t *testing.T, off time.Duration) (*history, *Leader) {
	h := newHistory(t)
	h.now = time.Now().Add(off).UnixMilli()
	l := h.leader()
	l.began = time.Now().Add(-time.Hour)
	return h, l
}

func TestSilenceDoesNotDependOnTheLogTime(t *testing.T) {
	for _, off := range []time.Duration{year, -year} {
		virtualtime.Test(t, func(t *testing.T) {
			h, l := withLogTime(t, off)
			dead, live := h.do(&wire.Command{Op: wire.OpOpenSession}).Session, h.do(&wire.Command{Op: wire.OpOpenSession}).Session
			h.keepAlive(live, SessionTimeout)
			if got := l.reaper.silent(); len(got) != 1 || got[0].ID != dead {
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
			s := &l.sweeper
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
		r := &l.reaper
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
