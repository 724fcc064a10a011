package adminserver

import (
	"cmp"
	"slices"
)

// MergeMigrations adds to the leader's status what only the other members know: a standby stays with its member
// when another one leads.
func MergeMigrations(all []*Migration) *Migration {
	s := *all[max(0, slices.IndexFunc(all, func(s *Migration) bool { return s.Leads }))]
	s.Standby, s.Refused = nil, map[uint64]string{}
	for _, o := range all {
		if s.MayFollow {
			s.Standby, s.Departed = append(s.Standby, o.Standby...), append(s.Departed, o.Departed...)
		}
		for id, why := range o.Refused {
			s.Refused[id] = cmp.Or(s.Refused[id], why)
		}
	}
	slices.SortFunc(s.Standby, func(a, b Standby) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.HeardMs, b.HeardMs))
	})
	s.Standby = slices.CompactFunc(s.Standby, func(a, b Standby) bool { return a.ID == b.ID })
	return &s
}
