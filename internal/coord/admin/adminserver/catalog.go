package adminserver

import (
	"slices"

	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/replica"
)

// Metric describes a metric as Prometheus sees it.
type Metric struct {
	Name, Type, Help string
	Labels           []string
}

// MetricGroup is the metrics of one topic.
type MetricGroup struct {
	Title   string
	Metrics []Metric
}

// MetricCatalog describes the metrics that both mntr and /metrics have, in any role and any state of a migration. Those
// in zero exist only for ZooKeeper's dashboards, and are always 0.
func MetricCatalog() (groups []MetricGroup, zero []Metric) {
	o := &Operator{Gate: &Gate{}}
	a := &server.Account{
		Mode: "leader", Stats: &server.Stats{}, Reads: &metrics.Latency{}, Writes: &metrics.Latency{}, Stages: &[metrics.StageCount]metrics.Latency{},
	}
	var all []sample
	add := func(title string, samples ...[]sample) {
		g := MetricGroup{Title: title}
		for _, s := range slices.Concat(samples...) {
			if s.kind != text && !slices.ContainsFunc(all, func(known sample) bool { return known.name == s.name }) {
				all, g.Metrics = append(all, s), append(g.Metrics, s.describe())
			}
		}
		groups = append(groups, g)
	}
	add("State", o.general(a), []sample{sequenceSample(0), logTimeSample(0)})
	add("Requests", o.requests(a))
	add("Connections and sessions", clients(a))
	add("Watches", watches(a.Stats))
	add("Raft and membership", raftSamples(a, replica.Status{}, 1), raftSamples(&server.Account{Mode: "observer"}, replica.Status{}, 1))
	add("Elections and catch-up", roles(a.Stats))
	add("Write path", proposals(a))
	add("Storage and startup", o.files(a.Stats), startupSamples(meter.Progress{}))
	add("History", historySamples(journal.Stats{}, 0, 0))
	add("Quotas and throttling", quotas(&a.Quotas), throttles(a))
	groups[len(groups)-1].Metrics = append(groups[len(groups)-1].Metrics, quotaLimit, quotaUsed, quotaSpent, quotaThrottled)
	add("Limits and certificates", Resources{}.samples())
	groups[len(groups)-1].Metrics = append(groups[len(groups)-1].Metrics, certificateMetric)
	add("Migration", migrationSamples("", 0, 0), []sample{rivalSample(nil)}, standbySamples(0, 0, nil, nil, nil))
	for _, s := range withNever(all)[len(all):] {
		zero = append(zero, s.describe())
	}
	return groups, zero
}

// describe returns the metric that Prometheus has for a figure.
func (m *sample) describe() Metric {
	d := Metric{Name: m.name, Type: "gauge", Help: m.help}
	if m.kind == counter {
		d.Type = "counter"
	}
	switch m.value.(type) {
	case metrics.Summary:
		d.Type = "summary"
	case metrics.ByKey[metrics.Summary]:
		d.Type, d.Labels = "summary", []string{"key"}
	case metrics.Keyed:
		d.Labels = []string{"key"}
	}
	return d
}
