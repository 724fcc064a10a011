package server

import (
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/member"
)

// standing is whether this server takes requests: a leader is known, and it has caught up with it.
type standing struct {
	time   *runner                         // constant
	served func(away, since time.Duration) // constant: told that it takes requests again, after how long, and for how long a leader has been known

	ready        atomic.Bool   // Attach was called
	leader       atomic.Uint64 // raft id; 0: none
	caughtUp     atomic.Bool   // since the start, or since a snapshot was taken over, all was applied that was committed then
	awaySinceNs  atomic.Int64  // now() plus one when this server stopped serving; 0: a leader is known, and caughtUp
	leadsIn      atomic.Uint64 // term in which this server leads; 0: it does not
	leadingSince atomic.Int64  // now() when this server began to lead; 0: it does not

	leaderChanges atomic.Uint64 // of the leader or the term

	held atomic.Pointer[string] // why it must not serve in any case; nil: it may

	awayMu sync.Mutex // writers of awaySinceNs
	ledNs  int64      // now() when a leader was known again; guarded by awayMu
}

// setLeader notes who leads, for those who ask from other goroutines.
func (s *standing) setLeader(id member.ID) {
	s.leaderChanges.Add(1)
	if was := s.leader.Swap(uint64(id)); was == 0 {
		s.awayMu.Lock()
		s.ledNs = s.time.now()
		s.awayMu.Unlock()
	}
	s.noteServing()
}

// setCaughtUp notes whether this server has what was committed.
func (s *standing) setCaughtUp(has bool) {
	s.caughtUp.Store(has)
	s.noteServing()
}

// setHeld keeps this server from serving, for a reason; "" ends that.
func (s *standing) setHeld(reason string) {
	if reason == "" {
		s.held.Store(nil)
	} else {
		s.held.Store(&reason)
	}
	s.noteServing()
}

// heldFor is that reason.
func (s *standing) heldFor() string {
	if reason := s.held.Load(); reason != nil {
		return *reason
	}
	return ""
}

// noteServing brings awaySinceNs up to date.
func (s *standing) noteServing() {
	s.awayMu.Lock()
	defer s.awayMu.Unlock()
	if s.leader.Load() != 0 && s.caughtUp.Load() && s.held.Load() == nil {
		if since := s.awaySinceNs.Swap(0); since != 0 {
			now := s.time.now()
			s.served(time.Duration(now+1-since), time.Duration(now-s.ledNs))
		}
	} else {
		s.awaySinceNs.CompareAndSwap(0, s.time.now()+1)
	}
}

// away is for how long this server has not served; 0 if it does.
func (s *standing) away() time.Duration {
	since := s.awaySinceNs.Load()
	if since == 0 {
		return 0
	}
	return max(1, time.Duration(s.time.now()+1-since))
}

// isServing says whether a leader is known and this server has caught up with it, or that it was so no longer ago than
// grace.
func (s *standing) isServing(grace time.Duration) bool {
	return s.ready.Load() && s.held.Load() == nil && s.away() <= grace
}

// setLeading notes whether this server leads.
func (s *standing) setLeading(leads bool) {
	if leads {
		s.leadingSince.Store(s.time.now())
	} else {
		s.leadingSince.Store(0)
	}
}

// leadingFor is how long this server has led; 0 if it does not.
func (s *standing) leadingFor() time.Duration {
	since := s.leadingSince.Load()
	if since == 0 {
		return 0
	}
	return time.Duration(s.time.now() - since)
}

// IsLeading says whether this server leads.
func (s *standing) IsLeading() bool { return s.leadsIn.Load() != 0 }

// IsServing says whether the server takes requests.
func (s *standing) IsServing() bool { return s.isServing(0) }

// HasLeader says whether this server knows who leads.
func (s *standing) HasLeader() bool { return s.leader.Load() != 0 }
