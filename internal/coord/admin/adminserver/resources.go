package adminserver

import (
	"github.com/prometheus/client_golang/prometheus"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/vfs"
)

// ResourcesPath is where the admin port answers with its Resources.
const ResourcesPath = "/resources"

// Resources is how near a server is to its limits.
type Resources struct {
	Memory      admission.MemoryStatus  `json:"memory"`
	Connections server.ConnectionLimits `json:"connections"`
	// UnusedLogDir is the configured log directory, if the Raft log has not been moved there from DataDir.
	UnusedLogDir string `json:"unused_log_dir,omitempty"`
	DataDir      string `json:"data_dir"`
}

// ResourcesOf looks at a server.
func ResourcesOf(o *Operator) Resources {
	r := limitsOf(o.srv)
	r.UnusedLogDir, r.DataDir = unusedLogDir(&o.cfg), vfs.Absolute(o.cfg.DataDir)
	return r
}

func limitsOf(s *server.Server) Resources {
	return Resources{Memory: s.Memory().Status(), Connections: server.ConnectionLimitsOf(s)}
}

func (r Resources) samples() []sample {
	m, c := r.Memory, r.Connections
	return []sample{
		{"memory_limit_bytes", m.Limit, gauge, "Memory limit of this server's cgroup; 0 if there is none."},
		{"memory_data_bytes", m.Data, gauge, "Memory that the znodes take."},
		{"memory_data_limit_bytes", m.DataLimit, gauge, "Value of memory_data_bytes from which writes that add data are refused, by the lowest limit of this server and the voters; 0 if there is none."},
		{"memory_high", boolean(m.IsHigh()), gauge,
			"1 while the znodes, or the heap of this server or a voter, are at 80% of their limit or more."},
		{"memory_full", boolean(m.IsFull()), gauge, "1 while writes that add data are refused."},
		{"memory_refused_writes_total", m.Refused, counter, "Writes that this server has refused near a memory limit."},
		{"max_connections", c.Max, gauge, "Limit on client connections, by maxCnxns and the limit of open files."},
		{"connection_limit_refusals_total", c.Refused, counter, "Connections refused at max_connections or maxClientCnxns."},
	}
}

var certificateMetric = Metric{
	Name: "tls_certificate_expiry_timestamp_seconds", Type: "gauge", Labels: []string{"use", "kind", "subject", "serial"},
	Help: "When a certificate or a CA in use expires. Not in mntr.",
}

func collectCertificates(ch chan<- prometheus.Metric, all []certs.Expiry) {
	desc := prometheus.NewDesc(certificateMetric.Name, certificateMetric.Help, certificateMetric.Labels, nil)
	for _, c := range all {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(c.NotAfter.Unix()), c.Use, c.Kind, c.Subject, c.Serial)
	}
}
