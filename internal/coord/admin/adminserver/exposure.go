package adminserver

import (
	"gopherwood/internal/coord/admin/access"
	"gopherwood/zk"
)

// ExposurePath is where the admin port answers with its Exposure.
const ExposurePath = "/exposure"

// Exposure is what a server's settings leave open.
type Exposure struct {
	// Export says that ACLs protect some znodes, and that a caller with an invented password could export them.
	Export bool `json:"export"`
}

func exposureOf(p *access.Policy) Exposure {
	stranger := &access.Caller{IDs: []zk.ID{{Scheme: "ip"}, {Scheme: "digest", ID: "anybody:"}}}
	return Exposure{Export: p.Protected && access.Decide(stranger, access.Export, p) == nil}
}
