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
	send := func(m Metric, kind prometheus.ValueType, value int64, path string, limit ...string) {
		desc := prometheus.NewDesc(m.Name, m.Help, m.Labels, nil)
		ch <- prometheus.MustNewConstMetric(desc, kind, float64(value), append([]string{quotaName(o, path)}, limit...)...)
	}
	all, throttled := server.QuotaUses(o.srv)
	for _, q := range all {
		send(quotaLimit, prometheus.GaugeValue, q.Limit, q.Path, q.Name)
		if q.IsRate {
			send(quotaSpent, prometheus.CounterValue, q.Used, q.Path, q.Name)
		} else {
			send(quotaUsed, prometheus.GaugeValue, q.Used, q.Path, q.Name)
		}
	}
	for path, n := range throttled {
		send(quotaThrottled, prometheus.CounterValue, n, path)
	}
}
