package chunkstore

import (
	"slices"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
)

// Targets returns the targets that have data here, or have been up to date and not deleted since.
func (d *Disk) Targets() (all []topology.TargetID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for t, h := range d.table.live.History {
		if h.Served > 0 || h.Rows > 0 || h.Quarantined > 0 {
			all = append(all, t)
		}
	}
	slices.Sort(all)
	return all
}

// Delete deletes a target that is not in this version of its chain. The version is durable before any chunk is gone, so
// that what a crash leaves is never taken for a complete replica. The disk must have format 3, and nobody may use the
// target meanwhile.
func (d *Disk) Delete(t topology.TargetID, version uint64) {
	d.log.order.Lock()
	d.log.add(&change{Kind: retire, Target: t, Version: chain.Version{Chain: version}}, nil)
	writes := d.writesInFlight(t)
	d.log.order.Unlock()
	for _, w := range writes {
		d.forget(remove, w.key)
	}
	for page := range d.table.rowPages(chunksOf(t, "", "")) {
		for _, r := range page {
			d.Remove(t, r.Chunk)
		}
	}
}
