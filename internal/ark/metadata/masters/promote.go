package masters

import (
	"cmp"
	"context"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/fsck"
)

// promote lists what would be lost if every unavailable chain continued from its freshest live replica. With o.Apply it
// promotes those replicas.
func (c *checks) promote(ctx context.Context, o fsck.Options) (wire.CheckReport, error) {
	l := c.l
	v, _ := c.view()
	defer v.Names.Release()
	var promotions []wire.Promotion
	versions := make(map[uint32]*topology.Chain)
	o.Sources = make(map[uint32]topology.TargetID)
	l.mu.Lock()
	for _, chain := range v.Topology.Chains {
		if chain.Head() != 0 {
			continue
		}
		p := wire.Promotion{Chain: chain.ID}
		if next, ok := l.coordinator.Promotion(l.now(), &chain); ok {
			p.Source, versions[chain.ID] = next.Head(), &next
		}
		for _, m := range chain.Members {
			if m.State == topology.Last || chain.Restored != 0 {
				p.Awaited = append(p.Awaited, m.Target)
			}
		}
		promotions, o.Sources[chain.ID] = append(promotions, p), p.Source
	}
	l.mu.Unlock()
	r, err := fsck.Run(ctx, c, v, o)
	r.Promotions = promotions
	for i := 0; i < len(promotions) && o.Apply && err == nil; i++ {
		if next := versions[promotions[i].Chain]; next != nil {
			promotions[i].Applied, err = l.promote(next)
		}
	}
	if slices.ContainsFunc(promotions, func(p wire.Promotion) bool { return p.Applied }) {
		c.noteDamaged(r.Summary.Damaged)
	}
	if o.Apply {
		err = cmp.Or(err, c.invalidateCaches(false))
	}
	return r, err
}

// noteDamaged makes the status show the files that a promotion has damaged, without waiting for the next check.
func (c *checks) noteDamaged(files int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.summary.Damaged, c.summary.Affected = max(c.summary.Damaged, files), max(c.summary.Affected, files)
}

// promote commits a promotion as the next version of its chain, unless the chain or its disks have changed since.
func (l *leader) promote(next *topology.Chain) (bool, error) {
	l.mu.Lock()
	f, _ := l.m.state.currentCluster()
	ok := !l.rolledBack.Load() && l.coordinator.Propose(l.now(), &f.Chains[next.ID], next)
	l.mu.Unlock()
	if !ok {
		return false, nil
	}
	update := &wire.Command{Op: wire.OpUpdateChains, Next: []topology.Chain{*next}}
	if _, err := l.call(l.term.Context(), update); err != nil {
		return false, err
	}
	slot := next.Head().Slot()
	l.m.cfg.Logger.Warn("an operator has promoted an older replica", "chain", next.ID, "id", slot.Server(), "disk", slot.Disk())
	return true, nil
}
