package adminserver

import (
	"math"
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/engine/replica"
)

// metricsHandler is /metrics: the server's figures, the process's and the runtime's.
func (o *Operator) metricsHandler() http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(collector{o})
	if !o.cfg.NoRuntimeStats {
		r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	}
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{Registry: r})
}

// collector shows monitor's figures to Prometheus, under the names that ZooKeeper's own provider gives them, so that
// dashboards keep working. It makes them when it is asked; nothing is counted twice.
type collector struct {
	o *Operator
}

// quantiles of the latency summaries, as ZooKeeper has them.
var quantiles = []float64{0.5, 0.9, 0.99}

// Describe sends nothing: the set of figures depends on the server's role, which makes this an unchecked collector.
func (c collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	a := c.o.srv.Account()
	for _, m := range c.o.samples(a) {
		m.describe().send(ch, m.value)
	}
	c.o.collectSequences(ch)
	collectQuotas(c.o, ch)
	if rep, ok := c.o.srv.Replica().(*replica.Replica); ok {
		for _, cert := range rep.Certificates() {
			certificateMetric.send(ch, cert.NotAfter.Unix(), cert.Use, cert.Kind, cert.Subject, cert.Serial)
		}
	}
	if a.Stages != nil {
		collectLatencies(ch, a)
	}
	one := func(name, help string, n int64) { Metric{name, "counter", help, nil}.send(ch, n) }
	one("slow_requests", "Requests at least as slow as --slow-request.", a.SlowRequests)
	var total int64
	for _, op := range a.Operations {
		total += op.Count
		one("op_count_"+op.Name, "Requests of the operation "+op.Name+".", op.Count)
	}
	one("op_count_total", "Requests of all operations.", total)
}

// send shows a value of the metric: a summary with the quantiles that ZooKeeper's Prometheus provider has, one with
// keys with a label. Texts are left out.
func (m Metric) send(ch chan<- prometheus.Metric, value any, labels ...string) {
	desc, kind := prometheus.NewDesc(m.Name, m.Help, m.Labels, nil), prometheus.GaugeValue
	if m.Type == "counter" {
		kind = prometheus.CounterValue
	}
	switch v := value.(type) {
	case metrics.Summary:
		ch <- prometheus.MustNewConstSummary(desc, uint64(v.Count), v.Sum, quantilesOf(&v))
	case metrics.ByKey[metrics.Summary]:
		v.Each(func(key string, s metrics.Summary) {
			ch <- prometheus.MustNewConstSummary(desc, uint64(s.Count), s.Sum, quantilesOf(&s), label(key))
		})
	case metrics.Keyed:
		v.Each(func(key string, n int64) { ch <- prometheus.MustNewConstMetric(desc, kind, float64(n), label(key)) })
	case int:
		ch <- prometheus.MustNewConstMetric(desc, kind, float64(v), labels...)
	case int64:
		ch <- prometheus.MustNewConstMetric(desc, kind, float64(v), labels...)
	case float64:
		ch <- prometheus.MustNewConstMetric(desc, kind, v, labels...)
	}
}

// label is a key as Prometheus takes it.
func label(key string) string { return strings.ToValidUTF8(key, "\uFFFD") }

// quantilesOf are the quantiles that ZooKeeper shows of a summary, NaN if there was no value.
func quantilesOf(v *metrics.Summary) map[float64]float64 {
	shown := quantiles
	if v.Basic {
		shown = quantiles[:1]
	}
	all := make(map[float64]float64, len(shown))
	for _, q := range shown {
		if all[q] = math.NaN(); v.Quantile != nil {
			all[q] = v.Quantile(q)
		}
	}
	return all
}

// histogramBounds are the upper ends of the histograms' buckets, in seconds: four to a decade.
var histogramBounds = []float64{50e-6, 100e-6, 250e-6, 500e-6, 1e-3, 2.5e-3, 5e-3, 10e-3, 25e-3, 50e-3, 100e-3, 250e-3, 500e-3, 1, 2.5, 5, 10}

// collectLatencies shows how long operations and the stages of writes take.
func collectLatencies(ch chan<- prometheus.Metric, a *server.Account) {
	histogram := func(l *metrics.Latency, desc *prometheus.Desc, label string) {
		n, upTo := l.Cumulative(histogramBounds)
		ch <- prometheus.MustNewConstHistogram(desc, n, l.Sum().Seconds(), upTo, label)
	}
	ops := prometheus.NewDesc("op_latency_seconds", "Request latency, by operation.", []string{"op"}, nil)
	for _, op := range a.Operations {
		if op.Latency != nil && op.Latency.Count() > 0 {
			histogram(op.Latency, ops, op.Name)
		}
	}
	stages := prometheus.NewDesc("stage_seconds", "Time that a local client's write spends in each stage; the stages add up to its latency.", []string{"stage"}, nil)
	for i := range a.Stages {
		histogram(&a.Stages[i], stages, metrics.Stage(i).String())
	}
}

// Metric describes a metric as Prometheus sees it.
type Metric struct {
	Name, Type, Help string
	Labels           []string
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
