package masters

import "gopherwood/internal/ark/names"

// layout chooses the chains of the next file.
func (s *State) layout() names.Layout {
	table := s.files % uint64(len(s.fleet.Tables))
	chains := uint64(len(s.fleet.Tables[table].Chains))
	return names.Layout{Table: uint32(table), ChunkBytes: s.chunkBytes, First: uint32(s.files / uint64(len(s.fleet.Tables)) % chains), Stripe: uint32(min(chains, names.MaxStripe))}
}
