package wire

import "gopherwood/internal/ark/common/topology"

// Health counts chains and replicas by their state.
type Health struct {
	Healthy     int                          // chains with all replicas up to date and intact
	Degraded    int                          // readable chains with fewer
	ReadOnly    int                          // those of them with too few for writes
	Unavailable int                          // chains without a serving replica
	Fewest      int                          // intact replicas of the chain that has the fewest
	Disks       map[topology.Slot]DiskHealth // those that are in a chain
}

// DiskHealth counts the replicas on a disk.
type DiskHealth struct {
	Intact, Behind int // a replica with a corrupt chunk is behind
	CorruptChunks  int
	Incoming       int // new replicas that have not been up to date yet
}

// Health counts the chains and replicas.
func (s *Status) Health() Health {
	h := Health{Disks: make(map[topology.Slot]DiskHealth)}
	unconfirmed := make(map[topology.TargetID]bool, len(s.Unconfirmed))
	for _, t := range s.Unconfirmed {
		unconfirmed[t] = true
	}
	copies := s.Cluster.Settings().Copies
	for i, c := range s.Cluster.Chains {
		serves := func(m topology.Member) bool { return m.State == topology.Serving && !unconfirmed[m.Target] }
		isIntact := func(m topology.Member) bool { return serves(m) && s.Corrupt[m.Target] == 0 }
		serving, intact := c.Count(serves), c.Count(isIntact)
		for _, m := range c.Members {
			d := h.Disks[m.Target.Slot()]
			switch {
			case isIntact(m):
				d.Intact++
			case m.Joining != 0:
				d.Incoming++
			default:
				d.Behind++
			}
			d.CorruptChunks += s.Corrupt[m.Target]
			h.Disks[m.Target.Slot()] = d
		}
		switch {
		case serving == 0:
			h.Unavailable++
		case intact >= copies:
			h.Healthy++
		case serving < c.Min:
			h.ReadOnly++
			fallthrough
		default:
			h.Degraded++
		}
		if i == 0 || intact < h.Fewest {
			h.Fewest = intact
		}
	}
	return h
}
