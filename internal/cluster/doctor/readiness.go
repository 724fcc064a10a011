package doctor

import (
	"strings"
)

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
