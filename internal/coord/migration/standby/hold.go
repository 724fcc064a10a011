package standby

import "time"

// An old server serves no clients from when it looks for its leader until it has caught up, which may take its
// initLimit. Clients that know only that server can't ping meanwhile, so their sessions' expiry is suspended.

// noteReturning records that an old server is rejoining.
func (s *Standby) noteReturning(number uint8) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, noted := s.returning[number]; !noted {
		s.returning[number] = s.e.Now()
	}
}

func (s *Standby) noteReturned(number uint8) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.returning, number)
}

// Returning returns the old servers whose clients' sessions must not expire now. A server that fails to join is listed
// for the duration of two attempts.
func (s *Standby) Returning() map[uint8]bool {
	numbers := map[uint8]bool{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for number, since := range s.returning {
		if s.e.Now().Sub(since) < 2*s.o.InitTimeout() {
			numbers[number] = true
		}
	}
	return numbers
}

// ForgetReturning is for a server that does not lead: the old servers go to the leader, so it would not see them arrive.
func (s *Standby) ForgetReturning() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.returning)
}

// InitTimeout returns how long an old server may take to send after it has connected, and to read what it is sent.
func (d *Access) InitTimeout() time.Duration { return max(d.InitLimit, minInitTimeout) }

// syncTimeout returns how long a synced learner may be silent. It answers each ping.
func (d *Access) syncTimeout() time.Duration { return max(d.SyncLimit, minSyncTimeout) }
