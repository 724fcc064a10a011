package masters

import (
	"slices"

	"gopherwood/internal/ark/fleet"
	"gopherwood/internal/ark/names"
)

// layouts are the choices for new files while some chains take no writes. They depend on the fleet alone.
type layouts struct {
	rev     uint64         // of the fleet that they are for
	choices []names.Layout // empty: every chain is writable, or none
}

// layout chooses the chains of the next file.
func (s *State) layout() names.Layout {
	if s.layouts.rev != s.fleet.Rev && s.fleet.Level >= fleet.LevelIntegrity {
		s.layouts = layouts{s.fleet.Rev, writableLayouts(&s.fleet)}
	}
	if n := uint64(len(s.layouts.choices)); n > 0 {
		l := s.layouts.choices[s.files%n]
		l.ChunkBytes = s.chunkBytes
		return l
	}
	table := s.files % uint64(len(s.fleet.Tables))
	chains := uint64(len(s.fleet.Tables[table].Chains))
	return names.Layout{Table: uint32(table), ChunkBytes: s.chunkBytes, First: uint32(s.files / uint64(len(s.fleet.Tables)) % chains), Stripe: uint32(min(chains, names.MaxStripe))}
}

func allWritable(f *fleet.Fleet) bool {
	return !slices.ContainsFunc(f.Chains, func(c fleet.Chain) bool { return !c.Writable() })
}

// writableLayouts returns runs of writable chains, which clients of every version can follow. Those under half of the
// longest are left out: a large file would have too few disks.
func writableLayouts(f *fleet.Fleet) (all []names.Layout) {
	if allWritable(f) {
		return nil
	}
	var longest uint32
	for table, t := range f.Tables {
		n, run := len(t.Chains), 0
		for i := 2*n - 1; i >= 0; i-- { // twice, as a run may wrap around
			if run++; !f.Chains[t.Chains[i%n]].Writable() {
				run = 0
			}
			if i < n && run > 0 {
				l := names.Layout{Table: uint32(table), First: uint32(i), Stripe: uint32(min(run, n, names.MaxStripe))}
				all, longest = append(all, l), max(longest, l.Stripe)
			}
		}
	}
	return slices.DeleteFunc(all, func(l names.Layout) bool { return 2*l.Stripe < longest })
}
