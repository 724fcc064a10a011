package server

import "time"

// chores is the periodic work that may wait for the log output, a file or the Raft loop. It has its own goroutine, so
// that it cannot delay the housekeeper's session reports.
type chores struct {
	srv   *Server
	paced time.Duration // age at which the top talkers' pace was set
}

func (c *chores) run() {
	for c.srv.pause(c.srv.reportEvery()) {
		c.round(c.srv.Age())
	}
}

func (c *chores) round(age time.Duration) {
	s := c.srv
	s.history.housekeep()
	s.keeper.logActivation()
	s.replay.housekeep(s, age)
	s.slow.Write(s.log)
	s.sequences.warn(s.log, age)
	s.memory.warn(age)
	s.migration.warn()
	if s.top != nil && age-c.paced >= time.Second {
		s.top.Pace(s.stats.Received.Load(), (age - c.paced).Seconds())
		c.paced = age
	}
}
