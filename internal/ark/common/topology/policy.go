package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Policy is the operator's settings. Zero values stand for the defaults; see [Cluster.Settings].
type Policy struct {
	Copies      int   `cbor:"1,keyasint,omitempty"` // replication factor
	HealAfterMs int64 `cbor:"2,keyasint,omitempty"` // for which a disk is down before its replicas are recreated
	MoveRate    int64 `cbor:"3,keyasint,omitempty"` // bytes per second that each server sends, and receives, for moves
	Paused      bool  `cbor:"4,keyasint,omitempty"` // no replica moves for balance
	// MaintenanceUntilMs is when the maintenance mode ends, in milliseconds since 1970.
	MaintenanceUntilMs int64 `cbor:"5,keyasint,omitempty"`
	// CopiesAtMs is when Copies was set. Disks record both, so that restoring older metadata does not delete replicas.
	CopiesAtMs int64 `cbor:"6,keyasint,omitempty"`

	TrashMs int64 `cbor:"7,keyasint,omitempty"` // for which the trash keeps what is removed; 0: it is off
	Roles   bool  `cbor:"8,keyasint,omitempty"` // certificates without a role are refused

	// Inline is the size up to which new files are kept in the metadata; negative: none are.
	Inline int64 `cbor:"9,keyasint,omitempty"`

	// RolesAtMs is when Roles was set; see [Access]. It needs LevelLeases.
	RolesAtMs int64 `cbor:"12,keyasint,omitempty"`

	// These are only in the result of [Cluster.Settings].

	PerDisk     bool  `cbor:"10,keyasint,omitempty"` // MoveRate applies to each disk
	InlineLimit int64 `cbor:"11,keyasint,omitempty"` // see [Cluster.InlineLimit]
}

// InlineLimit returns the size up to which the metadata servers now accept a file's data; 0 if they accept none.
func (f *Cluster) InlineLimit() int64 {
	if f.NoInline || f.Policy.Inline < 0 {
		return 0
	}
	return cmp.Or(f.Policy.Inline, MaxInline)
}

// Settings is the policy with the defaults filled in.
func (f *Cluster) Settings() Policy {
	p := f.Policy
	if p.Copies == 0 && len(f.Chains) > 0 {
		p.Copies = f.Chains[0].ReplicationFactor()
	}
	p.PerDisk, p.InlineLimit = p.MoveRate == 0, f.InlineLimit()
	p.HealAfterMs, p.MoveRate = cmp.Or(p.HealAfterMs, DefaultHealAfterMs), cmp.Or(p.MoveRate, DefaultMoveRate)
	return p
}

// Mode is what the operator wants of a disk.
type Mode uint8

// The modes. The numbers are stored on disk.
const (
	Active   Mode = iota // it stores its share
	Draining             // its replicas move elsewhere
	Removing             // likewise, and then it is Removed; in both modes an empty disk in its place is Active
	Removed              // it is not used or missed
)

// String names the mode.
func (m Mode) String() string {
	if m > Removed {
		return "unknown"
	}
	return [...]string{"active", "draining", "removing", "removed"}[m]
}

// Usage says whether a disk is to be used.
type Usage struct {
	Mode Mode `cbor:"1,keyasint,omitempty"`
	Lost bool `cbor:"2,keyasint,omitempty"` // it has been down for longer than Policy.HealAfterMs
	Full bool `cbor:"3,keyasint,omitempty"` // new files avoid its chains
	// Avoided means that new files avoid its chains, because it is slow or can't be reached.
	Avoided bool `cbor:"4,keyasint,omitempty"`
}

// UsageOf returns the usage of one of the server's disks.
func (s *Server) UsageOf(disk int) Usage {
	if disk < len(s.Usage) {
		return s.Usage[disk]
	}
	return Usage{}
}

// IsRemoved reports whether all of the server's disks are removed.
func (s *Server) IsRemoved() bool {
	return len(s.Usage) == len(s.Disks) && !slices.ContainsFunc(s.Usage, func(u Usage) bool { return u.Mode != Removed })
}

// inherit keeps the settings of a server that registers again.
func (s *Server) inherit(old *Server, staysRemoved bool) {
	s.Rack, s.Usage = old.Rack, nil
	if staysRemoved {
		s.Usage = slices.Repeat([]Usage{{Mode: Removed}}, len(s.Disks))
	}
	if staysRemoved || len(old.Usage) == 0 {
		return
	}
	added := Usage{} // a disk that is added to a draining server is not filled first
	if !old.IsRemoved() && !slices.ContainsFunc(old.Usage, func(u Usage) bool { return u.Mode == Active }) {
		added.Mode = Draining
	}
	for i, number := range s.Disks {
		var u Usage
		if i >= len(old.Disks) {
			u = added
		} else if old.UsageOf(i).Mode < Removing || number == old.Disks[i] {
			u = old.UsageOf(i)
		}
		s.Usage = append(s.Usage, u)
	}
}

// IsFull reports whether any disk that a chain writes to is full.
func (f *Cluster) IsFull(c *Chain) bool { return f.writesTo(c, func(u Usage) bool { return u.Full }) }

// IsInOneRack reports whether a chain has several members, and their servers all have the same rack label.
func (f *Cluster) IsInOneRack(c *Chain) bool {
	racks := make([]string, len(c.Members))
	for i, m := range c.Members {
		s, _ := f.Server(m.Target.Slot().Server())
		racks[i] = s.Rack
	}
	return c.ReplicationFactor() > 1 && len(slices.Compact(racks)) == 1 && racks[0] != ""
}

// Fitness says how suitable a chain is for new files. Higher is better.
type Fitness uint8

// The levels of fitness.
const (
	ChainUnwritable Fitness = iota
	ChainFull
	ChainAvoided
	ChainFit
)

// FitnessOf returns the fitness of a chain.
func (f *Cluster) FitnessOf(c *Chain) Fitness {
	switch {
	case !c.Writable():
		return ChainUnwritable
	case f.IsFull(c):
		return ChainFull
	case f.writesTo(c, func(u Usage) bool { return u.Avoided }):
		return ChainAvoided
	}
	return ChainFit
}

func (f *Cluster) writesTo(c *Chain, matches func(Usage) bool) bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool {
		s, _ := f.Server(m.Target.Slot().Server())
		return m.State <= Syncing && matches(s.UsageOf(int(m.Target.Slot().Disk())))
	})
}

// Edit changes the settings of servers and disks, and the policy. Anything that it omits is unchanged.
type Edit struct {
	Policy *Policy           `cbor:"1,keyasint,omitempty"`
	Racks  map[uint16]string `cbor:"2,keyasint,omitempty"`
	Modes  map[Slot]Mode     `cbor:"3,keyasint,omitempty"`
	Lost   map[Slot]bool     `cbor:"4,keyasint,omitempty"`

	Full         map[Slot]bool `cbor:"5,keyasint,omitempty"`
	MetadataFull *bool         `cbor:"6,keyasint,omitempty"`

	NoInline *bool `cbor:"7,keyasint,omitempty"`

	Avoided map[Slot]bool `cbor:"8,keyasint,omitempty"`
	Denied  *Denials      `cbor:"9,keyasint,omitempty"` // replaces the list

	Access *Access `cbor:"10,keyasint,omitempty"` // is merged with the cluster's; it needs LevelLeases
}

// IsZero reports whether the edit mentions nothing.
func (e *Edit) IsZero() bool {
	return e.Policy == nil && e.MetadataFull == nil && e.NoInline == nil && e.Denied == nil && e.Access == nil &&
		len(e.Racks)+len(e.Modes)+len(e.Lost)+len(e.Full)+len(e.Avoided) == 0
}

// Apply applies an edit. Servers and disks that don't exist are ignored.
func (f *Cluster) Apply(e *Edit) {
	f.Rev++
	f.Policy = *cmp.Or(e.Policy, &f.Policy)
	f.MetadataFull = *cmp.Or(e.MetadataFull, &f.MetadataFull)
	f.NoInline = *cmp.Or(e.NoInline, &f.NoInline)
	if e.Denied != nil {
		f.Denied = &Denials{f.Rev, e.Denied.List, e.Denied.Cancelled}
	}
	if e.Access != nil {
		a := f.Access().Merge(*e.Access)
		f.Policy.Roles, f.Policy.RolesAtMs, f.Denied = a.Roles, a.RolesAtMs, &Denials{f.Rev, a.Denied, a.Cancelled}
	}
	f.Servers = slices.Clone(f.Servers)
	for i := range f.Servers {
		s := &f.Servers[i]
		if rack, ok := e.Racks[s.ID]; ok {
			s.Rack, s.Rev = rack, f.Rev
		}
		usage := make([]Usage, len(s.Disks))
		for d := range usage {
			slot := SlotOf(s.ID, uint8(d))
			usage[d] = s.UsageOf(d)
			if mode, ok := e.Modes[slot]; ok {
				usage[d].Mode = mode
			}
			if lost, ok := e.Lost[slot]; ok {
				usage[d].Lost = lost
			}
			if full, ok := e.Full[slot]; ok {
				usage[d].Full = full
			}
			if avoided, ok := e.Avoided[slot]; ok {
				usage[d].Avoided = avoided
			}
			if usage[d] != s.UsageOf(d) {
				s.Rev = f.Rev
			}
		}
		if s.Rev == f.Rev {
			s.Usage = usage
		}
	}
}

// CheckRack validates a rack name. The empty name means no rack.
func CheckRack(name string) error {
	if len(name) > MaxRackBytes || !utf8.ValidString(name) || name != strings.TrimSpace(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return fmt.Errorf("a rack name has up to %d bytes of printable text, and no space at either end", MaxRackBytes)
	}
	return nil
}
