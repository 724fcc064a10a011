package server

import "time"

// chores is the periodic work that may wait for the log output, a file or the Raft loop. It has its own goroutine, so
// that it cannot delay the housekeeper's session reports.
type chores struct {
	paced time.Duration // age at which the top talkers' pace was set
}

func (s *Server) runChores() {
	for s.Sleep(s.reportEvery()) {
		s.chores.round(s, s.Age())
	}
}

func (c *chores) round(s *Server, age time.Duration) {
	s.history.Housekeep()
	if s.CaughtUp.Load() {
		s.keeper.logActivation(s.log)
	}
	s.replay.housekeep(s, age)
	s.slow.Write(s.log)
	s.sequences.warn(&s.Store, s.log, age)
	s.memory.Warn(age)
	s.migration.Warn()
	if s.top != nil && age-c.paced >= time.Second {
		s.top.Pace(s.stats.Received.Load(), (age - c.paced).Seconds())
		c.paced = age
	}
}
