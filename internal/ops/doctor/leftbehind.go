package doctor

import (
	"fmt"
	"slices"
	"strings"

	"gopherwood/internal/member"
	"gopherwood/replica/admin"
)

// leftBehind reports data that the ensemble lacks. It is an error if nobody has accepted its loss.
func (r *Report) leftBehind(all []Member) (servers []uint64) {
	var seen []admin.LeftBehind
	for _, m := range all {
		if m.Status == nil {
			continue
		}
		for _, l := range m.Status.LeftBehind {
			if slices.ContainsFunc(seen, func(o admin.LeftBehind) bool { return o.Server == l.Server && o.Dir == l.Dir }) {
				continue
			}
			seen = append(seen, l)
			level, amount, dir := "warning", strings.Map(printable, l.Amount), strings.Map(printable, l.Dir)
			if l.Unexpected {
				level = "error"
			}
			if dir == "" {
				servers = append(servers, l.Server)
				r.Add(level, member.Inside(l.Server), r.fencedRemedy(),
					"it was fenced, and its data directory holds %s, which this ensemble lacks", amount)
			} else {
				r.Add(level, member.Inside(l.Server),
					r.getBack(dir)+"; to give it up, move it out of the data directory",
					"%s holds %s, which this ensemble lacks", dir, amount)
			}
		}
	}
	return servers
}

func (r *Report) fencedRemedy() string {
	if r.isArk {
		return "do not delete its data: rename its master directory and start the server, which then rejoins; " +
			r.getBack("the renamed directory")
	}
	return "do not delete its data: set it aside in old/ and start the server, which then rejoins; " +
		r.getBack("DATA/old")
}

func (r *Report) getBack(dir string) string {
	if r.isArk {
		return fmt.Sprintf(`to go back to %s, and lose the changes since, see "gopherwood ark recover --help"`, dir)
	}
	return fmt.Sprintf(`to read that data, serve a copy: "gopherwood cluster recover %s --data-dir left-behind --allow-data-loss"; `+
		`to go back to it, and lose the writes since, set the data aside on all servers and recover from it `+
		`(a service with its own database also needs that of the same time)`, dir)
}
