package vfs

import (
	"slices"
	"sync"
	"time"
)

// syncTimes remembers how long syncs have taken lately. Times are durations since an epoch, divided into windows of
// syncWindow.
type syncTimes struct {
	mu                sync.Mutex
	last              time.Duration            // of the latest sync; it does not expire, as idling makes no disk faster
	window            int64                    // the present one
	current, previous time.Duration            // the slowest in that window, and in the one before
	recent            [typicalOf]time.Duration // the last syncs, newest first
	ended             time.Duration            // when the last one did
}

func (s *syncTimes) add(now, took time.Duration, ofFile bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advanceLocked(now)
	s.last, s.current = took, max(s.current, took)
	if ofFile { // the sync of an unchanged directory may not reach the disk
		copy(s.recent[1:], s.recent[:])
		s.recent[0], s.ended = took, now
	}
}

// typicalOf is how many syncs the typical one is the second slowest of. The median would miss a slow disk on which
// every other sync has little to write.
const typicalOf = 5

func (s *syncTimes) typical(now time.Duration) (took, idle time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sorted := s.recent
	slices.Sort(sorted[:])
	return sorted[typicalOf-2], now - s.ended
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
