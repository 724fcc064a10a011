package doctor

import (
	"slices"
	"strings"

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
