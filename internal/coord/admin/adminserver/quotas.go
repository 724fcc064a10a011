package adminserver

import (
	"github.com/prometheus/client_golang/prometheus"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

var (
	quotaLabels = []string{"path", "limit"}

	quotaLimit = Metric{"quota_limit", "gauge", "A quota's limit; of a soft and a hard one, the latter. Not in mntr.", quotaLabels}
	quotaUsed  = Metric{"quota_used", "gauge", "Usage of a limit that is not a rate. Not in mntr.", quotaLabels}
	quotaSpent = Metric{"quota_spent_total", "counter", "Requests or bytes that count against a rate. Not in mntr.", quotaLabels}

	quotaThrottled = Metric{
		"quota_throttled_total", "counter",
		"Requests delayed by a rate, or refused at a limit on watches or ephemeral znodes. Not in mntr.", quotaLabels[:1],
	}
)

// collectQuotas sends the figures of the quotas that anybody could list.
func collectQuotas(o *Operator, ch chan<- prometheus.Metric) {
	shown := access.ClientPaths(&access.Caller{IDs: []zk.ID{zk.WorldAnyone}}, o.Gate.Policy())
	send := func(m Metric, kind prometheus.ValueType, value int64, labels ...string) {
		visible := false
		o.srv.Read(func(t *tree.Tree) { visible = shown.Shows(t, admission.QuotaRoot+labels[0]) })
		if visible {
			desc := prometheus.NewDesc(m.Name, m.Help, m.Labels, nil)
			ch <- prometheus.MustNewConstMetric(desc, kind, float64(value), labels...)
		}
	}
	all, throttled := server.QuotaUses(o.srv)
	for _, q := range all {
		send(quotaLimit, prometheus.GaugeValue, q.Limit, label(q.Path), q.Name)
		if q.IsRate {
			send(quotaSpent, prometheus.CounterValue, q.Used, label(q.Path), q.Name)
		} else {
			send(quotaUsed, prometheus.GaugeValue, q.Used, label(q.Path), q.Name)
		}
	}
	for path, n := range throttled {
		send(quotaThrottled, prometheus.CounterValue, n, label(path))
	}
}
