package doctor

import (
	"maps"
	"slices"
	"strings"

	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// leftBehind reports data that the ensemble lacks. It is an error if nobody has accepted its loss.
func (r *Report) leftBehind(all []Member) (servers []uint64) {
	var seen []admin.LeftBehind
	for _, s := range statuses(all) {
		for _, l := range s.LeftBehind {
			if slices.ContainsFunc(seen, func(o admin.LeftBehind) bool { return o.Server == l.Server && o.Dir == l.Dir }) {
				continue
			}
			seen = append(seen, l)
			level, amount, dir := "warning", strings.Map(Printable, l.Amount), strings.Map(Printable, l.Dir)
			if l.Unexpected {
				level = "error"
			}
			if dir == "" {
				servers = append(servers, l.Server)
				r.Add(level, member.Inside(l.Server), r.fencedRemedy(),
					"it was fenced, and its data directory holds %s, which this ensemble lacks", amount)
			} else {
				r.Add(level, member.Inside(l.Server),
					r.service.ReturnToData(dir)+"; to give it up, move it out of the data directory",
					"%s holds %s, which this ensemble lacks", dir, amount)
			}
		}
	}
	return servers
}

func (r *Report) fencedRemedy() string {
	s := r.service
	return "do not delete its data: " + s.Rejoin + " and start the server, which then rejoins; " + s.ReturnToData(s.FencedData)
}

// checkLineage reports several leaders or ensembles, and data that does not belong to this one.
func checkLineage(e *Exam) {
	r, all := e.Report, e.Members
	leaders := map[uint64][]uint16{} // by term
	ensembles := map[string][]*admin.Status{}
	for _, s := range statuses(all) {
		if s.Leads {
			leaders[s.Term] = append(leaders[s.Term], s.Server)
		}
		if s.Ensemble != "" {
			ensembles[s.Ensemble] = append(ensembles[s.Ensemble], s)
		}
	}
	for _, term := range slices.Sorted(maps.Keys(leaders)) {
		if who := leaders[term]; len(who) > 1 && len(ensembles) <= 1 {
			r.Add("error", 0, "stop all of them and report this as a bug", "servers %d are leaders in the same term, %d", member.Numbers(who), term)
		}
	}
	fenced := r.leftBehind(all)
	if len(ensembles) > 1 {
		r.split(ensembles)
	} else {
		r.foreign(all, fenced)
	}
}

// split reports members of several ensembles, and which are in which.
func (r *Report) split(ensembles map[string][]*admin.Status) {
	var groups []string
	for _, id := range slices.Sorted(maps.Keys(ensembles)) {
		servers := lists.Map(ensembles[id], func(s *admin.Status) uint16 { return s.Server })
		groups = append(groups, ServerList(servers)+" in "+id)
	}
	r.Add("error", 0, "list the members of one ensemble in --admin; if these should be one, each side may have writes of its "+
		"own: back up both, choose one, and start the other side's servers with their data set aside in old/", "the members belong to %d different ensembles: %s", len(ensembles), strings.Join(groups, "; "))
}

// foreign reports servers that have come back with another ensemble's data, as any member has seen them, unless they
// are reported already.
func (r *Report) foreign(all []Member, reported []uint64) {
	var servers []uint64
	for _, s := range statuses(all) {
		servers = append(servers, s.Foreign...)
	}
	servers = slices.DeleteFunc(servers, func(server uint64) bool { return slices.Contains(reported, server) })
	slices.Sort(servers)
	for _, server := range slices.Compact(servers) {
		r.Add("warning", member.Inside(server), "if its data directory is from before a restore or a recovery, set its data aside in old/, without deleting it, and start it; otherwise correct its server list",
			"within the last minute it tried to connect with another ensemble's data, and was refused")
	}
}
