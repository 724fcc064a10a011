package fusefs

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gopherwood/internal/platform/logqueue"
)

// Stats is what a mount has done since it started.
type Stats struct {
	Connected, Evicted      bool
	Requests                map[string]Requests // by operation
	Errors                  map[string]int64    // by errno
	Slow, OpenFiles         int
	ReadBytes, WrittenBytes int64
	DirtyBytes              int64
}

// Requests are the kernel's requests of one kind.
type Requests struct {
	Count int64
	Time  time.Duration
}

// Collect sends the statistics as metrics.
func (s Stats) Collect(to chan<- prometheus.Metric) {
	emit := func(kind prometheus.ValueType, name string, labels prometheus.Labels, value float64, help string) {
		to <- prometheus.MustNewConstMetric(prometheus.NewDesc("ark_mount_"+name, help, nil, labels), kind, value)
	}
	const counter, gauge = prometheus.CounterValue, prometheus.GaugeValue
	for op, r := range s.Requests {
		emit(counter, "requests_total", prometheus.Labels{"op": op}, float64(r.Count), "Requests of the kernel.")
		emit(counter, "request_seconds_total", prometheus.Labels{"op": op}, r.Time.Seconds(), "Time that those have taken.")
	}
	for errno, n := range s.Errors {
		emit(counter, "errors_total", prometheus.Labels{"errno": errno}, float64(n), "Requests that have failed. ENOENT is routine, and EIO is not.")
	}
	number := map[bool]float64{true: 1}
	emit(gauge, "connected", nil, number[s.Connected], "0 until the mount has reached the servers for the first time.")
	emit(gauge, "evicted", nil, number[s.Evicted], "1 once an operator has evicted the mount, which must then be mounted again.")
	emit(gauge, "slow_requests", nil, float64(s.Slow), "Requests that have been waiting for over 0.1 s, as in an outage or for a lock.")
	emit(gauge, "open_files", nil, float64(s.OpenFiles), "Open files.")
	emit(gauge, "dirty_bytes", nil, float64(s.DirtyBytes), "Data that is not written back yet.")
	emit(counter, "read_bytes_total", nil, float64(s.ReadBytes), "File data read from the servers, also for the local API.")
	emit(counter, "written_bytes_total", nil, float64(s.WrittenBytes), "File data written to them.")
	emit(counter, "lost_changes_total", nil, 0, "Always 0: a mount defers no changes.")
	emit(counter, "log_lines_dropped_total", nil, float64(logqueue.Dropped()), logqueue.DroppedHelp)
}
