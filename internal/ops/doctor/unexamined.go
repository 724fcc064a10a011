package doctor

import (
	"slices"
	"strings"

	"gopherwood/replica/admin"
)

// Unasked returns the voters and observers that have not answered.
func Unasked(all []Member) (servers []uint16) {
	best := Best(all)
	if best == nil {
		return nil
	}
	for _, m := range best.Status.Members {
		answered := slices.ContainsFunc(all, func(o Member) bool { return o.Status != nil && o.Status.Server == m.Server })
		if m.Kind != "guest" && !answered && !slices.Contains(servers, m.Server) {
			servers = append(servers, m.Server)
		}
	}
	return servers
}

// Unexamined reports a member whose admin port was not found. That is an error unless a member that has answered hears from it.
func (r *Report) Unexamined(all []Member, server uint16, reason string) {
	const do = "check that it is running, and add its admin port to --admin"
	hears := func(o Member) bool {
		return o.Status != nil && slices.ContainsFunc(o.Status.Members, func(m admin.Member) bool {
			return m.Server == server && m.Connected && (m.Active || m.Measured)
		})
	}
	if reason = strings.Map(printable, reason); slices.ContainsFunc(all, hears) {
		r.Add("warning", server, do, "it takes part in the ensemble, but was not examined: its admin port was not found (%s)", reason)
	} else {
		r.Add("error", server, do, "it was not examined: its admin port was not found (%s), and no server that was asked hears from it", reason)
	}
}
