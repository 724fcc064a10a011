package leader

import (
	"cmp"
	"context"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/rebalance"
)

// grow adds a chain table when there are too few chains for the disks or none has them all, and reports whether one is
// due.
//
// A table depends only on the earlier ones. So when a restore has lost tables whose replicas are still on the disks,
// they are recreated with the same chains, and their files can be salvaged.
func (m *mover) grow(ctx context.Context, s *survey, stable bool) (due bool) {
	var disks []rebalance.Disk
	active := 0
	for _, d := range s.disks {
		disks = append(disks, d.Disk)
		if d.Leave == 0 {
			active++
		}
	}
	have := len(s.cluster.Chains)
	m.registry.mu.Lock()
	lost := m.registry.onDisks
	m.registry.mu.Unlock()
	forgotten := max(lost.chains, lost.plainChains) > have
	scarce := 2*have*s.policy.Copies < active*m.cfg.ChainsPerDisk &&
		!s.policy.Paused && !s.inMaintenance() && !s.awaitsDisk()
	c, size := nextTable(&s.cluster, lost)
	if size > 0 && ((!forgotten && !scarce) || have+size > rebalance.MaxChains) {
		return false
	}
	if !stable {
		return true
	}
	if size > 0 {
		table := rebalance.Place(disks, size, s.policy.Copies)
		if table == nil {
			return false
		}
		c.Tables, c.All = [][][]topology.Slot{table}, forgotten
	}
	switch _, err := m.Do(ctx, c); {
	case err != nil:
	case size > 0:
		m.log.Info("new chains created", "chains", size, "copies", s.policy.Copies)
	default:
		m.log.Info("new files are striped over all disks", "chains", have)
	}
	return true
}

// tableEvidence is what the disks show of tables that a restore may have lost.
type tableEvidence struct {
	chains      int // that have existed
	plainChains int // see topology.Cluster.PlainChains
}

// nextTable returns the command for the next table, and how many new chains that needs.
func nextTable(f *topology.Cluster, lost tableEvidence) (c *wire.Command, chains int) {
	have := len(f.Chains)
	if f.PlainChains() == 0 && have < cmp.Or(lost.plainChains, lost.chains) {
		c = &wire.Command{Op: wire.OpAddTables, Count: have}
		return c, min(have, namespace.MaxStripe)
	}
	c = &wire.Command{Op: wire.OpStripe, Count: have}
	if !f.Striped() {
		return c, 0
	}
	return c, max(min(have, namespace.MaxStripe), have/growthShare)
}
