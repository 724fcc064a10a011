package referencetest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/client/fusefs"
	"gopherwood/internal/coord/admin/adminserver"
)

var (
	runtimeMetric   = regexp.MustCompile(`^(go|process|promhttp)_`)
	discoveryMetric = regexp.MustCompile(`^(names|dns)_`)
	labelPair       = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

// catalogPath has the metrics of all roles, as the tests of package adminserver write them.
const catalogPath = "../../internal/coord/admin/adminserver/testdata/metrics.json"

type metricGroup struct {
	Title   string
	Metrics []adminserver.Metric
}

// Metrics is the page metrics.md. server and replica are what a leader with DNS enabled serves at /metrics and
// /replica/metrics after a write. They supply the metrics that are in no catalog, and must agree with the catalog.
func Metrics(server, replica string) (string, error) {
	var catalog struct {
		Groups []metricGroup
		Zero   []adminserver.Metric
	}
	text, err := os.ReadFile(catalogPath)
	if err := cmp.Or(err, json.Unmarshal(text, &catalog)); err != nil {
		return "", err
	}
	groups, zero := catalog.Groups, catalog.Zero
	listed := slices.Clone(zero)
	for _, g := range groups {
		listed = append(listed, g.Metrics...)
	}
	var operations, discovery []adminserver.Metric
	for _, m := range parseMetrics(server) {
		switch i := slices.IndexFunc(listed, func(l adminserver.Metric) bool { return l.Name == m.Name }); {
		case i >= 0 && fmt.Sprint(listed[i]) != fmt.Sprint(m):
			return "", fmt.Errorf("reference: the server exports %v, but its catalog has %v", m, listed[i])
		case i >= 0:
		case discoveryMetric.MatchString(m.Name):
			discovery = append(discovery, m)
		default:
			operations = append(operations, m)
		}
	}

	p := newPage("Metrics reference", "the help texts of the metrics")
	p.prose("Metrics are served in the Prometheus text format on the admin port. [Monitoring](../operations/monitoring.md) " +
		"covers scraping, dashboards and alerts. The standard `go_*`, `process_*` and `promhttp_*` metrics are not listed.")
	p.heading(2, "Server")
	p.prose("At `/metrics`, under the names that ZooKeeper's Prometheus provider uses. Where ZooKeeper's name refers to Zab, " +
		"the metric measures the Raft counterpart. `mntr` shows the same metrics with the prefix `zk_`, and splits a summary " +
		"into `avg_`, `min_`, `max_`, `cnt_`, `sum_` and percentiles. It also has the text values `version`, `server_state`, " +
		"`peer_state` and `admin_port`. The `migration_*` and `standby_*` metrics exist only during and after a live migration.")
	groups = append(groups, metricGroup{Title: "Service discovery", Metrics: discovery}, metricGroup{Title: "Prometheus only", Metrics: operations})
	for _, g := range groups {
		p.heading(3, g.Title)
		p.metrics(g.Metrics)
	}
	p.heading(3, "Always zero")
	p.prose("These have no counterpart in Gopherwood. They are exported so that ZooKeeper dashboards keep working.")
	p.metricNames(zero)
	p.heading(2, "Replica")
	p.prose("At `/replica/metrics`, in every service that mounts the handler of package `replica/admin`.")
	p.metrics(parseMetrics(replica))
	p.heading(2, "Ark")
	p.prose("At `/metrics` of `gopherwood ark serve`. Every server exports `ark_ready`, `ark_metadata_leader`, " +
		"`ark_feature_level`, `ark_log_lines_dropped_total` and `ark_disk_*`; " +
		"only the metadata leader exports the others.")
	ark, err := gather(arkadmin.MetricCatalog)
	p.metrics(ark)
	p.heading(3, "Mounts")
	p.prose("At `/metrics` of `gopherwood ark mount --metrics-address`.")
	oneOfEach := fusefs.Stats{Requests: map[string]fusefs.Requests{"": {}}, Errors: map[string]int64{"": 0}}
	mount, failed := gather(oneOfEach.Collect)
	p.metrics(mount)
	return p.String(), errors.Join(err, failed)
}

func (p *page) metrics(all []adminserver.Metric) {
	p.table("Metric", "Type", "Description")
	for _, m := range all {
		name := m.Name
		if len(m.Labels) > 0 {
			name += "{" + strings.Join(m.Labels, ",") + "}"
		}
		p.row(code(name), m.Type, markdown(m.Help))
	}
}

// metricNames adds a paragraph of names for each type.
func (p *page) metricNames(all []adminserver.Metric) {
	for _, kind := range []string{"counter", "gauge", "summary"} {
		var names []string
		for _, m := range all {
			if m.Type == kind {
				names = append(names, code(m.Name))
			}
		}
		slices.Sort(names)
		p.prose("Type " + kind + ": " + strings.Join(names, ", ") + ".")
	}
}

// gather describes a collector's metrics.
func gather(c prometheus.CollectorFunc) (all []adminserver.Metric, err error) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	for _, f := range families {
		m := adminserver.Metric{Name: f.GetName(), Type: strings.ToLower(f.GetType().String()), Help: f.GetHelp()}
		for _, label := range f.GetMetric()[0].GetLabel() {
			m.Labels = append(m.Labels, label.GetName())
		}
		all = append(all, m)
	}
	return all, err
}

// parseMetrics describes the metrics in a scrape, except those of the runtime. Each must begin with its HELP line.
func parseMetrics(text string) (all []adminserver.Metric) {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "# HELP "); ok {
			name, help, _ := strings.Cut(strings.TrimSpace(rest), " ")
			all = append(all, adminserver.Metric{Name: name, Help: help})
		} else if len(all) > 0 {
			addDetails(&all[len(all)-1], line)
		}
	}
	return slices.DeleteFunc(all, func(m adminserver.Metric) bool { return runtimeMetric.MatchString(m.Name) })
}

// addDetails takes the type from a TYPE line, or the labels from a sample.
func addDetails(m *adminserver.Metric, line string) {
	if kind, ok := strings.CutPrefix(line, "# TYPE "+m.Name); ok {
		m.Type = strings.TrimSpace(kind)
	}
	for _, pair := range labelPair.FindAllStringSubmatch(line, -1) {
		if name := pair[1]; name != "le" && name != "quantile" && !slices.Contains(m.Labels, name) {
			m.Labels = append(m.Labels, name)
		}
	}
}
