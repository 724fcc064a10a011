package leader

import (
	"cmp"
	"context"
	"slices"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
)

// monitor logs failures and recoveries of servers, disks and chains.
type monitor struct {
	*registry
	warnings map[any]string // the last warning, by server, disk or topic
}

func (m *monitor) run(ctx context.Context, status func() *wire.Status) {
	m.warnings = make(map[any]string)
	for wait := SilentAfter; concurrent.Sleep(ctx, wait); wait = SilentAfter / 2 {
		if m.awake.resumedWithin(SilentAfter) {
			continue // all servers still seem silent
		}
		s := status()
		h := s.Health()
		m.registry.mu.Lock()
		patienceMs := m.registry.faults.detector.Patience(m.now(), m.registry.faults.view)
		m.registry.mu.Unlock()
		if m.cfg.Replica.SyncProposals(ctx) != nil || ctx.Err() != nil {
			continue // to a leader that can't commit, all others seem to be down
		}
		for i, server := range s.Cluster.Servers {
			m.server(server, s.Seen[i], patienceMs)
		}
		m.faults(s)
		warning := ""
		switch {
		case h.Unavailable > 0:
			warning = "data is unavailable: start the missing servers, or see gopherwood ark promote"
		case h.ReadOnly > 0:
			warning = "some data has one replica left and is read-only"
		case h.Degraded > 0:
			warning = "some data has fewer replicas than configured"
		}
		m.note("chains", warning, "all chains are fully replicated again", "unavailable", h.Unavailable, "read_only", h.ReadOnly, "degraded", h.Degraded)
		m.note("files", when(s.Checked.Damaged > 0, "files have missing or corrupt data: gopherwood ark fsck lists them"), "no file has missing or corrupt data any more", "files", s.Checked.Damaged)
		m.note("orphans", when(s.Checked.OrphanChunks > 0, "orphaned chunks are quarantined: see gopherwood ark fsck"), "no orphaned chunks are left", "chunks", s.Checked.OrphanChunks)
	}
}

func (m *monitor) server(s topology.Server, seen wire.ServerState, patienceMs int64) {
	down := seen.AgoMs < 0 || seen.AgoMs > SilentAfter.Milliseconds()
	if down && seen.AgoMs >= 0 && seen.AgoMs <= patienceMs {
		return // the fault may be the leader's own
	}
	m.note(s.ID, when(down, "a storage server is down"), "a storage server is back", "id", s.ID, "address", s.Addr)
	for i := 0; i < len(seen.Disks) && !down; i++ {
		d, slot := seen.Disks[i], topology.SlotOf(s.ID, uint8(i))
		if s.UsageOf(i).Mode == topology.Removed {
			continue
		}
		warning := cmp.Or(when(d.Bad != "" && !d.Unreachable, "a disk has failed"),
			when(d.Unreachable, "a disk can't be reached"),
			when(d.Warning != "", "a disk has lost its data"), when(d.Full, "a disk is full"))
		m.note(slot, warning, "a disk is healthy again", "id", s.ID, "disk", i, "detail", cmp.Or(d.Bad, d.Warning))
	}
}

// faults logs what the failure detector has found, and the metadata servers that are left out.
func (m *monitor) faults(s *wire.Status) {
	found := make(map[uint16]detector.Fault)
	for _, f := range slices.Backward(s.Faults) {
		found[f.Server] = f
	}
	type topic struct {
		name string
		id   uint16
	}
	for _, one := range s.Cluster.Servers {
		f, faulty := found[one.ID]
		warning := cmp.Or(when(f.Excluded, "a server is excluded from its chains"),
			when(f.Avoid, "new files avoid a server or a disk"),
			when(faulty, "a server has a faulty link"))
		m.note(topic{"fault", one.ID}, warning, "a server is no longer suspected", "id", one.ID, "detail",
			when(faulty, f.String()))
	}
	for _, v := range s.Metadata {
		m.note(topic{"group", v.ID}, when(v.Silent || v.Behind, "a metadata server is left out of the Raft group"),
			"a metadata server is back in the Raft group", "id", v.ID)
	}
}

// note logs a new warning, or the recovery message once the previous warning has cleared.
func (m *monitor) note(topic any, warning, over string, args ...any) {
	switch warning {
	case m.warnings[topic]:
	case "":
		m.log.Info(over, args...)
	default:
		m.log.Warn(warning, args...)
	}
	m.warnings[topic] = warning
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}
