package doctor

import (
	"strings"

	"gopherwood/internal/ops/recovery"
)

// checkReadiness reports the reason of each server whose /readyz fails. That is only a warning while the server is
// starting, and for other services, where it need not mean that requests fail.
func checkReadiness(e *exam) {
	for m, r := range answers[readiness](e, readyRoute) {
		if r.Ready || m.Status.Blocked != "" { // checkServers reports that
			continue
		}
		level, s := "error", m.Status
		if s.Phase != "running" || s.Restoring || !recovery.IsCoordinator(s.Machine) {
			level = "warning"
		}
		e.Add(level, s.Server, "if no other finding explains this, check its log and its links to the other servers",
			"it is not ready: %s", strings.Map(printable, r.Reason))
	}
}
