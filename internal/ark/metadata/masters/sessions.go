package masters

import (
	"time"

	"gopherwood/internal/ark/common/wire"
)

// uptime measures how long commands have been applied without a pause. The leader proposes one every few seconds, so a
// pause means that the cluster was frozen or stalled, and that no session could be renewed.
type uptime struct{ since, last time.Time }

func (u *uptime) tick() {
	now := time.Now()
	if now.Sub(u.last) > outagePause {
		u.since = now
	}
	u.last = now
}

func (u *uptime) exceeds(d time.Duration) bool {
	return time.Since(u.last) <= outagePause && time.Since(u.since) > d
}

// reaper expires idle and evicted sessions. It fences them first: cluster time passes the end of their write lease, and every
// storage server either learns that time or loses its own lease.
type reaper struct {
	l      *leader
	fenced map[uint64]fence // by session
}

type fence struct {
	lease int64
	at    time.Time
}

// silent returns the sessions to expire. It does not use their Seen, which a wrong clock may have stamped.
func (r *reaper) silent() (silent []session) {
	const idleLimit = SessionTimeout - MaxLease
	state := r.l.m.state
	reach := state.clock.now().Add(writeLease + clockAhead + clockSkew).UnixMicro() // so that evictions in a row do not drive cluster time further ahead
	state.mu.RLock()
	for _, s := range state.sessions {
		if s.Ended || s.Evicted && s.Lease <= reach || time.Since(state.lastActive[s.ID]) > idleLimit && time.Since(r.l.began) > idleLimit && state.uptime.exceeds(idleLimit) {
			silent = append(silent, session{ID: s.ID, Lease: s.Lease, Ended: s.Ended, Evicted: s.Evicted})
		}
	}
	state.mu.RUnlock()
	return silent
}

func (r *reaper) expire() {
	earlier := r.fenced
	r.fenced = make(map[uint64]fence)
	for _, s := range r.silent() {
		f, known := earlier[s.ID]
		if !s.Ended && (!known || f.lease != s.Lease) {
			f = r.fence(s.Lease)
		}
		if r.fenced[s.ID] = f; s.Ended || time.Since(f.at) > max(MaxLease, revokeAfter) {
			r.l.propose(&wire.Command{Op: wire.OpCloseSession, ID: s.ID, Until: s.Lease})
		}
	}
}

// logExpiry is called when the reaper's command takes effect. A proposal is no evidence: the reaper repeats it, and it
// has no effect if the leader is cut off or the lease was renewed.
func (m *Master) logExpiry(s *session) {
	if m.activeLeader.Load() != nil {
		m.cfg.Logger.Info("closing the session of a client that is silent or evicted",
			"session", s.ID, "client", s.label())
	}
}

// fence advances cluster time past a lease. It usually is past it already, unless a clock was set back.
func (r *reaper) fence(lease int64) fence {
	r.l.mu.Lock()
	r.l.lastIssued = max(r.l.lastIssued, lease)
	r.l.mu.Unlock()
	r.l.extendClock()
	return fence{lease, time.Now()}
}
