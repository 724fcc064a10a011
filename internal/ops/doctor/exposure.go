package doctor

import "gopherwood/internal/ops/adminserver"

// checkExposure warns of what the servers' settings leave open, once if it concerns all of them.
func checkExposure(e *exam) {
	var open []uint16
	for m, exposure := range answers[adminserver.Exposure](e, exposureRoute) {
		if exposure.Export {
			open = append(open, m.Status.Server)
		}
	}
	if len(open) > 0 && len(open) == len(e.Members) {
		open = []uint16{0}
	}
	for _, server := range open {
		e.Add("warning", server, "give / an ACL that does not grant world:anyone all permissions, or set admin.snapshot.enabled=false, or bind the port with admin.serverAddress=127.0.0.1",
			"any client that can reach the admin port can export all data, including znodes that ACLs protect")
	}
}
