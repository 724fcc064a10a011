// Package lease says for how long a client may take its session for alive, and with it what the session holds: a lock, an
// office. The client asks the ensemble again and again; each answer proves something about the time when its question was sent.
//
//	question sent                 answer           in doubt       the ensemble may let the session expire
//	     │◀────────────── two thirds of the timeout ──▶│                │
//	─────┴────────────────────────────┴────────────────┴────────────────┴───▶ time
//	     │◀──────────────────────────── the timeout ─────────────────────▶│
//
// The last third is for what the client can't see: the leader hears of its sessions only now and then (in ZooKeeper every half
// tick, which is a quarter of the shortest timeout), such a report may be lost with a connection, and clocks differ.
//
// An answered ping is no proof: a server that is cut off answers pings by itself, while the others let the session expire. The
// question has to be one that the leader answers, as sync is. (ZooKeeper's leader does so for up to syncLimit ticks after it was
// cut off; Gopherwood's asks a majority.)
//
// It has no clock: the caller brings the time, in any unit, from a clock of its own that goes on while the machine sleeps.
package lease

// Lease is what a client knows of its session. The zero value is in doubt.
type Lease struct {
	until  int64
	proven bool
}

// Answered notes the answer, at now, to a question that was sent at sent.
func (l *Lease) Answered(sent, now, timeout int64) {
	if until := sent + timeout - timeout/reserve; !l.proven || until > l.until {
		l.until, l.proven = until, true
	}
}

// Alive says whether nobody else can have what the session holds.
func (l *Lease) Alive(now int64) bool { return l.proven && now < l.until }

// Left is how long it will be so without another answer.
func (l *Lease) Left(now int64) int64 {
	if !l.Alive(now) {
		return 0
	}
	return l.until - now
}

// Every is how often a client has to ask.
func Every(timeout int64) int64 { return timeout / questions }

const (
	// reserve is the part of the timeout that is not counted on.
	reserve = 3
	// questions is how many a client asks in one timeout: some may get lost with a connection.
	questions = 12
)
