package leader

import (
	"time"

	"gopherwood/internal/ark/common/wire"
)

// leases adapts the lease duration to the network: a lease that expires before it arrives is useless. A longer duration
// is committed before it is granted, and a shorter one after the longer leases have expired, so that the next leader
// waits long enough.
type leases struct {
	agreed, granted int64     // extension in milliseconds; granted <= agreed
	needed          time.Time // when a server last needed what is granted
	shortened       time.Time
}

func (s *leases) evict() int64 { return Times.Evict + 2*s.agreed }

// plan returns the extension to commit, given the slowest server's round trip.
func (s *leases) plan(now time.Time, delayMs int64) int64 {
	usual := Times.Evict / 2
	lease := usual
	for lease/leaseTrips < delayMs && lease < MaxLease.Milliseconds() {
		lease *= 2
	}
	switch want := lease - usual; {
	case want >= s.granted:
		s.needed, s.granted = now, min(want, s.agreed)
		if want >= s.agreed {
			return want
		}
	case now.Sub(s.needed) > leaseShrinkDelay:
		s.needed, s.shortened, s.granted = now, now, want
	}
	if now.Sub(s.shortened).Milliseconds() > s.evict() {
		return s.granted
	}
	return s.agreed
}

// adaptLeases commits the extension that leases.plan returns.
func (l *Leader) adaptLeases() {
	var delay int64
	l.mu.Lock()
	for _, s := range l.seen {
		if s.up() {
			delay = max(delay, s.DelayMs)
		}
	}
	agreed, next := l.leases.agreed, l.leases.plan(time.Now(), delay)
	l.mu.Unlock()
	if next == agreed {
		return
	}
	if _, err := l.Do(l.ctx, &wire.Command{Op: wire.OpExtendLeases, Until: next}); err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leases.agreed, l.leases.granted = next, next
	l.coordinator.SetEvict(l.leases.evict())
	l.log.Info("failover timeout adjusted to the heartbeat delay", "delay_ms", delay, "failover_ms", l.leases.evict())
}
