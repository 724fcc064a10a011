package doctor

import (
	"maps"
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

// unexamined reports a member whose admin port was not found. That is an error unless a member that has answered hears
// from it.
func (r *Report) unexamined(all []Member, server uint16, reason string) {
	const do = "check that it is running, and add its admin port to --admin"
	hears := func(o Member) bool {
		return o.Status != nil && slices.ContainsFunc(o.Status.Members, func(m admin.Member) bool {
			return m.Server == server && m.Connected && (m.Active || m.Measured)
		})
	}
	if reason = strings.Map(Printable, reason); slices.ContainsFunc(all, hears) {
		r.Add("warning", server, do, "it takes part in the ensemble, but was not examined: its admin port was not found (%s)", reason)
	} else {
		r.Add("error", server, do, "it was not examined: its admin port was not found (%s), and no server that was asked hears from it", reason)
	}
}

// checkMissing reports the members whose admin or client ports the caller could not use.
func checkMissing(e *Exam) {
	for _, server := range slices.Sorted(maps.Keys(e.Missing)) {
		e.unexamined(e.Members, server, e.Missing[server])
	}
	for _, server := range slices.Sorted(maps.Keys(e.ClientPorts)) {
		if err := e.ClientPorts[server]; CauseOf(err) == NoAccess {
			e.Add(Note, server, NoAccess.remedy(), "%v", err)
		} else {
			e.Add("warning", server, "check its log, and whether it is overloaded or blocked by a firewall", "%v", err)
		}
	}
}

// isCurrentObserver reports whether s is the leader's status, and m an observer that keeps up with it. Active alone
// lasts for an election timeout after the observer has stopped. One behind a firewall is connected, too.
func isCurrentObserver(s *admin.Status, m admin.Member) bool {
	return s.Leads && m.Kind == "observer" && m.Connected && m.Active &&
		m.Match != 0 && m.Match+maxHealthyLag >= s.Last
}

// onlyObserversAreSilent reports whether working observers account for all addresses that did not answer. An observer
// may be behind a firewall that lets it connect only outwards.
func onlyObserversAreSilent(all []Member) bool {
	unasked, silent := Unasked(all), len(all)-len(statuses(all))
	best := Best(all)
	return best != nil && silent <= len(unasked) && !slices.ContainsFunc(best.Status.Members, func(m admin.Member) bool {
		return slices.Contains(unasked, m.Server) && !isCurrentObserver(best.Status, m)
	})
}
