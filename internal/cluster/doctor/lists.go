package doctor

import (
	"fmt"
	"slices"

	"gopherwood/internal/engine/membership"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// listFinding is one difference between server lists and the members, with the servers whose lists have it.
type listFinding struct {
	membership.Difference
	in        []uint16
	unapplied []uint16 // those of them whose list the members never matched
}

// lists reports where the configured server lists differ from the members. A voter that most lists ask for, and that
// was not removed on purpose, is an error: the configured redundancy is not there.
func (r *Report) lists(s *admin.Status) {
	if s.Leader == 0 { // the members may be outdated, and no command could change them
		return
	}
	voters := membership.List{}
	for _, m := range votersOf(s) {
		voters[m.Server] = membership.Entry{Role: membership.Voter}
	}
	for _, f := range groupDifferences(s.Differences) {
		level := "warning"
		if f.Listed.Role == membership.Voter && f.Actual.Role != membership.Voter && voters.Majority(func(id uint16) bool { return slices.Contains(f.unapplied, id) }) {
			level = "error"
		}
		r.Add(level, f.Server, f.remedy(s), "in the configuration of %s, %v", ServerList(f.in), f.Difference)
	}
}

// remedy puts first what the operator most likely intends.
func (f *listFinding) remedy(s *admin.Status) string {
	command, number := f.Command(), member.Number(f.Server)
	running := slices.ContainsFunc(s.Members, func(m admin.Member) bool { return m.Server == f.Server && connected(s, m) })
	switch {
	case command == "":
		return "finish the rolling restart, or correct the address in the server list and restart"
	case len(f.unapplied) == 0:
		return "the members have changed since: correct the server list, and stop the servers that have left; only to undo that change: " + command
	case f.Listed.Role != membership.None && !running:
		return fmt.Sprintf("start server %d, or correct the server list; if it runs and nothing changes: %s", number, command)
	}
	return "start all listed servers and finish any rolling restart, or correct the server list; to make the ensemble match the list now: " + command
}

func groupDifferences(all []admin.Difference) (groups []listFinding) {
	for _, d := range all {
		key := membership.Difference{Server: member.Inside(d.Server)}
		if key.Listed.Role, key.Actual.Role = membership.Role(d.Listed), membership.Role(d.Actual); d.Listed == d.Actual {
			key.Listed.Addr, key.Actual.Addr = d.ListedAddr, d.ActualAddr
		}
		i := slices.IndexFunc(groups, func(f listFinding) bool { return f.Difference == key })
		if i < 0 {
			i, groups = len(groups), append(groups, listFinding{Difference: key})
		}
		g := &groups[i]
		if g.in = append(g.in, member.Inside(d.ListOf)); d.ListState != string(membership.Applied) {
			g.unapplied = append(g.unapplied, member.Inside(d.ListOf))
		}
	}
	return groups
}
