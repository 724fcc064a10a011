package adminserver

import (
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

// ExposurePath is where the admin port answers with its Exposure.
const ExposurePath = "/exposure"

// Exposure is what a server's settings leave open.
type Exposure struct {
	// Export says that some znodes are closed by their ACLs, and that anybody who reaches the admin port can export them.
	Export bool `json:"export"`
}

// ExposureOf looks at a server's settings and ACLs.
func ExposureOf(o *Operator) (e Exposure) {
	anybody := []zk.ID{{Scheme: "ip"}, {Scheme: "digest", ID: "anybody:"}}
	if _, admitted := o.srv.Entitled(anybody); !admitted || o.cfg.NoSnapshot || o.cfg.Private || o.limits.Security.SkipACL {
		return e
	}
	o.srv.Read(func(t *tree.Tree) { e.Export = t.Permits("/", zk.PermAll, anybody) && tree.HasUnreadable(t) })
	return e
}
