package leader

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/rebalance"
	"gopherwood/internal/platform/concurrent"
)

// bootstrap creates the first chains once enough servers are running. One that joined and is down gets its share if it returns.
func (l *Leader) bootstrap() {
	f := l.state.Cluster()
	if len(f.Tables) > 0 {
		return
	}
	servers, ready := l.firstServers(f.Servers)
	if !ready {
		return
	}
	l.upgrade()
	if !l.levelSettled() {
		return
	}
	c, chains, err := l.firstChains(servers)
	if err == nil {
		ctx, cancel := context.WithTimeout(l.ctx, requestTimeout)
		defer cancel()
		_, err = l.Do(ctx, c)
	}
	if err != nil {
		l.log.Warn("the first chains were not created; trying again", "err", err)
		concurrent.Sleep(l.ctx, bootstrapPause)
		return
	}
	l.log.Info("new chains created", "chains", chains, "copies", l.cfg.Copies)
}

// firstChains returns the command that creates the first chains, and their number.
func (l *Leader) firstChains(servers []topology.Server) (*wire.Command, int, error) {
	tables, err := plainTables(servers, l.cfg.ChainsPerDisk, l.cfg.Copies, rand.New(rand.NewPCG(rand.Uint64(), 1)))
	if err != nil {
		return nil, 0, err
	}
	all := slices.Concat(tables...)
	l.adjustPlacement(servers, all)
	tables = [][][]topology.Slot{rebalance.Sequence(all)}
	return &wire.Command{Op: wire.OpAddTables, Tables: tables}, len(all), nil
}

// firstServers returns the servers that get the first chains, and whether they are ready for them.
func (l *Leader) firstServers(registered []topology.Server) (servers []topology.Server, ready bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var unconfirmed []uint16
	for _, s := range registered {
		if !l.mayBeUp(s.ID) {
			continue
		}
		servers = append(servers, s)
		if !l.seen[s.ID].confirms(s) {
			unconfirmed = append(unconfirmed, s.ID)
		}
	}
	switch want := l.cfg.Servers; {
	case len(servers) < want:
		l.waitReason = fmt.Sprintf("%d of the %d servers with disks are running", len(servers), want)
	case len(unconfirmed) > 0:
		l.waitReason = fmt.Sprintf("servers %v have not reported to the leader; start them if they are not running",
			unconfirmed)
	default:
		return servers, true
	}
	return nil, false
}

// levelSettled reports whether the feature level is the highest. Otherwise the order in which servers start would
// decide the mode of a new cluster's root.
func (l *Leader) levelSettled() bool {
	if f := l.state.Cluster(); f.Level >= topology.MaxLevel {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.upgradeWaits) > 0 {
		l.waitReason = fmt.Sprintf("servers %v have not reported to the leader, or run an earlier version; "+
			"start them with this version", l.upgradeWaits)
	}
	return false
}

// confirms reports whether a server uses the disk numbers that it is registered with. A slow registration is sent
// twice, which gives new disks two numbers; chains that were created with the wrong ones would never serve.
func (s *serverReport) confirms(registered topology.Server) bool {
	same := func(d wire.DiskState, number uint64) bool { return d.Disk == number || d.Bad != "" }
	return s != nil && slices.EqualFunc(s.Disks, registered.Disks, same)
}

// adjustPlacement adjusts proposed chains to respect racks, capacities and unequal numbers of disks.
func (l *Leader) adjustPlacement(servers []topology.Server, chains [][]topology.Slot) {
	c := rebalance.Cluster{Copies: l.cfg.Copies, Balance: true}
	l.mu.Lock()
	for _, s := range servers {
		for i := range s.Disks {
			d := rebalance.Disk{
				Slot: topology.SlotOf(s.ID, uint8(i)), Rack: l.seen[s.ID].Rack, Up: true, Free: unknownFree,
			}
			if diskStates := l.seen[s.ID].Disks; i < len(diskStates) {
				d.Capacity = capacity(diskStates[i])
			}
			c.Disks = append(c.Disks, d)
		}
	}
	l.mu.Unlock()
	for _, disks := range chains {
		c.Chains = append(c.Chains, rebalance.Chain{Disks: disks, Serving: len(disks), Healthy: true})
	}
	for _, m := range rebalance.Make(c).Moves {
		chains[m.Chain][slices.Index(chains[m.Chain], m.From)] = m.To
	}
}

// plainTables spreads chains over the disks that have the same index on their servers, for each index that enough have.
// The search may take seconds, so indexes with as many disks share its result, in another order.
func plainTables(servers []topology.Server, perDisk, copies int, r *rand.Rand) (tables [][][]topology.Slot, err error) {
	var design [][]topology.Slot
	for disk, before := 0, 0; ; disk++ {
		var slots []topology.Slot
		for _, s := range servers {
			if disk < len(s.Disks) {
				slots = append(slots, topology.SlotOf(s.ID, uint8(disk)))
			}
		}
		if len(slots) < copies && disk > 0 {
			return tables, nil
		}
		if len(slots) != before {
			design = rebalance.Design(len(slots), (perDisk*len(slots)+copies-1)/copies, copies)
		}
		if design == nil {
			return nil, fmt.Errorf("%d replicas need as many disks, on different machines; there are %d",
				copies, len(slots))
		}
		before = len(slots)
		r.Shuffle(len(slots), func(i, j int) { slots[i], slots[j] = slots[j], slots[i] })
		chains := make([][]topology.Slot, len(design))
		for i, members := range design {
			for _, d := range members {
				chains[i] = append(chains[i], slots[d.Server()-1])
			}
		}
		tables = append(tables, chains)
	}
}
