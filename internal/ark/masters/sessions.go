package masters

import (
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/planted"
)

// renew extends a session's write lease, and returns its end; 0 below topology.LevelPOSIX.
func (v *value) renew(now int64, id uint64) int64 {
	s := v.sessions[id]
	if s == nil || v.fleet.Level < topology.LevelPOSIX {
		return 0
	}
	s.Lease = max(s.Lease, max(v.until, now*microseconds)+writeLease.Microseconds())
	return s.Lease
}

// end closes some files of a session, and says whether there are more. Its locks go last, so that whoever gets one
// finds the file unsettled. The leader's command is void if the lease has been renewed since it saw Until.
func (s *State) end(now int64, c *wire.Command) (more bool) {
	id, one := namespace.Session(c.ID), s.sessions[c.ID]
	if s.fleet.Level >= topology.LevelPOSIX && one != nil {
		if c.Session == 0 && c.Until != one.Lease {
			return false
		}
		one.Ended = true
		if !planted.LengthNotRecovered.On() {
			s.posix(now).AbandonAll(id, closeFiles)
		}
		more = namespace.PinsOf(s.names).End(id, closeFiles)
	}
	if s.fleet.Level >= topology.LevelIntegrity {
		namespace.RecoveryOf(s.names).Touch(now, id, closeFiles)
	}
	if more = s.posix(now).End(id, closeFiles) || more; !more {
		namespace.LocksOf(s.names).End(id)
		delete(s.sessions, c.ID)
		delete(s.heard, c.ID)
	}
	return more
}

// uptime is for how long commands have been applied without a pause. The leader proposes one every few seconds, so a pause
// means that the cluster was frozen or stalled, and that no session could be renewed.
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

// reaper ends the sessions that have been silent for too long. Before that it fences them: cluster time passes the
// end of their write lease, and every storage server hears of that or loses its own lease.
type reaper struct {
	l      *leader
	fenced map[uint64]fence // by session
}

type fence struct {
	lease int64
	at    time.Time
}

// silent returns the sessions that are to end. It does not use their Seen, which a wrong clock may have stamped.
func (r *reaper) silent() (silent []session) {
	const patience = SessionTimeout - MaxLease
	state := r.l.m.state
	state.mu.RLock()
	for _, s := range state.sessions {
		if s.Ended || time.Since(state.heard[s.ID]) > patience && time.Since(r.l.began) > patience && state.uptime.exceeds(patience) {
			silent = append(silent, session{ID: s.ID, Lease: s.Lease, Ended: s.Ended})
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
		if r.fenced[s.ID] = f; s.Ended || time.Since(f.at) > MaxLease {
			r.l.m.cfg.Logger.Debug("client session expired", "session", s.ID)
			r.l.propose(&wire.Command{Do: wire.End, ID: s.ID, Until: s.Lease})
		}
	}
}

// fence has no time told any more that is within a lease. That is usually so already, unless a clock was set back.
func (r *reaper) fence(lease int64) fence {
	r.l.mu.Lock()
	r.l.time = max(r.l.time, lease)
	r.l.mu.Unlock()
	r.l.extendClock()
	return fence{lease, time.Now()}
}
