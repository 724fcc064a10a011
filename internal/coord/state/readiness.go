package state

import (
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/task"
)

// Readiness is whether this server takes requests: a leader is known, and it has caught up with it.
type Readiness struct {
	clock  *task.Runner                    // constant
	served func(away, since time.Duration) // constant

	Attached     atomic.Bool   // Server.Attach was called
	LeaderID     atomic.Uint64 // raft id; 0: none
	CaughtUp     atomic.Bool   // since the start, or since a snapshot was taken over, all was applied that was committed then
	DownSinceNs  atomic.Int64  // Nanos() plus one when this server stopped serving; 0: it serves
	LeaderTerm   atomic.Uint64 // term in which this server leads; 0: it does not
	leadingSince atomic.Int64  // Nanos() when this server began to lead; 0: it does not

	LeaderChanges atomic.Uint64 // of the leader or the term

	Held atomic.Pointer[string] // why it must not serve in any case; nil: it may

	awayMu sync.Mutex // writers of DownSinceNs
	ledNs  int64      // Nanos() when a leader was known again; guarded by awayMu
}

// InitReadiness prepares the state of a server that does not serve yet. served is told when it takes requests again, after how
// long, and for how long a leader has been known.
func (s *Readiness) InitReadiness(time *task.Runner, served func(away, since time.Duration)) {
	s.clock, s.served = time, served
	s.DownSinceNs.Store(1)
}

// SetLeader notes who leads, for those who ask from other goroutines.
func (s *Readiness) SetLeader(id member.ID) {
	s.LeaderChanges.Add(1)
	if was := s.LeaderID.Swap(uint64(id)); was == 0 {
		s.awayMu.Lock()
		s.ledNs = s.clock.Nanos()
		s.awayMu.Unlock()
	}
	s.noteServing()
}

// SetCaughtUp notes whether this server has what was committed.
func (s *Readiness) SetCaughtUp(has bool) {
	s.CaughtUp.Store(has)
	s.noteServing()
}

// Hold keeps this server from serving, for a reason; "" ends that.
func (s *Readiness) Hold(reason string) {
	if reason == "" {
		s.Held.Store(nil)
	} else {
		s.Held.Store(&reason)
	}
	s.noteServing()
}

// HoldReason is that reason.
func (s *Readiness) HoldReason() string {
	if reason := s.Held.Load(); reason != nil {
		return *reason
	}
	return ""
}

// noteServing brings DownSinceNs up to date.
func (s *Readiness) noteServing() {
	s.awayMu.Lock()
	defer s.awayMu.Unlock()
	if s.LeaderID.Load() != 0 && s.CaughtUp.Load() && s.Held.Load() == nil {
		if since := s.DownSinceNs.Swap(0); since != 0 {
			now := s.clock.Nanos()
			s.served(time.Duration(now+1-since), time.Duration(now-s.ledNs))
		}
	} else {
		s.DownSinceNs.CompareAndSwap(0, s.clock.Nanos()+1)
	}
}

// Downtime is for how long this server has not served; 0 if it does.
func (s *Readiness) Downtime() time.Duration {
	since := s.DownSinceNs.Load()
	if since == 0 {
		return 0
	}
	return max(1, time.Duration(s.clock.Nanos()+1-since))
}

// ServesWithin says whether a leader is known and this server has caught up with it, or that it was so no longer ago than
// grace.
func (s *Readiness) ServesWithin(grace time.Duration) bool {
	return s.Attached.Load() && s.Held.Load() == nil && s.Downtime() <= grace
}

// SetLeading notes whether this server leads.
func (s *Readiness) SetLeading(leads bool) {
	if leads {
		s.leadingSince.Store(s.clock.Nanos())
	} else {
		s.leadingSince.Store(0)
	}
}

// LeadingFor is how long this server has led; 0 if it does not.
func (s *Readiness) LeadingFor() time.Duration {
	since := s.leadingSince.Load()
	if since == 0 {
		return 0
	}
	return time.Duration(s.clock.Nanos() - since)
}

// IsLeading says whether this server leads.
func (s *Readiness) IsLeading() bool { return s.LeaderTerm.Load() != 0 }

// IsServing says whether the server takes requests.
func (s *Readiness) IsServing() bool { return s.ServesWithin(0) }

// HasLeader says whether this server knows who leads.
func (s *Readiness) HasLeader() bool { return s.LeaderID.Load() != 0 }
