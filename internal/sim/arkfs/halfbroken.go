package arkfs

import (
	"context"
	"slices"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/admin"
	"gopherwood/internal/sim/bubble"
)

const mainPort, raftPort = 7400, 7401

// halfFault breaks a part of a server. other is any other one.
type halfFault struct {
	name  string
	begin func(op *operator, h, other *host) (undo func())
	// named reports whether the status names the fault.
	named    func(s *ark.Status, h, other uint16) bool
	harmless bool // no replica may be evicted
}

func firewall(match func(h, other, from, to uint16, port int) bool) func(*operator, *host, *host) func() {
	return func(op *operator, h, other *host) func() {
		return op.Net.BlockPorts(func(from, to uint16, port int) bool { return match(h.id, other.id, from, to, port) })
	}
}

func hasFault(s *ark.Status, id uint16, kinds ...string) bool {
	return slices.ContainsFunc(s.Faults, func(f ark.Fault) bool {
		return f.Server == id && slices.Contains(kinds, f.Kind)
	})
}

func isSilent(s *ark.Status, id uint16) bool {
	return slices.ContainsFunc(s.Servers, func(o ark.ServerStatus) bool { return o.ID == id && o.Running })
}

var halfFaultTable = []halfFault{
	{
		name:  "closed port",
		begin: firewall(func(h, _, _, to uint16, port int) bool { return to == h && port == mainPort }),
		named: func(s *ark.Status, h, _ uint16) bool { return hasFault(s, h, "unreachable") },
	}, {
		name:  "no outbound connections",
		begin: firewall(func(h, _, from, _ uint16, port int) bool { return from == h && port == mainPort }),
		named: func(s *ark.Status, h, _ uint16) bool { return isSilent(s, h) },
	}, {
		name: "broken link",
		begin: firewall(func(h, other, from, to uint16, port int) bool {
			return port == mainPort && ((from == h && to == other) || (from == other && to == h))
		}),
		named: func(s *ark.Status, h, other uint16) bool {
			return slices.ContainsFunc([]uint16{h, other}, func(id uint16) bool {
				return hasFault(s, id, "unreachable", "isolated", "stalled")
			})
		},
	}, {
		name: "closed Raft port",
		begin: firewall(func(h, _, from, to uint16, port int) bool {
			return port == raftPort && (from == h || to == h)
		}),
		named: func(s *ark.Status, h, _ uint16) bool {
			return h > metadataServers || slices.ContainsFunc(s.MetadataServers, func(m ark.MetadataServer) bool {
				return m.ID == h && m.Silent
			})
		},
	}, {
		name: "slow disk", harmless: true,
		begin: func(_ *operator, h, _ *host) func() {
			d := h.mounted()[0]
			d.slowSync.Store(int64(300 * time.Millisecond))
			return func() { d.slowSync.Store(0) }
		},
		named: func(s *ark.Status, h, _ uint16) bool { return hasFault(s, h, "slow_disk") },
	}, {
		name: "slow link",
		begin: func(op *operator, h, _ *host) func() {
			return op.Net.SlowLinks(200*time.Millisecond, func(from, to uint16) bool {
				return (from == h.id) != (to == h.id)
			})
		},
		named: func(s *ark.Status, h, _ uint16) bool { return hasFault(s, h, "slow_link", "slow_raft") },
	}, {
		name: "pause of all heartbeats", harmless: true,
		begin: func(op *operator, _, _ *host) func() {
			undo := op.Net.BlockPorts(func(from, _ uint16, port int) bool {
				return from != bubble.ClientHost && port == mainPort
			})
			op.Wait(time.Second + bubble.UpTo(op.Rand, time.Second))
			undo()
			return func() {}
		},
		named: func(*ark.Status, uint16, uint16) bool { return true },
	},
}

// breakHalf breaks a part of one server. Writes must go on, the status must name the cause, and no other server may
// stay evicted. The background faults then resume beside it.
func breakHalf(op *operator) {
	resume := op.calm()
	op.awaitMoved()
	op.Wait(calmTime)
	hosts, fault := shuffled(op.Rand, op.active()), bubble.Pick(op.Rand, halfFaultTable)
	h, other, before := hosts[0], hosts[1], op.topology()
	op.Count("fault: "+fault.name, "server ", h.id, ", or its link to ", other.id)
	op.watcher.disturb(op.hosts...)
	undo, began := fault.begin(op, h, other), time.Now()
	if op.writeNewFile(); time.Since(began) > progressWithin {
		op.Fatalf("a write has taken %v", time.Since(began))
	}
	for named := false; !named; {
		op.watcher.disturb(op.hosts...)
		ctx, cancel := context.WithTimeout(op.ctx, statusTimeout)
		s, err := op.own.client.Status(ctx)
		cancel()
		named = err == nil && fault.named(s, h.id, other.id) &&
			othersServe(s, h.id, other.id, fault.name == "broken link")
		if !named && time.Since(began) > namedWithin {
			op.Must(err, "get the status")
			op.Fatalf("the status does not name the fault, or a healthy server is evicted: %+v", admin.Examine(s))
		}
		if !named && fault.harmless { // only writes show that a disk is slow
			op.writeNewFile()
		}
		op.Wait(reportWithin / 2)
	}
	if now := op.topology(); fault.harmless && len(now.ChangesSince(before.Rev).Chains) > 0 {
		op.Fatalf("a chain has changed: %s", describe(&now.ChangesSince(before.Rev).Chains[0]))
	}
	resume()
	op.Pause(maxPause)
	op.watcher.disturb(op.hosts...)
	undo()
}

// othersServe reports whether all replicas serve, except those of server h. With either, it may be other instead.
func othersServe(s *ark.Status, h, other uint16, either bool) bool {
	only := func(id uint16) bool {
		return !slices.ContainsFunc(s.Servers, func(o ark.ServerStatus) bool { return o.ID != id && o.Behind > 0 })
	}
	return only(h) || (either && only(other))
}
