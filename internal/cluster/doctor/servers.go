package doctor

import (
	"maps"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// The checks of what single servers say of themselves, besides Report.member.

// checkReadiness reports the reason of each server whose /readyz fails. That is only a warning while the server is
// starting, and for other services, where it need not mean that requests fail.
func checkReadiness(e *Exam) {
	for m, r := range Answers[Readiness](e, readyRoute) {
		if r.Ready || m.Status.Blocked != "" { // checkServers reports that
			continue
		}
		level, s := "error", m.Status
		if s.Phase != "running" || s.Restoring || !serviceOf(e.Services, *m).RequiresReadiness {
			level = "warning"
		}
		e.Add(level, s.Server, "if no other finding explains this, check its log and its links to the other servers",
			"it is not ready: %s", strings.Map(Printable, r.Reason))
	}
}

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

// certificates reports those of a member that have expired at a time, or will soon.
func (r *Report) certificates(s *admin.Status, at time.Time) {
	for _, p := range certs.Problems(s.Certificates, at) {
		level := "warning"
		if p.Fatal {
			level = "error"
		}
		r.Add(level, s.Server, certs.Remedy, "%s", p.Text)
	}
}

// checkTimeAhead reports a log's time that is ahead of the clock, once.
func checkTimeAhead(e *Exam) {
	for _, m := range e.Members {
		s, service := m.Status, serviceOf(e.Services, m)
		if s == nil || s.TimeAheadSeconds == 0 || service.IgnoresLogTime {
			continue
		}
		e.Add("warning", 0, "check the clocks; the log's time moves again when they reach it",
			"the log's time is %v ahead of the clock, because a clock was or is wrong: %s",
			seconds(s.TimeAheadSeconds).Round(time.Second), service.LogTimeEffect)
		return
	}
}
