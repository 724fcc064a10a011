package masters

import (
	"sync/atomic"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
)

// members caches the IDs of the metadata servers, so that readers don't wait for the replica.
type members struct {
	ids  atomic.Pointer[[]uint16]
	slow atomic.Pointer[[]detector.Complaint]
}

func (m *members) get() []uint16 {
	if ids := m.ids.Load(); ids != nil {
		return *ids
	}
	return nil
}

func (m *members) update(all []replica.MemberStatus) {
	var ids []uint16
	for _, one := range all {
		if !one.Learner {
			ids = append(ids, one.ServerID)
		}
	}
	if len(ids) > 0 {
		m.ids.Store(&ids)
	}
}

func (m *Master) pollMembers() {
	for pause := maintainEvery; concurrent.Sleep(m.ctx, pause); pause = min(2*pause, membersEvery) {
		all := m.r.Status().Members
		m.members.update(all)
		m.members.slow.Store(new(slowMembers(all, m.r.ServerID())))
	}
}

func slowMembers(all []replica.MemberStatus, self uint16) []detector.Complaint {
	trips := make(map[uint16]int64)
	for _, one := range all {
		if one.Measured && !one.Learner && one.ServerID != self {
			trips[one.ServerID] = one.RoundTrip.Milliseconds()
		}
	}
	return detector.SlowRoundTrips(detector.SlowRaft, trips)
}

// Complaints returns what this server has observed of the other metadata servers.
func Complaints(m *Master) []detector.Complaint {
	if slow := m.members.slow.Load(); slow != nil {
		return *slow
	}
	return nil
}
