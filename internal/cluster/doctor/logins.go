package doctor

import (
	"maps"
	"slices"
	"strings"

	"gopherwood/internal/platform/member"
)

// logins reports failed SASL logins between servers, and whether there are any. They explain missing connections and leaders,
// whose usual remedies would do harm.
func (r *Report) logins(all []Member) (failing bool) {
	for _, s := range statuses(all) {
		for _, server := range slices.Sorted(maps.Keys(s.FailedLogins)) {
			failing = true
			r.Add("error", s.Server, "correct the JAAS files, which are reloaded automatically, or quorum.auth.*; restart no other server meanwhile, and remove none",
				"its SASL login to server %d fails: %s", member.Number(server), strings.Map(Printable, s.FailedLogins[server]))
		}
	}
	return failing
}
