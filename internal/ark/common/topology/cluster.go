package topology

import (
	"cmp"
	"fmt"
	"slices"
)

// Slot is a disk's position: a server and a disk index. A replacement disk has the same slot.
type Slot uint32

// SlotOf returns the slot of a server's disk; disks are counted from 0.
func SlotOf(server uint16, disk uint8) Slot { return Slot(server)<<8 | Slot(disk) }

// Server returns the server ID.
func (s Slot) Server() uint16 { return uint16(s >> 8) }

// Disk returns the disk's index on its server.
func (s Slot) Disk() uint8 { return uint8(s) }

// Server is a storage server.
type Server struct {
	ID    uint16   `cbor:"1,keyasint"`
	Addr  string   `cbor:"2,keyasint"` // host:port for clients and other servers
	Disks []uint64 `cbor:"3,keyasint"` // the latest generation number of each
	Rev   uint64   `cbor:"4,keyasint"`
	Level uint16   `cbor:"5,keyasint,omitempty"` // highest feature level that it supports

	// These are changed by [Cluster.Apply] only.
	Rack  string  `cbor:"6,keyasint,omitempty"`
	Usage []Usage `cbor:"7,keyasint,omitempty"` // by disk; empty: all are active
}

// Table is a list of chains for the chunks of files. It never changes. See [Cluster.Striped].
type Table struct {
	Chains []uint32 `cbor:"1,keyasint"`
	Rev    uint64   `cbor:"2,keyasint"`
}

// Cluster is the replicated configuration of servers and chains. Its slices are copied on write, so readers can keep a
// shallow copy.
type Cluster struct {
	ID      uint64   `cbor:"1,keyasint,omitempty"` // of the file system; 0: not bootstrapped
	Rev     uint64   `cbor:"2,keyasint"`           // counts changes
	Disks   uint64   `cbor:"3,keyasint,omitempty"` // highest disk number assigned
	Servers []Server `cbor:"4,keyasint,omitempty"` // by ID
	Tables  []Table  `cbor:"5,keyasint,omitempty"`
	Chains  []Chain  `cbor:"6,keyasint,omitempty"` // by ID, from 0
	Level   uint16   `cbor:"7,keyasint,omitempty"` // feature level in use
	Epoch   uint64   `cbor:"8,keyasint,omitempty"` // grows with every restore of the metadata; 0: there was none
	Policy  Policy   `cbor:"9,keyasint,omitzero"`

	// MetadataFull means that commands which add to the namespace are refused.
	MetadataFull bool `cbor:"10,keyasint,omitempty"`
	// Masters are the IDs of the metadata servers. They are only in replies to clients.
	Masters []uint16 `cbor:"11,keyasint,omitempty"`
	// NoInline means that the metadata servers accept no further inline data.
	NoInline bool `cbor:"12,keyasint,omitempty"`
	// Denied is nil if no certificate has ever been denied, or in an update that does not change the list.
	Denied *Denials `cbor:"13,keyasint,omitempty"`
	// Restores tell storage servers which chunks not to serve. They need LevelLeases.
	Restores Restores `cbor:"14,keyasint,omitempty"`
}

// ErrDiskCount refuses a server with too few or too many disks.
var ErrDiskCount = fmt.Errorf("a server has 1 to %d disks", MaxDisks)

// Join registers or updates a server, and returns the numbers of its disks. A 0 in s.Disks is a new disk. A removed
// server that reports itself as removed stays removed, even with new disks.
func (f *Cluster) Join(s Server) ([]uint64, error) {
	if len(s.Disks) == 0 || len(s.Disks) > MaxDisks {
		return nil, ErrDiskCount
	}
	if s.Level < f.Level {
		return nil, fmt.Errorf("the cluster uses feature level %d, and this server supports up to %d: upgrade it", f.Level, s.Level)
	}
	staysRemoved := s.IsRemoved()
	s.Disks, s.Rack, s.Usage = slices.Clone(s.Disks), "", nil
	f.Disks = max(f.Disks, slices.Max(s.Disks)) // the disks may be newer than restored metadata
	for i, n := range s.Disks {
		if n == 0 {
			f.Disks++
			s.Disks[i] = f.Disks
		}
	}
	if old, known := f.Server(s.ID); known {
		s.inherit(&old, staysRemoved && old.IsRemoved())
		if s.Rev = old.Rev; old.Addr == s.Addr && old.Level == s.Level && slices.Equal(old.Disks, s.Disks) {
			return s.Disks, nil
		}
	}
	f.Rev++
	s.Rev = f.Rev
	f.Servers = putServer(slices.Clone(f.Servers), s)
	return s.Disks, nil
}

// putServer adds or replaces a server in a sorted list.
func putServer(all []Server, s Server) []Server {
	i, known := slices.BinarySearchFunc(all, s.ID, func(s Server, id uint16) int { return cmp.Compare(s.ID, id) })
	if known {
		all[i] = s
		return all
	}
	return slices.Insert(all, i, s)
}

// Bootstrap creates chains on the given disks, and a table of them. In each chain the first live disk serves alone, and
// the others, which are equally empty, are resynced from it. All disks must belong to known servers.
func (f *Cluster) Bootstrap(chains [][]Slot) error {
	t := Table{}
	var made []Chain
	for i, slots := range chains {
		c := Chain{ID: uint32(len(f.Chains) + i), Version: 1, Rev: f.Rev + 1}
		for _, s := range slots {
			server, ok := f.Server(s.Server())
			if !ok || int(s.Disk()) >= len(server.Disks) {
				return fmt.Errorf("server %d has no disk %d", s.Server(), s.Disk())
			}
			c.Members = append(c.Members, Member{Target: TargetOf(c.ID, s), State: Last, Disk: server.Disks[s.Disk()]})
		}
		t.Chains, made = append(t.Chains, c.ID), append(made, c)
	}
	f.Rev++
	t.Rev = f.Rev
	f.Tables, f.Chains = append(slices.Clip(f.Tables), t), append(slices.Clip(f.Chains), made...)
	return nil
}

// Server returns a server.
func (f *Cluster) Server(id uint16) (Server, bool) {
	i, ok := slices.BinarySearchFunc(f.Servers, id, func(s Server, id uint16) int { return cmp.Compare(s.ID, id) })
	if !ok {
		return Server{}, false
	}
	return f.Servers[i], true
}

// DiskCount returns how many disks all servers have.
func (f *Cluster) DiskCount() (n int) {
	for i := range f.Servers {
		n += len(f.Servers[i].Disks)
	}
	return n
}

// InUse reports whether a disk is in any chain.
func (f *Cluster) InUse(s Slot) bool {
	return slices.ContainsFunc(f.Chains, func(c Chain) bool { return c.index(TargetOf(c.ID, s)) >= 0 })
}

// DisksInUse returns the disks that are in any chain.
func (f *Cluster) DisksInUse() map[Slot]bool {
	used := make(map[Slot]bool)
	for i := range f.Chains {
		for _, m := range f.Chains[i].Members {
			used[m.Target.Slot()] = true
		}
	}
	return used
}

// UpdateChains installs, in one revision, those of all that are the following versions of their chains, and reports
// whether there were any. Their versions are then raised to at least least. See [Coordinator.Decide] for when that is
// safe.
func (f *Cluster) UpdateChains(all []Chain, least uint64) (changed bool) {
	for _, next := range all {
		if int(next.ID) >= len(f.Chains) {
			continue
		}
		c := f.Chains[next.ID]
		if !c.Advance(next) {
			continue
		}
		if !changed {
			f.Rev, f.Chains, changed = f.Rev+1, slices.Clone(f.Chains), true
		}
		c.Rev, c.Version = f.Rev, max(c.Version, least)
		f.Chains[next.ID] = c
	}
	return changed
}

// Extend is [Cluster.Bootstrap] for a cluster that already has chains. A restore may have lost chains with the same
// numbers, so the new ones begin at a version beyond theirs. restored means that disks have reported such replicas: the
// chains then resume from those.
func (f *Cluster) Extend(chains [][]Slot, version uint64, restored bool) error {
	first := len(f.Chains)
	if err := f.Bootstrap(chains); err != nil {
		return err
	}
	for i := first; i < len(f.Chains); i++ {
		c := &f.Chains[i]
		if c.Version, c.Forked = version, version; restored {
			c.Restored = 1
			continue
		}
		for k := range c.Members {
			c.Members[k].Admitted = version
		}
	}
	return nil
}

// ChangesSince returns the servers, tables and chains that changed after a revision.
func (f *Cluster) ChangesSince(rev uint64) Cluster {
	n := Cluster{ID: f.ID, Rev: f.Rev, Level: f.Level, Epoch: f.Epoch, Policy: f.Policy, MetadataFull: f.MetadataFull, NoInline: f.NoInline}
	n.Restores = f.Restores
	if f.Denied != nil && f.Denied.Rev > rev {
		n.Denied = f.Denied
	}
	for _, s := range f.Servers {
		if s.Rev > rev {
			n.Servers = append(n.Servers, s)
		}
	}
	for _, t := range f.Tables {
		if t.Rev > rev {
			n.Tables = append(n.Tables, t)
		}
	}
	for _, c := range f.Chains {
		if c.Rev > rev {
			n.Chains = append(n.Chains, c)
		}
	}
	return n
}

// Merge applies a result of [Cluster.ChangesSince] for this revision or an earlier one.
func (f *Cluster) Merge(n Cluster) {
	if n.Rev <= f.Rev || f.ID != 0 && n.ID != f.ID {
		return
	}
	servers, chains := slices.Clone(f.Servers), slices.Clone(f.Chains)
	for _, s := range n.Servers {
		servers = putServer(servers, s)
	}
	tables := slices.DeleteFunc(slices.Clone(n.Tables), func(t Table) bool { // after a restore the same table may be made again
		return slices.ContainsFunc(f.Tables, func(o Table) bool { return slices.Equal(o.Chains, t.Chains) })
	})
	for _, c := range n.Chains {
		switch i := int(c.ID); {
		case i < len(chains):
			chains[i] = c
		case i == len(chains):
			chains = append(chains, c)
		}
	}
	*f = Cluster{
		ID: n.ID, Rev: n.Rev, Level: n.Level, Epoch: n.Epoch, Policy: n.Policy, MetadataFull: n.MetadataFull,
		NoInline: n.NoInline, Denied: cmp.Or(n.Denied, f.Denied), Servers: servers, Restores: n.Restores,
		Tables: append(slices.Clip(f.Tables), tables...), Chains: chains,
	}
}
