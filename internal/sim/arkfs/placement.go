package arkfs

import (
	"errors"
	"fmt"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/sim/bubble"
)

// verifyPlacement verifies where a settled cluster has its replicas.
func (op *operator) verifyPlacement() *topology.Cluster {
	op.awaitSettled()
	f := op.topology()
	for i := range f.Chains {
		op.Must(op.checkChain(&f.Chains[i]), "wrong placement of "+describe(&f.Chains[i]))
	}
	op.Must(op.checkShares(f), "a disk has not got its share")
	op.CountSilently("check: placement")
	if !op.watcher.lastRetirement().IsZero() {
		op.until("old replicas are deleted", func() error { return op.checkDeleted(f) })
	}
	return f
}

func (op *operator) checkChain(c *topology.Chain) error {
	var hosts []*host
	for _, m := range c.Members {
		h := op.hostOf(m.Target.Slot())
		switch {
		case m.State != topology.Serving || m.Joining != 0 || m.Outgoing != 0 || m.Fenced:
			return errors.New("a move is not finished")
		case h.away || !slices.Contains(h.activeDisks(), h.disks[m.Target.Slot().Disk()]):
			return errors.New("a replica is on a lost or drained disk")
		case slices.Contains(hosts, h):
			return errors.New("two replicas share a server")
		}
		hosts = append(hosts, h)
	}
	if len(hosts) != op.factor() {
		return fmt.Errorf("the replication factor is %d", op.factor())
	}
	if racks := countRacks(op.active()); countRacks(hosts) < min(racks, len(hosts)) {
		return fmt.Errorf("replicas share a rack, and there are %d racks", racks)
	}
	return nil
}

// checkShares looks for a replica that could move to a disk which, for its capacity, would then still have fewer.
func (op *operator) checkShares(f *topology.Cluster) error {
	counts := replicaCounts(f)
	load := func(d *disk, change int) float64 { return float64(counts[d.slot]+change) / float64(d.capacity) }
	for _, c := range f.Chains {
		var hosts []*host
		for _, m := range c.Members {
			hosts = append(hosts, op.hostOf(m.Target.Slot()))
		}
		for i, m := range c.Members {
			from, others := hosts[i].disks[m.Target.Slot().Disk()], slices.Delete(slices.Clone(hosts), i, i+1)
			for _, to := range op.activeDisks() {
				h := op.hostOf(to.slot)
				if !slices.Contains(others, h) && countRacks(append(others, h)) >= countRacks(hosts) && load(to, +1) < load(from, -1) {
					return fmt.Errorf("%s has %d replicas, and could take that of chain %d from %s, which has %d",
						to.dir, counts[to.slot], c.ID, from.dir, counts[from.slot])
				}
			}
		}
	}
	return nil
}

// checkDeleted verifies that the disks of running servers have chunks only of the chains that they are in.
func (op *operator) checkDeleted(f *topology.Cluster) error {
	all := takeImages(op.present(), bubble.Clone)
	defer all.close()
	for _, im := range all {
		op.Must(im.open(), "open an image")
		for _, c := range f.Chains {
			if _, member := c.Member(topology.TargetOf(c.ID, im.slot)); !member && len(im.chunks(c.ID)) > 0 {
				return fmt.Errorf("%s has %d chunks of %s", im.dir, len(im.chunks(c.ID)), describe(&c))
			}
		}
	}
	return nil
}

func countRacks(hosts []*host) int {
	racks := map[string]bool{}
	for _, h := range hosts {
		racks[h.failureDomain()] = true
	}
	return len(racks)
}

func replicaCounts(f *topology.Cluster) map[topology.Slot]int {
	counts := map[topology.Slot]int{}
	for _, c := range f.Chains {
		for _, m := range c.Members {
			counts[m.Target.Slot()]++
		}
	}
	return counts
}
