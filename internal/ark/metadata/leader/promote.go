package leader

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
	v, _ := c.state.CheckView()
	defer v.Names.Release()
	var promotions []wire.Promotion
	versions := make(map[uint32]*topology.Chain)
	o.Sources = make(map[uint32]topology.TargetID)
	c.registry.mu.Lock()
	for _, chain := range v.Topology.Chains {
		if chain.Head() != 0 {
			continue
		}
		p := wire.Promotion{Chain: chain.ID}
		if next, ok := c.registry.coordinator.Promotion(c.now(), &chain); ok {
			p.Source, versions[chain.ID] = next.Head(), &next
		}
		for _, m := range chain.Members {
			if m.State == topology.Last || chain.Restored != 0 {
				p.Awaited = append(p.Awaited, m.Target)
			}
		}
		promotions, o.Sources[chain.ID] = append(promotions, p), p.Source
	}
	c.registry.mu.Unlock()
	r, err := fsck.Run(ctx, c, v, o)
	r.Promotions = promotions
	for i := 0; i < len(promotions) && o.Apply && err == nil; i++ {
		if next := versions[promotions[i].Chain]; next != nil {
			promotions[i].Applied, err = c.commitPromotion(next)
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

// commitPromotion commits a promotion as the next version of its chain, unless the chain or its disks have changed
// since.
func (c *checks) commitPromotion(next *topology.Chain) (bool, error) {
	c.registry.mu.Lock()
	f := c.state.Cluster()
	ok := !c.rolledBack.Load() && c.registry.coordinator.Propose(c.now(), &f.Chains[next.ID], next)
	c.registry.mu.Unlock()
	if !ok {
		return false, nil
	}
	update := &wire.Command{Op: wire.OpUpdateChains, Next: []topology.Chain{*next}}
	if _, err := c.Do(c.ctx, update); err != nil {
		return false, err
	}
	slot := next.Head().Slot()
	c.log.Warn("an operator has promoted an older replica", "chain", next.ID, "id", slot.Server(), "disk", slot.Disk())
	return true, nil
}
