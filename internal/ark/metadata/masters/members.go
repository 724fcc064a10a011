package masters

import (
	"context"
	"sync/atomic"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
)

// members caches what the replica knows of the metadata servers, so that readers don't wait for it.
type members struct {
	r     *replica.Replica
	known atomic.Pointer[state.Ensemble]
	ids   atomic.Pointer[[]uint16]
	slow  atomic.Pointer[[]detector.Complaint]
}

// ensemble returns nil until the ensemble has bootstrapped.
func (m *members) ensemble() *state.Ensemble {
	if m.known.Load() == nil {
		if s := m.r.Status(); s.Ensemble != 0 {
			m.known.Store(&state.Ensemble{ID: s.Ensemble, Rebuilt: s.Rebuilt})
		}
	}
	return m.known.Load()
}

func (m *members) get() []uint16 {
	if ids := m.ids.Load(); ids != nil {
		return *ids
	}
	return nil
}

func (m *members) poll(ctx context.Context) {
	for pause := retryPause; concurrent.Sleep(ctx, pause); pause = min(2*pause, membersEvery) {
		var ids []uint16
		trips := make(map[uint16]int64)
		for _, one := range m.r.Status().Members {
			if one.Learner {
				continue
			}
			ids = append(ids, one.ServerID)
			if one.Measured && one.ServerID != m.r.ServerID() {
				trips[one.ServerID] = one.RoundTripMs
			}
		}
		if len(ids) > 0 {
			m.ids.Store(&ids)
		}
		m.slow.Store(new(detector.SlowRoundTrips(detector.SlowRaft, trips)))
	}
}

// Complaints returns what this server has observed of the other metadata servers.
func (m *Master) Complaints() []detector.Complaint {
	if slow := m.members.slow.Load(); slow != nil {
		return *slow
	}
	return nil
}
