package standby

import "time"

// An old server serves nobody from when it asks for its leader until it has caught up, which may take its initLimit.
// Clients that know only that server can't be heard meanwhile, so their sessions' clocks are held.

// noteReturning notes that an old server is on its way back.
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

// Returning are the old servers whose clients' sessions must not expire now. One that does not get in is among them for
// two attempts.
func (s *Standby) Returning() (numbers map[uint8]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for number, since := range s.returning {
		if s.e.Now().Sub(since) < 2*s.o.InitTimeout() {
			if numbers == nil {
				numbers = map[uint8]bool{}
			}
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

// InitTimeout is how long an old server may take to speak after it has connected, and to read what it is sent.
func (d *Door) InitTimeout() time.Duration { return max(d.InitLimit, leastInitTimeout) }

// syncTimeout is how long one that follows may say nothing. It answers each ping.
func (d *Door) syncTimeout() time.Duration { return max(d.SyncLimit, leastSyncTimeout) }
