package leader

import (
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/state"
)

// reaper expires idle and evicted sessions. It fences them first: cluster time passes the end of their write lease, and every
// storage server either learns that time or loses its own lease.
type reaper struct {
	*term
	clock  *clusterClock
	fenced map[uint64]fence // by session
}

type fence struct {
	lease int64
	at    time.Time
}

// silent returns the sessions to expire.
func (r *reaper) silent() []state.Expiring {
	// The bound keeps evictions in a row from driving cluster time further ahead than failovers have.
	reserved, _ := r.state.Reservations()
	maxLease := r.state.Clock().Now().Add(state.WriteLease + clockAhead + state.ClockSkew).UnixMicro()
	return r.state.ExpiringSessions(max(maxLease, reserved), SessionTimeout-MaxLease, r.began)
}

func (r *reaper) expire() {
	earlier := r.fenced
	r.fenced = make(map[uint64]fence)
	for _, s := range r.silent() {
		f, known := earlier[s.ID]
		if !s.Ended && (!known || f.lease != s.Lease) {
			r.clock.advance(s.Lease)
			f = fence{s.Lease, time.Now()}
		}
		r.fenced[s.ID] = f
		if s.Ended || time.Since(f.at) > max(MaxLease, state.RevokeAfter) {
			r.propose(&wire.Command{Op: wire.OpCloseSession, ID: s.ID, Until: s.Lease})
		}
	}
}
