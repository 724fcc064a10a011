package topology

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Slot is the place of a disk: a server, and which of its disks. A disk that replaces another one has the same.
type Slot uint32

// SlotOf is the place of a server's disk; disks are counted from 0.
func SlotOf(server uint16, disk uint8) Slot { return Slot(server)<<8 | Slot(disk) }

// Server is the number of the server.
func (s Slot) Server() uint16 { return uint16(s >> 8) }

// Disk says which of the server's disks it is.
func (s Slot) Disk() uint8 { return uint8(s) }

// Server keeps data on its disks.
type Server struct {
	ID    uint16   `cbor:"1,keyasint"`
	Addr  string   `cbor:"2,keyasint"` // host:port for clients and other servers
	Disks []uint64 `cbor:"3,keyasint"` // the newest number of each
	Rev   uint64   `cbor:"4,keyasint"`
	Level uint16   `cbor:"5,keyasint,omitempty"` // highest feature level that it supports

	// These need LevelElastic, and are changed by [Fleet.Apply] only.
	Rack  string  `cbor:"6,keyasint,omitempty"`
	Usage []Usage `cbor:"7,keyasint,omitempty"` // by disk; empty: all are active
}

// Table is a list of chains for the chunks of files. It never changes.
type Table struct {
	Chains []uint32 `cbor:"1,keyasint"`
	Rev    uint64   `cbor:"2,keyasint"`
}

// Fleet is everything that the masters agree on about servers and chains. It is a value for readers: what changes is
// replaced.
type Fleet struct {
	ID      uint64   `cbor:"1,keyasint,omitempty"` // of the file system; 0: none has been founded
	Rev     uint64   `cbor:"2,keyasint"`           // counts changes
	Disks   uint64   `cbor:"3,keyasint,omitempty"` // numbers that have been given to disks
	Servers []Server `cbor:"4,keyasint,omitempty"` // by ID
	Tables  []Table  `cbor:"5,keyasint,omitempty"`
	Chains  []Chain  `cbor:"6,keyasint,omitempty"` // by ID, from 0
	Level   uint16   `cbor:"7,keyasint,omitempty"` // feature level in use
	Epoch   uint64   `cbor:"8,keyasint,omitempty"` // grows with every restore of the metadata; 0: there was none
	Policy  Policy   `cbor:"9,keyasint,omitzero"`

	// MetadataFull says that commands which add to the namespace are refused. It needs LevelBuffered.
	MetadataFull bool `cbor:"10,keyasint,omitempty"`
	// Masters are the IDs of the metadata servers. They are only in replies to clients.
	Masters []uint16 `cbor:"11,keyasint,omitempty"`
}

// The reasons to refuse a server.
var (
	ErrForeign  = errors.New("the disk belongs to another file system")
	ErrManyDisk = fmt.Errorf("a server has 1 to %d disks", MaxDisks)
)

// Join takes in a server, or notes what has changed about it, and returns the numbers of its disks. What is 0 in disks
// is new. A server that was removed and says so itself stays removed, even with new disks.
func (f *Fleet) Join(s Server) ([]uint64, error) {
	if len(s.Disks) == 0 || len(s.Disks) > MaxDisks {
		return nil, ErrManyDisk
	}
	if s.Level < f.Level {
		return nil, fmt.Errorf("the cluster uses feature level %d, and this server supports up to %d: upgrade it", f.Level, s.Level)
	}
	staysRemoved := s.IsRemoved()
	s.Disks, s.Rack, s.Usage = slices.Clone(s.Disks), "", nil
	if f.Level >= LevelIntegrity { // the disks may be newer than restored metadata
		f.Disks = max(f.Disks, slices.Max(s.Disks))
	}
	for i, n := range s.Disks {
		if n > f.Disks {
			return nil, ErrForeign
		}
		if n == 0 {
			f.Disks++
			s.Disks[i] = f.Disks
		}
	}
	i, known := slices.BinarySearchFunc(f.Servers, s.ID, func(s Server, id uint16) int { return cmp.Compare(s.ID, id) })
	if known {
		old := f.Servers[i]
		s.inherit(&old, staysRemoved && old.IsRemoved())
		if s.Rev = old.Rev; old.Addr == s.Addr && old.Level == s.Level && slices.Equal(old.Disks, s.Disks) {
			return s.Disks, nil
		}
	}
	f.Rev++
	s.Rev = f.Rev
	f.Servers = slices.Clone(f.Servers)
	if known {
		f.Servers[i] = s
	} else {
		f.Servers = slices.Insert(f.Servers, i, s)
	}
	return s.Disks, nil
}

// Found makes new chains of disks, and a table of them. The first disk of each that is there serves alone, and the
// others, empty like it, are brought up to date. All chains have disks of known servers.
func (f *Fleet) Found(chains [][]Slot) error {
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
func (f *Fleet) Server(id uint16) (Server, bool) {
	i, ok := slices.BinarySearchFunc(f.Servers, id, func(s Server, id uint16) int { return cmp.Compare(s.ID, id) })
	if !ok {
		return Server{}, false
	}
	return f.Servers[i], true
}

// InUse says whether a disk is in any chain.
func (f *Fleet) InUse(s Slot) bool {
	return slices.ContainsFunc(f.Chains, func(c Chain) bool { return c.index(TargetOf(c.ID, s)) >= 0 })
}

// DisksInUse says which disks of a server are in any chain.
func (f *Fleet) DisksInUse(server uint16) (used [MaxDisks]bool) {
	for i := range f.Chains {
		for _, m := range f.Chains[i].Members {
			if s := m.Target.Slot(); s.Server() == server {
				used[s.Disk()] = true
			}
		}
	}
	return used
}

// Change makes next the version of its chain, if it is the one after the present, and says whether it was. See
// [Judge.Decide] for when it may. The version is then raised to least.
func (f *Fleet) Change(next Chain, least uint64) bool { return f.ChangeAll([]Chain{next}, least) }

// ChangeAll is [Fleet.Change] for several chains, in one revision. It says whether any has changed.
func (f *Fleet) ChangeAll(all []Chain, least uint64) (changed bool) {
	for _, next := range all {
		if int(next.ID) >= len(f.Chains) {
			continue
		}
		c := f.Chains[next.ID]
		if !c.Take(next) {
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

// Extend is [Fleet.Found] for a cluster that has chains already. A restore may have forgotten chains with the same
// numbers, so the new ones begin at a version beyond theirs. restored says that disks have shown such replicas: the
// chains then go on from those.
func (f *Fleet) Extend(chains [][]Slot, version uint64, restored bool) error {
	first := len(f.Chains)
	if err := f.Found(chains); err != nil {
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

// Since is what has changed after a revision: all servers, tables and chains that are newer.
func (f *Fleet) Since(rev uint64) Fleet {
	n := Fleet{ID: f.ID, Rev: f.Rev, Level: f.Level, Epoch: f.Epoch, Policy: f.Policy, MetadataFull: f.MetadataFull}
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

// Merge takes in what [Fleet.Since] returned for this fleet's revision, or for an earlier one.
func (f *Fleet) Merge(n Fleet) {
	if n.Rev <= f.Rev || f.ID != 0 && n.ID != f.ID {
		return
	}
	servers, chains := slices.Clone(f.Servers), slices.Clone(f.Chains)
	for _, s := range n.Servers {
		i, known := slices.BinarySearchFunc(servers, s.ID, func(s Server, id uint16) int { return cmp.Compare(s.ID, id) })
		if known {
			servers[i] = s
		} else {
			servers = slices.Insert(servers, i, s)
		}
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
	*f = Fleet{ID: n.ID, Rev: n.Rev, Level: n.Level, Epoch: n.Epoch, Policy: n.Policy, MetadataFull: n.MetadataFull, Servers: servers, Tables: append(slices.Clip(f.Tables), tables...), Chains: chains}
}
