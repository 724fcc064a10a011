package engine

import "gopherwood/internal/engine/peer"

func (s *Simulation) faultTransfer(*Server) bool {
	any := false
	for _, v := range s.Servers {
		if p := v.Process; p != nil && p.Node != nil {
			p.run(func() {
				if p.Node.Transfer() {
					any = true
					s.Log(v.ID, "hands leadership over", 0, 0, 0)
					if s.Params.leases {
						s.deafen(v)
					}
				}
			})
		}
	}
	return any
}

// faultReshape makes some of the servers voters, others observers, and leaves some out. Who is left out goes on as a guest and may be back in the next.
func (s *Simulation) faultReshape(*Server) bool {
	leave := s.faults.Float64() * s.faults.Float64() * 0.5
	observe := s.faults.Float64() * 0.5
	keep := s.faults.IntN(len(s.Servers))
	var target []peer.Member
	for i, v := range s.Servers {
		switch {
		case i == keep:
			target = append(target, peer.Member{ServerID: v.ID})
		case !s.faults.Chance(leave):
			target = append(target, peer.Member{ServerID: v.ID, Observer: s.faults.Chance(observe)})
		}
	}
	return s.reshape(target)
}

// reshape has whoever leads change the ensemble. That it is refused is no mistake: a server may be down or behind.
func (s *Simulation) reshape(target []peer.Member) bool {
	any := false
	for _, v := range s.Servers {
		if p := v.Process; p != nil && p.Node != nil && p.Lead.Mine {
			p.run(func() {
				if err := p.Node.Reconfigure(target); err == nil {
					any = true
					s.Log(v.ID, "changes the ensemble", 0, 0, 0)
				}
			})
		}
	}
	return any
}

// everybodyInPlace brings the ensemble back to what it was at first.
func (s *Simulation) everybodyInPlace() {
	var target []peer.Member
	for _, v := range s.Servers {
		target = append(target, peer.Member{ServerID: v.ID, Observer: v.observer})
	}
	s.reshape(target)
}
