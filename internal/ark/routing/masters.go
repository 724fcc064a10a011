package routing

import (
	"slices"

	"gopherwood/internal/ark/topology"
)

// addresses are where the metadata servers are. The value never changes; it is replaced.
type addresses struct {
	all     []string // those that the chart was given, and then the other members
	members []string // as the cluster has named them; at first the given ones
}

// learn takes the IDs of the metadata servers, in a fleet that has their addresses.
func (c *Chart) learn(f *topology.Fleet, ids []uint16) {
	next := addresses{all: slices.Clone(c.given)}
	for _, id := range ids {
		if s, ok := f.Server(id); ok {
			if next.members = append(next.members, s.Addr); !slices.Contains(next.all, s.Addr) {
				next.all = append(next.all, s.Addr)
			}
		}
	}
	if len(next.members) > 0 {
		c.masters.Store(&next)
	}
}

// replaced reports whether all metadata servers are among some addresses.
func (a *addresses) replaced(foreign []string) bool {
	return !slices.ContainsFunc(a.members, func(addr string) bool { return !slices.Contains(foreign, addr) })
}
