package masters

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"gopherwood/internal/ark/placement"
	"gopherwood/internal/ark/rebalance"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// bootstrap creates the first chains once enough servers are running. One that joined and is down gets its share if it returns.
func (l *leader) bootstrap() {
	f, _ := l.m.state.currentCluster()
	if len(f.Tables) > 0 {
		return
	}
	servers, ready := l.firstServers(f.Servers)
	if !ready {
		return
	}
	if l.upgrade(); !l.levelSettled() {
		return
	}
	ctx, cancel := context.WithTimeout(l.term.Context(), requestTimeout)
	defer cancel()
	var tables [][][]topology.Slot
	for disk := range topology.MaxDisks {
		if t := l.newTable(servers, uint8(disk)); t != nil {
			tables = append(tables, t)
		}
	}
	all := slices.Concat(tables...)
	c := &wire.Command{Op: wire.OpCreateTables, Chains: all}
	if now, _ := l.m.state.currentCluster(); now.Level >= topology.LevelElastic {
		l.adjustPlacement(servers, all)
		c = &wire.Command{Op: wire.OpAddTables, Level: topology.LevelElastic, Tables: tables}
	}
	if _, err := l.call(ctx, c); err == nil {
		l.m.cfg.Logger.Info("new chains created", "chains", len(all), "copies", l.m.cfg.Copies)
	}
}

// firstServers returns the servers that get the first chains, and whether they are ready for them.
func (l *leader) firstServers(registered []topology.Server) (servers []topology.Server, ready bool) {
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
	switch want := l.m.cfg.Servers; {
	case len(servers) < want:
		l.waitReason = fmt.Sprintf("%d of the %d servers with disks are running", len(servers), want)
	case len(unconfirmed) > 0:
		l.waitReason = notReported(unconfirmed)
	default:
		return servers, true
	}
	return nil, false
}

func notReported(servers []uint16) string {
	return fmt.Sprintf("servers %v have not reported to the leader; start them if they are not running", servers)
}

// levelSettled reports whether the feature level is the highest, or a server of an earlier version holds it down. Otherwise the
// order in which servers start would decide whether a new cluster gets the trash, and chains that respect its racks.
func (l *leader) levelSettled() bool {
	if f, _ := l.m.state.currentCluster(); f.Level >= topology.MaxLevel {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.upgradeWaits) > 0 {
		l.waitReason = notReported(l.upgradeWaits)
	}
	return slices.ContainsFunc(l.upgradeWaits, func(id uint16) bool { return l.seen[id] != nil && l.seen[id].level < topology.MaxLevel })
}

// confirms reports whether a server uses the disk numbers that it is registered with. A slow registration is sent
// twice, which gives new disks two numbers; chains that were created with the wrong ones would never serve.
func (s *serverReport) confirms(registered topology.Server) bool {
	return s != nil && (s.level < topology.LevelIntegrity ||
		slices.EqualFunc(s.disks, registered.Disks, func(d wire.DiskState, number uint64) bool { return d.Disk == number || d.Bad != "" }))
}

// adjustPlacement adjusts proposed chains to respect racks, capacities and unequal numbers of disks.
func (l *leader) adjustPlacement(servers []topology.Server, chains [][]topology.Slot) {
	c := rebalance.Cluster{Copies: l.m.cfg.Copies, Balance: true}
	l.mu.Lock()
	for _, s := range servers {
		for i := range s.Disks {
			d := rebalance.Disk{Slot: topology.SlotOf(s.ID, uint8(i)), Rack: l.seen[s.ID].rack, Up: true, Free: unknownFree}
			if diskStates := l.seen[s.ID].disks; i < len(diskStates) {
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

// newTable spreads chains over the disks that have the given index on their servers. It returns nil if there are too few.
func (l *leader) newTable(servers []topology.Server, disk uint8) (chains [][]topology.Slot) {
	var slots []topology.Slot
	for _, s := range servers {
		if int(disk) < len(s.Disks) {
			slots = append(slots, topology.SlotOf(s.ID, disk))
		}
	}
	if len(slots) < l.m.cfg.Copies {
		return nil
	}
	t, _, err := placement.New(len(slots), (l.m.cfg.ChainsPerDisk*len(slots)+l.m.cfg.Copies-1)/l.m.cfg.Copies, l.m.cfg.Copies, rand.New(rand.NewPCG(rand.Uint64(), 1)))
	if err != nil {
		l.m.cfg.Logger.Error("cannot create chains", "err", err)
		return nil
	}
	for _, c := range t {
		var one []topology.Slot
		for _, d := range c {
			one = append(one, slots[d])
		}
		chains = append(chains, one)
	}
	return chains
}
