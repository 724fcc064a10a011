package routing

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/detector"
)

// Speeds estimates how long each server would take for a request, from the bytes in flight and the recent requests.
// It is safe for concurrent use, and the zero value is ready.
type Speeds struct {
	mu      sync.Mutex
	servers map[uint16]*speed
	usual   float64 // the moving average of all paces
	debt    int     // completed requests that the recent hedges have yet to be earned by
}

// speed is the estimate for one server. A pace is in seconds for each byte in flight.
type speed struct {
	inFlight int       // bytes, with requestBytes for each request
	progress time.Time // when a request last ended, or the first in flight began
	pace     float64
	took     time.Duration // by the last request
	ended    time.Time     // when that ended
	others   float64       // the other servers' pace at that time, if the request was a long one
	strikes  int           // slow requests in a row, each begun after the one before
	struck   time.Time
}

// isStale reports whether the server is due for a new measurement. One that is slow gets no other requests.
func (s *speed) isStale(now time.Time) bool {
	return now.Sub(s.ended) > min(max(trustFactor*s.took<<min(s.strikes, 8), minTrust), maxTrust)
}

// current returns the pace, including what the requests in flight show.
func (s *speed) current(now time.Time) float64 {
	if s.inFlight == 0 {
		return s.pace
	}
	return max(s.pace, now.Sub(s.progress).Seconds()/float64(s.inFlight))
}

// isCurrent reports whether requests are measuring a server, or just have.
func (s *Speeds) isCurrent(server uint16) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	one := s.servers[server]
	return one != nil && (one.inFlight > 0 || time.Since(one.ended) < probeEvery)
}

// Cost ranks a server for a request of n bytes; lower is better. Servers of about equal cost come in random order.
func (s *Speeds) Cost(server uint16, n int) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	pace, bytes := s.usual, n+requestBytes
	if one, now := s.servers[server], time.Now(); one != nil && (one.inFlight > 0 || !one.isStale(now)) {
		if pace, bytes = one.current(now), bytes+one.inFlight; one.pace == 0 {
			pace = max(pace, s.usual)
		}
	}
	return float64(bytes) * (pace + s.usual/2 + 1e-15) * (1 + rand.Float64()/4)
}

// Request is a request whose duration is being measured.
type Request struct {
	s      *Speeds
	server uint16
	bytes  int
	shared int // the server's bytes in flight at its start
	start  time.Time
	timer  *time.Timer // see Hedge; guarded by s.mu
	ended  bool        // likewise
}

// Begin records the start of a request of n bytes. The caller must call End.
func (s *Speeds) Begin(server uint16, n int) *Request {
	r := &Request{s: s, server: server, bytes: n + requestBytes, start: time.Now()}
	s.mu.Lock()
	defer s.mu.Unlock()
	one := s.servers[server]
	if one == nil {
		if one = (&speed{}); s.servers == nil {
			s.servers = make(map[uint16]*speed)
		}
		s.servers[server] = one
	}
	if one.inFlight == 0 {
		one.progress = r.start
	}
	one.inFlight += r.bytes
	r.shared = one.inFlight
	return r
}

// End records the end of a request. One that was not served can only show that the server is slower than estimated.
func (r *Request) End(served bool) {
	s, now := r.s, time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.ended = true; r.timer != nil {
		r.timer.Stop()
	}
	one, took := s.servers[r.server], now.Sub(r.start)
	pace := took.Seconds() / float64(max(r.shared, one.inFlight))
	one.inFlight, one.progress = one.inFlight-r.bytes, now
	if !served && pace < max(one.pace, s.usual) {
		return
	}
	if one.isStale(r.start) || !served { // before a strike extends the trust in the old estimate
		one.pace = pace
	}
	switch slow := s.usual > 0 && pace >= slowFactor*s.usual; {
	case !slow:
		one.strikes = 0
	case r.start.After(one.struck):
		one.strikes, one.struck = one.strikes+1, now
	}
	one.pace, one.took, one.ended, one.others = (one.pace+pace)/2, took, now, 0
	if took.Milliseconds() >= detector.SlowRequest {
		one.others = s.othersPaceLocked(now, r.server)
	}
	if !served {
		return
	}
	if s.debt = max(0, s.debt-1); s.usual == 0 {
		s.usual = pace
	}
	s.usual += (min(pace, 4*s.usual) - s.usual) / 8 // an outlier must not move it far
}

// Hedge calls giveUp if the request takes much longer than other servers would, another replica is available, and the
// budget allows it. Uniform slowness therefore repeats no request, and anything else at most one in hedgeEvery.
func (r *Request) Hedge(hasAlternative func() bool, giveUp func()) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	r.timer = time.AfterFunc(minHedge, func() {
		if hasAlternative() && r.isLate() {
			giveUp()
		}
	})
}

// isLate spends a hedge if the request is late. Otherwise it schedules the next check.
func (r *Request) isLate() bool {
	s, now := r.s, time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.ended {
		return false
	}
	others := s.medianLocked(now.Add(-recentSpeed), r.server, func(o *speed) float64 {
		return o.current(now) * float64(o.inFlight+r.bytes)
	})
	if others > 0 && now.Sub(r.start).Seconds() > hedgeFactor*others && s.debt < hedgeBurst*hedgeEvery {
		s.debt += hedgeEvery
		return true
	}
	r.timer.Reset(max(minHedge, now.Sub(r.start)/4))
	return false
}

// medianLocked returns the median of a value over the servers but one that were measured since a time; 0 if there are
// none.
func (s *Speeds) medianLocked(since time.Time, except uint16, value func(*speed) float64) float64 {
	var all []float64
	for id, one := range s.servers {
		if id != except && one.pace > 0 && one.ended.After(since) {
			all = append(all, value(one))
		}
	}
	return detector.Median(all)
}

// othersPaceLocked returns the median pace of the other servers that have just been measured; 0 if there are none.
func (s *Speeds) othersPaceLocked(now time.Time, except uint16) float64 {
	return s.medianLocked(now.Add(-sameRound), except, func(o *speed) float64 { return o.current(now) })
}

// Rate returns the bytes per second of the fastest of the servers that were measured last, for how many milliseconds
// its last request has run, and how many have passed since. The second is 0 if there is only one, which may be slow
// itself. A long request counts until a speed test could have repeated it.
func (s *Speeds) Rate() (rate, ms, ageMs int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	since, measured := time.Now().Add(-recentSpeed), 0
	for _, one := range s.servers {
		if one.ended.Add(-sameRound).After(since) {
			since = one.ended.Add(-sameRound)
		}
	}
	for _, one := range s.servers {
		if one.pace == 0 || one.ended.Add((testRest+1)*one.took).Before(since) {
			continue
		}
		if measured++; int64(1/one.pace) > rate {
			rate, ms, ageMs = int64(1/one.pace), one.took.Milliseconds(), time.Since(one.ended).Milliseconds()
		}
	}
	if measured < 2 {
		return rate, 0, ageMs
	}
	return rate, ms, ageMs
}

// complaints returns complaints of a kind about the servers that are much slower than the others, and about a slow one
// that can't be compared.
func (s *Speeds) complaints(kind detector.Kind) (all []detector.Complaint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, id := range slices.Sorted(maps.Keys(s.servers)) {
		one := s.servers[id]
		took := one.took
		if one.inFlight > 0 {
			took = max(took, now.Sub(one.progress))
		} else if now.Sub(one.ended) > min((testRest+2)*took+probeEvery, recentSpeed) && one.isStale(now) {
			continue
		}
		if took.Milliseconds() < detector.SlowRequest {
			continue
		}
		// The whole network may have become slow or fast, so the others must be faster both then and now.
		pace, usual := one.current(now), s.othersPaceLocked(now, id)
		if usual > 0 {
			usual = max(usual, one.others)
		}
		switch c := (detector.Complaint{Kind: kind, Server: id, Rate: int64(1 / pace)}); {
		case usual == 0 && kind == detector.SlowUpload:
			all = append(all, c)
		case usual > 0 && pace >= slowFactor*usual &&
			(one.inFlight > 0 || one.strikes >= 2 || kind == detector.SlowUpload):
			c.Usual = int64(1 / usual)
			all = append(all, c)
		}
	}
	return all
}
