package doctor

import (
	"slices"

	"gopherwood/replica/admin"
)

// orRecover adds the last resort to a remedy, unless a quorum is known to exist.
func (r *Report) orRecover(do string) string {
	if r.hasQuorum {
		return do
	}
	return do + "; " + r.service.Recover
}

// hasQuorum reports whether a majority of the voters serves, or at least runs with its data.
func hasQuorum(all []Member) bool {
	return slices.ContainsFunc(statuses(all), func(s *admin.Status) bool {
		voters, running := 0, 0
		for _, v := range s.Members {
			if v.Kind != "voter" {
				continue
			}
			voters++
			if (s.Leader != 0 && connected(s, v)) || hasAnswered(all, s.Ensemble, v) {
				running++
			}
		}
		return running > voters/2 || (s.Leader != 0 && s.QuorumConnected)
	})
}

// hasAnswered reports whether a member runs with its data.
func hasAnswered(all []Member, ensemble string, who admin.Member) bool {
	return slices.ContainsFunc(statuses(all), func(s *admin.Status) bool {
		return s.Ensemble == ensemble && s.Server == who.Server && s.RaftID == who.RaftID && s.Stopped == ""
	})
}
