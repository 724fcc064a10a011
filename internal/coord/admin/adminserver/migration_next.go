package adminserver

import (
	"cmp"
	"slices"
)

// Next is the operator's next step.
func (m *Migration) Next() string {
	switch {
	case m.Stale != "" && m.Pending:
		return `stop ZooKeeper's servers; then "gopherwood migrate back --undo" to serve here again, or "gopherwood migrate back --by-files" to give them all data`
	case m.Stale != "":
		return `stop ZooKeeper's servers, and start them on files from "gopherwood cluster backup" and "gopherwood migrate export"; or, to accept their data, empty the data directories here`
	case m.Pending && m.MayFollow:
		return `complete the rollback: repeat "gopherwood migrate back", or start ZooKeeper on the files of --by-files; or, to stay, stop ZooKeeper's servers and run "gopherwood migrate back --undo"`
	case m.State == "returned" && !m.CanFollow:
		return `start ZooKeeper on the files of "gopherwood migrate back --by-files", and once it serves, stop the servers here; or, to stay, "gopherwood migrate back --undo"`
	case m.Pending || m.State == "returned":
		return `start ZooKeeper on the files of "gopherwood migrate back --by-files"; or, to stay, "gopherwood migrate back --undo"`
	case m.State == "following" && (!m.Leads || m.Follows && m.Differs == ""):
		return `clients may use either ensemble; then "gopherwood migrate switch", or "gopherwood migrate switch --by-stopping" where ZooKeeper's members can't be changed`
	case m.State == "following":
		return "wait for the link to ZooKeeper's leader"
	case m.State == "elected":
		return "wait a moment. If this persists, let the old servers reach both ports of the new servers (firewall, DNS, TLS, SASL), and set " +
			"reconfigEnabled=true on those that lack it and restart them; or complete the cutover without them: \"gopherwood migrate switch --by-stopping\""
	case m.State == "leading" && len(m.Standby) > 0:
		return `move the remaining clients to this ensemble, then "gopherwood migrate finish"; to roll back, "gopherwood migrate back"`
	case m.State == "leading" && !m.MayFollow:
		return `stop and disable ZooKeeper, remove follow from the configuration here, and do a rolling restart; to roll back, "gopherwood migrate back --by-files"`
	case m.State == "leading":
		return `move the remaining clients to this ensemble, then "gopherwood migrate finish"; to roll back, "gopherwood migrate back --by-files"`
	}
	return `if follow is set, start ZooKeeper; else start the servers with empty data directories and --follow zk1:2181,zk2:2181,zk3:2181, or "gopherwood migrate import" the files of a stopped ZooKeeper server`
}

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
