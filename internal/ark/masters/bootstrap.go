package masters

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"gopherwood/internal/ark/placement"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// found gives the file system its first chains when all servers are there.
func (l *leader) found() {
	f, _ := l.m.state.now()
	if len(f.Tables) > 0 {
		return
	}
	want := l.m.cfg.Servers
	l.mu.Lock()
	l.waits = fmt.Sprintf("%d of the %d servers with disks have registered", len(f.Servers), want)
	there := !slices.ContainsFunc(f.Servers, func(s topology.Server) bool { return l.seen[s.ID] == nil })
	l.mu.Unlock()
	if len(f.Servers) < want || !there {
		return
	}
	l.upgrade()
	ctx, cancel := context.WithTimeout(l.term.Context(), answerWait)
	defer cancel()
	var all [][]topology.Slot
	for disk := range topology.MaxDisks {
		all = append(all, l.chains(f.Servers, uint8(disk))...)
	}
	if _, err := l.call(ctx, &wire.Command{Do: wire.Table, Chains: all}); err == nil {
		l.m.cfg.Logger.Info("new chains created", "chains", len(all), "copies", l.m.cfg.Copies)
	}
}

// chains spreads chains over the disks of all servers that have this place among theirs; nil if there are too few.
func (l *leader) chains(servers []topology.Server, disk uint8) (chains [][]topology.Slot) {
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
