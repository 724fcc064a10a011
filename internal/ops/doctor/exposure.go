package doctor

import "gopherwood/internal/ops/adminserver"

// Exposure warns of what a server's settings leave open. server is 0 for the whole ensemble.
func (r *Report) Exposure(e adminserver.Exposure, server uint16) {
	if e.Export {
		r.Add("warning", server, "give / an ACL that does not grant world:anyone all permissions, or set admin.snapshot.enabled=false, or bind the port with admin.serverAddress=127.0.0.1",
			"any client that can reach the admin port can export all data, including znodes that ACLs protect")
	}
}
