package routing

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// addresses lists the metadata servers. It is immutable.
type addresses struct {
	all     []string // the seeds, and then the other members
	members []string // as reported by the cluster; initially the seeds
}

// learn sets the metadata servers from their IDs, and a topology that has their addresses.
func (c *Router) learn(f *topology.Cluster, ids []uint16) {
	var members []string
	for _, id := range ids {
		if s, ok := f.Server(id); ok {
			members = append(members, s.Addr)
		}
	}
	c.setMembers(members)
}

func (c *Router) setMembers(members []string) {
	if len(members) > 0 {
		c.masters.Store(&addresses{all: union(c.seeds, members), members: members})
	}
}

// union returns first, followed by those of second that it lacks.
func union(first, second []string) []string {
	inFirst := func(addr string) bool { return slices.Contains(first, addr) }
	return slices.Concat(first, slices.DeleteFunc(slices.Clone(second), inFirst))
}

// replaced reports whether all metadata servers are in foreign.
func (a *addresses) replaced(foreign []string) bool {
	return !slices.ContainsFunc(a.members, func(addr string) bool { return !slices.Contains(foreign, addr) })
}

// Identity is the state that a process passes to its successor.
type Identity struct {
	FileSystem uint64   // 0: not known yet
	Masters    []string // their addresses
}

// Identity returns the router's identity.
func (c *Router) Identity() Identity {
	f, _ := c.Cluster()
	return Identity{f.ID, c.masters.Load().members}
}

// Inherit adopts the identity of an earlier router. It must precede all other calls.
func (c *Router) Inherit(id Identity) {
	if id.FileSystem == 0 {
		return
	}
	c.cluster.ID = id.FileSystem
	c.setMembers(id.Masters)
}

// leaveAvoided makes Call start with another metadata server if the preferred one has been found slow or unreachable.
func (c *Router) leaveAvoided(changed []topology.Server) {
	all, i := c.masters.Load().all, c.preferred.Load()
	for _, s := range changed {
		avoided := len(s.Usage) > 0 && !slices.ContainsFunc(s.Usage, func(u topology.Usage) bool { return !u.Avoided })
		if avoided && int(i) < len(all) && all[i] == s.Addr {
			c.preferred.CompareAndSwap(i, (i+1)%uint32(len(all)))
		}
	}
}
