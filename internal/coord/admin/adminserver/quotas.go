package adminserver

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

var (
	quotaLabels = []string{"path", "limit"}

	quotaLimit = Metric{"quota_limit", "gauge", "A quota's limit, hard if there is one. Not in mntr.", quotaLabels}
	quotaUsed  = Metric{"quota_used", "gauge", "Usage of a limit that is not a rate. Not in mntr.", quotaLabels}
	quotaSpent = Metric{"quota_spent_total", "counter", "Requests or bytes under a rate. Not in mntr.", quotaLabels}

	quotaThrottled = Metric{
		"quota_throttled_total", "counter",
		"Requests delayed by a rate, or refused at a limit on watches or ephemeral znodes. Not in mntr.", quotaLabels[:1],
	}
)

// quotaName returns the path of a quota if anybody could list it. Otherwise it has only the top-level znode, which
// ZooKeeper's metrics name too, and the czxid of the quota's own znode.
func quotaName(o *Operator, path string) string {
	shown := access.ClientPaths(&access.Caller{IDs: []zk.ID{zk.WorldAnyone}}, o.Gate.Policy())
	o.srv.Read(func(t *tree.Tree) {
		top, _, isBelow := strings.Cut(path[1:], "/")
		if own := admission.QuotaRoot + path; isBelow && !shown.Shows(t, own) {
			_, czxid, _ := tree.ACLOf(t, own)
			path = "/" + top + "/* " + hex(czxid)
		}
	})
	return label(path)
}

func collectQuotas(o *Operator, ch chan<- prometheus.Metric) {
	all, throttled := server.QuotaUses(o.srv)
	for _, q := range all {
		path := quotaName(o, q.Path)
		quotaLimit.send(ch, q.Limit, path, q.Name)
		if q.IsRate {
			quotaSpent.send(ch, q.Used, path, q.Name)
		} else {
			quotaUsed.send(ch, q.Used, path, q.Name)
		}
	}
	for path, n := range throttled {
		quotaThrottled.send(ch, n, quotaName(o, path))
	}
}
