package adminserver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/vfs"
	"gopherwood/zk"
)

// The reports that the admin port has as JSON, and their figures. Package health judges them.

// SettingsPath is where the admin port answers with its Settings.
const SettingsPath = "/settings"

// Settings are those that should be the same on all servers, by their keys in zoo.cfg. They hold no secrets.
type Settings map[string]string

// ServersKey has the lines of /zookeeper/config. They are replicated, and are there for finding the other servers.
const ServersKey = "servers"

// SettingsOf returns the values in effect.
func SettingsOf(o *Operator) Settings {
	c, security := &o.limits, &o.limits.Security
	list := func(all []string) string { return strings.Join(slices.Sorted(slices.Values(all)), ",") }
	s := Settings{}
	for key, value := range map[string]any{
		"tickTime": c.TickMs, "syncLimit": o.cfg.SyncLimit, "minSessionTimeout": c.MinSessionTimeoutMs, "maxSessionTimeout": c.MaxSessionTimeoutMs,
		"jute.maxbuffer": c.MaxFrame, "keeperExtensions": c.KeeperExtensions, "enforceQuota": c.EnforceQuota, "reconfigEnabled": c.Reconfig,
		"readonlymode.enabled": c.ReadOnly, "localSessionsEnabled": c.LocalSessions, "localSessionsUpgradingEnabled": c.LocalUpgrade,
		"skipACL": security.SkipACL, "enforce.auth.schemes": list(security.Enforce),
		"DigestAuthenticationProvider.enabled": !security.NoDigest, "DigestAuthenticationProvider.digestAlg": cmp.Or(security.DigestAlgorithm, "SHA1"),
		"DigestAuthenticationProvider.superDigest": isSet(c.SuperDigest != ""), "X509AuthenticationProvider.superUser": isSet(c.X509SuperUser != ""),
		"superUser": isSet(len(security.SuperUsers) > 0), "SASL": isSet(len(security.SASL) > 0), "audit.enable": c.Audit != nil,
		"admin.snapshot.enabled": !o.cfg.NoSnapshot, "admin.restore.enabled": !o.cfg.NoRestore,
	} {
		s[key] = fmt.Sprint(value)
	}
	s["enforceQuota=false"] = isSet(c.IgnoreQuotaMarks)
	s["linearizable-reads"] = fmt.Sprint(c.LinearizableReads)
	if s["memoryLimitError"] = "QUOTAEXCEEDED"; c.MemorySystemError {
		s["memoryLimitError"] = "SYSTEMERROR"
	}
	s[ServersKey] = o.srv.Account().Members.Config(0)
	return s
}

func isSet(set bool) string {
	if set {
		return "set"
	}
	return "not set"
}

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

// SequencesPath is where the admin port lists the highest sequence counters, as a JSON array of tree.Sequence.
const SequencesPath = "/sequences"

// SequencesOf returns a server's highest sequence counter, followed by any others that are high.
func SequencesOf(o *Operator, shown access.Paths) (all []tree.Sequence) {
	o.srv.Read(func(t *tree.Tree) {
		all = tree.SequencesOf(t).Highest(server.MaxReportedSequences)
		for i := range all {
			all[i].Path = shown.Mask(t, all[i].Path)
		}
	})
	for len(all) > 1 && !all[len(all)-1].IsHigh() {
		all = all[:len(all)-1]
	}
	return all
}

// highestSequence is the highest counter without its path, which the names of mntr can't hold.
func (o *Operator) highestSequence() int64 {
	if all := SequencesOf(o, access.Paths{}); len(all) > 0 {
		return all[0].Used
	}
	return 0
}

func sequenceSample(used int64) sample {
	return sample{"sequence_counter_max", used, gauge, "Highest sequence counter of any znode. At 2147483648 sequential creates fail."}
}

// collectSequences sends the counters to Prometheus, with as much of their paths as anybody could list.
func (o *Operator) collectSequences(ch chan<- prometheus.Metric) {
	anybody := &access.Caller{IDs: []zk.ID{zk.WorldAnyone}}
	metric := Metric{"sequence_counter", "gauge", "The highest sequence counters, by parent znode.", []string{"path"}}
	seen := make(map[string]bool)
	for _, seq := range SequencesOf(o, access.ClientPaths(anybody, o.Gate.Policy())) {
		path := seq.Path
		if len(path) > maxPathLabelBytes {
			path = path[:maxPathLabelBytes] + "…"
		}
		if path = label(path); !seen[path] { // truncated paths may collide, and a duplicate fails the whole scrape
			seen[path] = true
			metric.send(ch, seq.Used, path)
		}
	}
}

// ListingsPath is where the admin port lists the znodes with the largest listings, as a JSON array of tree.Width.
const ListingsPath = "/listings"

// WideListingsOf returns the znodes whose listings approach or exceed clients' limits, largest first.
func WideListingsOf(o *Operator, shown access.Paths) []tree.Width {
	all := slices.Clone(o.listings.Widest(o.srv))
	o.srv.Read(func(t *tree.Tree) {
		for i := range all {
			all[i].Path = shown.Mask(t, all[i].Path)
		}
	})
	return all
}

// LogTimePath is where the admin port answers with a LogTime.
const LogTimePath = "/logtime"

// LogTime says how far the stamps of new writes are ahead of the clock; 0 if they are right.
type LogTime struct {
	AheadMs int64 `json:"ahead_ms"`
}

// LogTimeOf looks at a server.
func LogTimeOf(o *Operator) LogTime { return LogTime{AheadMs: o.srv.LogTime().Ahead().Milliseconds()} }

func logTimeSample(aheadMs int64) sample {
	return sample{"log_time_ahead_ms", aheadMs, gauge, "How far the time that new writes get is ahead of the clock, after a wrong clock. 0 once that is corrected."}
}

// ExposurePath is where the admin port answers with its Exposure.
const ExposurePath = "/exposure"

// Exposure is what a server's settings leave open.
type Exposure struct {
	// Export says that ACLs protect some znodes, and that a caller with an invented password could export them.
	Export bool `json:"export"`
}

func exposureOf(p *access.Policy) Exposure {
	stranger := &access.Caller{IDs: []zk.ID{{Scheme: "ip"}, {Scheme: "digest", ID: "anybody:"}}}
	return Exposure{Export: p.Protected && access.Decide(stranger, access.Export, p) == nil}
}
