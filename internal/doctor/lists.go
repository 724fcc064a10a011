package doctor

import (
	"fmt"
	"slices"

	"gopherwood/internal/member"
	"gopherwood/internal/membership"
	"gopherwood/internal/planted"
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
	if planted.DoctorIgnoresLists.On() || s.Leader == 0 { // the members may be outdated, and no command could change them
		return
	}
	voters := membership.List{}
	for _, m := range s.Members {
		if m.Kind == "voter" {
			voters[m.Server] = membership.Entry{Role: membership.Voter}
		}
	}
	for _, f := range groupDifferences(s.Differences) {
		level, do := "warning", "finish the rolling restart, or correct the address in the server list and restart"
		if command := f.Command(); command != "" {
			do = "finish the rolling restart, or correct the server list; to make the ensemble match the list: " + command
		}
		if f.Listed.Role != membership.None && !slices.ContainsFunc(s.Members, func(m admin.Member) bool { return m.Server == f.Server && connected(s, m) }) {
			do = fmt.Sprintf("start server %d if it belongs to the ensemble; %s", member.Number(f.Server), do)
		}
		if f.Listed.Role == membership.Voter && f.Actual.Role != membership.Voter && voters.Majority(func(id uint16) bool { return slices.Contains(f.unapplied, id) }) {
			level = "error"
		}
		r.Add(level, f.Server, do, "in the configuration of %s, %v", list(f.in), f.Difference)
	}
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

// foreign reports servers that have come back with another ensemble's data, as any member has seen them.
func (r *Report) foreign(all []Member) {
	var servers []uint64
	for _, m := range all {
		if m.Status != nil {
			servers = append(servers, m.Status.Foreign...)
		}
	}
	slices.Sort(servers)
	for _, server := range slices.Compact(servers) {
		r.Add("warning", member.Inside(server), "if its data directory is from before a restore or a recovery, stop it and start it with an empty one; otherwise correct its server list",
			"within the last minute it has tried to connect with the data of another ensemble, and was refused")
	}
}
