package adminserver

import (
	"encoding/json"
	"flag"
	"os"
	"slices"
	"testing"

	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/replica"
)

var writeCatalog = flag.Bool("reference.write", false, "write the catalog from which docs/reference/metrics.md is made")

// TestReference fails if the stored catalog differs from the metrics.
func TestReference(t *testing.T) {
	const path = "testdata/metrics.json"
	groups, zero := metricCatalog()
	want, err := json.MarshalIndent(map[string]any{"Groups": groups, "Zero": zero}, "", "\t")
	if err == nil && *writeCatalog {
		err = os.WriteFile(path, want, 0o644)
	}
	if got, _ := os.ReadFile(path); err != nil || string(got) != string(want) {
		t.Errorf(`%s is out of date; run "make docs": %v`, path, err)
	}
}

// metricGroup is the metrics of one topic.
type metricGroup struct {
	Title   string
	Metrics []Metric
}

// metricCatalog describes the metrics that both mntr and /metrics have, in any role and any state of a migration. Those
// in zero exist only for ZooKeeper's dashboards, and are always 0.
func metricCatalog() (groups []metricGroup, zero []Metric) {
	o := &Operator{Gate: &Gate{}}
	a := &server.Account{
		Mode: "leader", Stats: &server.Stats{}, Reads: &metrics.Latency{}, Writes: &metrics.Latency{}, Stages: &[metrics.StageCount]metrics.Latency{},
	}
	var all []sample
	add := func(title string, samples ...[]sample) {
		g := metricGroup{Title: title}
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
