package archive

import (
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"gopherwood/internal/platform/logqueue"
)

// metrics are an Archiver's. docs/operations/backup-restore.md lists them.
type metrics struct {
	registry *prometheus.Registry
	current  atomic.Pointer[time.Time] // the archive has all writes acknowledged by then

	lastSuccess, lastBackup                            prometheus.Gauge
	gaps, pollFailures, backupFailures, verifyFailures prometheus.Counter
}

// newMetrics returns those of an archive that covers the time up to untilMs; 0 if it is new.
func newMetrics(untilMs int64) *metrics {
	m := &metrics{registry: prometheus.NewRegistry()}
	const prefix = "gopherwood_archive_"
	with := promauto.With(m.registry)
	gauge := func(name, help string) prometheus.Gauge {
		return with.NewGauge(prometheus.GaugeOpts{Name: prefix + name, Help: help})
	}
	counter := func(name, help string) prometheus.Counter {
		return with.NewCounter(prometheus.CounterOpts{Name: prefix + name, Help: help})
	}
	with.NewGaugeFunc(prometheus.GaugeOpts{Name: prefix + "lag_seconds", Help: "Age of the latest state that can be restored from the archive."},
		func() float64 { return max(0, time.Since(*m.current.Load()).Seconds()) })
	m.lastSuccess = gauge("last_success_timestamp_seconds", "When the archive was last known to hold every acknowledged write; 0 if never.")
	m.lastBackup = gauge("last_backup_timestamp_seconds", "When this process last added a backup; 0 if it has not.")
	m.gaps = counter("gaps_total", "Chains that ended because of a gap in history, a reset or a rebuilt ensemble.")
	m.pollFailures = counter("poll_failures_total", "Failed attempts to fetch and store changes.")
	m.backupFailures = counter("backup_failures_total", "Failed attempts to take a backup.")
	m.verifyFailures = counter("verify_failures_total", "Checks that found damage, or a backup that the changes before it do not lead to.")
	with.NewCounterFunc(prometheus.CounterOpts{Name: prefix + "log_lines_dropped_total", Help: logqueue.DroppedHelp},
		func() float64 { return float64(logqueue.Dropped()) })
	m.current.Store(new(time.Now()))
	if untilMs != 0 {
		m.caughtUp(time.UnixMilli(min(untilMs, time.Now().UnixMilli()))) // a time in the future would hide the lag
	}
	return m
}

// setBack says that only the time up to untilMs can be restored; 0: nothing.
func (m *metrics) setBack(untilMs int64) {
	m.caughtUp(time.UnixMilli(min(untilMs, m.current.Load().UnixMilli())))
}

func (m *metrics) caughtUp(at time.Time) {
	m.current.Store(&at)
	m.lastSuccess.Set(float64(at.UnixMilli()) / 1000)
}

// Metrics serves GET /metrics in Prometheus's format.
func (a *Archiver) Metrics() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(a.metrics.registry, promhttp.HandlerOpts{}))
	return mux
}

// failureLog counts the failures of something that is retried, and logs them without flooding the log.
type failureLog struct {
	log     *slog.Logger
	task    string
	counter prometheus.Counter
	logged  time.Time // zero while it works
	refused bool      // the last failure was a refusal
}

// note records the outcome of an attempt.
func (f *failureLog) note(err error) {
	if err == nil {
		if !f.logged.IsZero() {
			f.log.Info(f.task + " works again")
		}
		f.logged = time.Time{}
		return
	}
	if f.counter.Inc(); time.Since(f.logged) >= repeatInterval || isRefusal(err) && !f.refused {
		f.log.Error(f.task+" failed; retrying", "error", err)
		f.logged = time.Now()
	}
	f.refused = isRefusal(err)
}
