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
	var members []string
	for _, id := range ids {
		if s, ok := f.Server(id); ok {
			members = append(members, s.Addr)
		}
	}
	c.setMembers(members)
}

func (c *Chart) setMembers(members []string) {
	next := addresses{all: slices.Clone(c.given), members: members}
	for _, addr := range members {
		if !slices.Contains(next.all, addr) {
			next.all = append(next.all, addr)
		}
	}
	if len(members) > 0 {
		c.masters.Store(&next)
	}
}

// replaced reports whether all metadata servers are among some addresses.
func (a *addresses) replaced(foreign []string) bool {
	return !slices.ContainsFunc(a.members, func(addr string) bool { return !slices.Contains(foreign, addr) })
}

// Identity is what a process passes on to one that takes its place.
type Identity struct {
	FileSystem uint64   // 0: not known yet
	Masters    []string // their addresses
}

// Identity returns what the chart knows.
func (c *Chart) Identity() Identity {
	f, _ := c.Fleet()
	return Identity{f.ID, c.masters.Load().members}
}

// Inherit takes the identity of an earlier chart. It has to precede all other calls.
func (c *Chart) Inherit(id Identity) {
	if id.FileSystem == 0 {
		return
	}
	c.fleet.ID = id.FileSystem
	c.setMembers(id.Masters)
}
