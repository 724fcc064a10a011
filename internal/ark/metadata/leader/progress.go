package leader

import (
	"maps"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/rebalance"
	"gopherwood/internal/ark/metadata/state"
)

// progress is what one step of the mover has found.
type progress struct {
	wire.Movement
	rev  uint64 // of the topology
	busy bool
}

// meter adds up what the running moves have copied.
type meter struct {
	moves   map[topology.TargetID]wire.RunningMove // as last seen
	done    int64
	samples []sample // of the last rateWindow
}

type sample struct {
	at   time.Time
	done int64
}

var stuckCauses = map[rebalance.Obstacle]string{rebalance.NoServer: wire.CauseServers, rebalance.NoSpace: wire.CauseSpace, rebalance.NoSource: wire.CauseUnavailable}

func (m *meter) measure(s *survey, d *moveDispatcher, plan *rebalance.Plan) *progress {
	p := &progress{rev: s.cluster.Rev}
	p.Running = d.running
	var queued []rebalance.Move
	for _, move := range plan.Moves {
		if d.holdCause(move, &s.cluster.Chains[move.Chain]) == "" {
			queued = append(queued, move)
		}
	}
	for _, stuck := range plan.Stuck {
		d.block(stuckCauses[stuck.Why], stuck.Chain)
	}
	for _, cause := range slices.Sorted(maps.Keys(d.blocked)) {
		p.Blocked = append(p.Blocked, wire.Blocked{Cause: cause, Chains: len(d.blocked[cause])})
	}
	p.Queued, p.busy, p.HealInMs = len(queued), len(d.running)+len(queued)+d.finishing > 0, s.gracePeriods()
	p.Settled = !p.busy && len(p.Blocked)+len(d.next) == 0 && !d.awaited && !d.behind
	p.LeftBytes, p.LeftMs = remaining(s, d.running, queued)
	if !p.busy {
		*m = meter{}
		return p
	}
	p.DoneBytes, p.Rate = m.add(s, p.Running)
	// Less than a chunk only shows that the first ones are in transit.
	if p.Rate*int64(rateWindow/time.Second) >= state.ChunkBytes {
		p.LeftMs = max(p.LeftMs, int64(float64(p.LeftBytes)*1000/float64(p.Rate)))
	}
	return p
}

// add accounts for the running moves, and returns the bytes copied so far and per second.
func (m *meter) add(s *survey, running []wire.RunningMove) (done, rate int64) {
	now := make(map[topology.TargetID]wire.RunningMove, len(running))
	for _, r := range running {
		id := topology.TargetOf(r.Chain, r.To)
		r.Copied = max(r.Copied, m.moves[id].Copied)
		now[id] = r
		if m.moves != nil { // the first sample is an earlier leader's work
			m.done += r.Copied - m.moves[id].Copied
		}
		delete(m.moves, id)
	}
	for id, r := range m.moves {
		if _, completed := s.cluster.Chains[r.Chain].Member(id); completed {
			m.done += max(0, r.Bytes-r.Copied)
		}
	}
	m.moves = now
	m.samples = append(slices.DeleteFunc(m.samples, func(o sample) bool { return s.at.Sub(o.at) > rateWindow }), sample{s.at, m.done})
	if first := m.samples[0]; s.at.Sub(first.at) >= minRateWindow {
		rate = int64(float64(m.done-first.done) / s.at.Sub(first.at).Seconds())
	}
	return m.done, rate
}

// remaining returns the bytes left to copy, and how long the busiest server or disk needs for them at its limit.
func remaining(s *survey, running []wire.RunningMove, queued []rebalance.Move) (bytes, ms int64) {
	in, out := make(map[topology.Slot]int64), make(map[topology.Slot]int64)
	var most int64
	charge := func(sums map[topology.Slot]int64, disk topology.Slot, n int64) {
		if !s.policy.PerDisk {
			disk = topology.SlotOf(disk.Server(), 0)
		}
		sums[disk] += n
		most = max(most, sums[disk])
	}
	add := func(chain uint32, to topology.Slot, n int64) {
		bytes += n
		charge(in, to, n)
		sources := s.cluster.Chains[chain].Sources()
		for _, from := range sources {
			charge(out, from.Target.Slot(), n/int64(len(sources)))
		}
	}
	for _, r := range running {
		add(r.Chain, r.To, r.Bytes-r.Copied)
	}
	for _, m := range queued {
		add(m.Chain, m.To, m.Bytes)
	}
	return bytes, int64(float64(most) * 1000 / float64(s.policy.MoveRate))
}

// gracePeriods returns the remaining grace period of each disk that is down and has replicas.
func (s *survey) gracePeriods() map[topology.Slot]int64 {
	left := make(map[topology.Slot]int64)
	for _, d := range s.disks {
		if !d.Up && d.Leave == 0 && d.inUse {
			left[d.Slot] = max(1, s.policy.HealAfterMs-d.down.Milliseconds(), s.maintenanceLeftMs())
		}
	}
	return left
}
