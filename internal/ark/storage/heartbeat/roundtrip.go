package heartbeat

// roundTrips measures answered heartbeats. Times are in milliseconds.
type roundTrips struct {
	answered   int64 // time of the last response
	extraLease int64 // granted by that response
	began      int64 // time of the current window's first response
	fastest    int64 // in that window
	last       int64 // fastest of the window before: a standing queue shows in it, and a pause or an election does not
}

func (r *roundTrips) add(sent, now, extraLease int64) {
	r.answered, r.extraLease, r.fastest = now, extraLease, min(r.fastest, now-sent)
	if sent-r.began >= tripWindow {
		r.last, r.began, r.fastest = r.fastest, now, now-sent
	}
}

// expire forgets the delay if nothing has been answered since a time. The last responses before an outage are often
// slow, and would lengthen the failover of the whole cluster after it.
func (r *roundTrips) expire(since int64) {
	if r.answered < since {
		r.last, r.fastest = 0, 0
	}
}
