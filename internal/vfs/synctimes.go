package vfs

import (
	"sync"
	"time"
)

// syncTimes remembers how long syncs have taken lately. Times are durations since an epoch, divided into windows of
// syncWindow.
type syncTimes struct {
	mu                sync.Mutex
	last              time.Duration // of the latest sync; it does not expire, as an idle disk has not become faster
	window            int64         // the present one
	current, previous time.Duration // the slowest in that window, and in the one before
}

func (s *syncTimes) add(now, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advanceLocked(now)
	s.last, s.current = took, max(s.current, took)
}

func (s *syncTimes) slowest(now time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advanceLocked(now)
	return max(s.last, s.current, s.previous)
}

func (s *syncTimes) advanceLocked(now time.Duration) {
	switch window := int64(now / syncWindow); {
	case window == s.window+1:
		s.window, s.current, s.previous = window, 0, s.current
	case window > s.window:
		s.window, s.current, s.previous = window, 0, 0
	}
}
