package client

import (
	"math"
	"slices"

	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

func servesReads(m topology.Member) bool { return m.State == topology.Serving && !m.Fenced }

func (c *Client) isResponsive(t topology.TargetID) bool {
	link := c.router.Server(t.Slot().Server())
	return link != nil && !link.Suspect()
}

// pickReplica returns the serving target that should be the first to deliver n bytes and is not in avoid, or 0.
// Unresponsive servers and suspect are chosen last.
func (c *Client) pickReplica(
	at topology.Chain, n int, avoid []topology.TargetID, suspect topology.TargetID,
) (best topology.TargetID) {
	lowest := math.Inf(1)
	for _, m := range at.Members {
		if !servesReads(m) || slices.Contains(avoid, m.Target) {
			continue
		}
		cost := c.router.Reads.Cost(m.Target.Slot().Server(), n)
		if m.Target == suspect || !c.isResponsive(m.Target) {
			cost += lastResort
		}
		if cost < lowest {
			best, lowest = m.Target, cost
		}
	}
	return best
}

// hedge cancels a read from t if it is late, so that it is repeated on another replica of the chain.
func (c *Client) hedge(r *routing.Request, read *wire.IdleContext, at topology.Chain, t topology.TargetID) {
	r.Hedge(func() bool {
		return slices.ContainsFunc(at.Members, func(m topology.Member) bool {
			return m.Target != t && servesReads(m) && c.isResponsive(m.Target)
		})
	}, func() { read.CancelCause(errSlow) })
}

// replicaChooser assigns pieces to replicas, by one version of the topology.
type replicaChooser struct {
	c       *Client
	cluster topology.Cluster
	servers map[uint16]assigned
}

// assigned is what a replicaChooser knows of a server.
type assigned struct {
	responsive bool
	bytes      int // of the pieces that it has got
}

func (c *Client) replicas() replicaChooser {
	return replicaChooser{c, c.Cluster(), make(map[uint16]assigned)}
}

// assign gives a piece of n bytes the replica on a responsive server that should deliver it first, and reports whether
// there is one. It favors the servers for which prefer, which may be nil, is true.
func (r *replicaChooser) assign(p *piece, n int, prefer func(server uint16) bool) bool {
	l := p.file.layout
	if int(l.Table) >= len(r.cluster.Tables) {
		return false
	}
	table := r.cluster.Tables[l.Table].Chains
	p.chain, p.target = &r.cluster.Chains[table[l.Chain(uint64(p.index), len(table))]], 0
	lowest := math.Inf(1)
	for _, m := range p.chain.Members {
		id := m.Target.Slot().Server()
		server, known := r.servers[id]
		if !known {
			server.responsive = r.c.isResponsive(m.Target)
			r.servers[id] = server
		}
		if !servesReads(m) || !server.responsive {
			continue
		}
		cost := r.c.router.Reads.Cost(id, server.bytes+n)
		if prefer != nil && prefer(id) {
			cost /= batchBonus
		}
		if cost < lowest {
			p.target, lowest = m.Target, cost
		}
	}
	if id := p.target.Slot().Server(); p.target != 0 {
		r.servers[id] = assigned{true, r.servers[id].bytes + n}
	}
	return p.target != 0
}
