package main

import "time"

// idle is the workload in which n sessions only ping, evenly spread over the interval. An operation is one second. A
// round lasts three times as long as others, because ZooKeeper's timers have periods of up to 2 s.
func idle(n int) preparation {
	return func(f *fixture) (round, error) {
		sessions, err := f.open(n, 0)
		if err != nil {
			return nil, err
		}
		p := &pinger{sessions: sessions}
		return func(s *stopwatch) error {
			var start time.Time
			err := s.measure(0, func() error {
				start = time.Now()
				return p.pingFor(3 * s.length)
			})
			s.ops += time.Since(start).Seconds()
			return err
		}, nil
	}
}

// A pinger pings sessions in turn.
type pinger struct {
	sessions []*session
	pings    int
}

func (p *pinger) pingFor(length time.Duration) error {
	start := time.Now()
	n := len(p.sessions)
	for i := range int(time.Duration(n) * length / pingInterval) {
		time.Sleep(time.Until(start.Add(time.Duration(i) * pingInterval / time.Duration(n))))
		if err := p.sessions[p.pings%n].ping(); err != nil {
			return err
		}
		p.pings++
	}
	time.Sleep(time.Until(start.Add(length)))
	return nil
}
