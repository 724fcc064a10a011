package admin

import (
	"cmp"
	"slices"

	"gopherwood/ark"
)

// SessionState says in a few words whether a client is alive.
func SessionState(s ark.Session) string {
	switch {
	case s.Evicted:
		return "evicted"
	case s.IdleMs > silentClientMs:
		return "silent for " + Roughly(s.IdleMs)
	}
	return "live"
}

// firstClients returns the clients that an operator is most likely looking for: those that are not live, and the busiest.
func firstClients(all []ark.Session) firstRows[ark.Session] {
	trouble := func(s ark.Session) int64 { return flag(SessionState(s) != "live") }
	all = slices.SortedStableFunc(slices.Values(all), func(a, b ark.Session) int {
		return cmp.Or(cmp.Compare(trouble(b), trouble(a)), cmp.Compare(b.ReadRate+b.WriteRate, a.ReadRate+a.WriteRate), cmp.Compare(b.Locks, a.Locks))
	})
	return firstRowsOf(all, pageClients)
}
