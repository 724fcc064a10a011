package admin

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/ark/storage"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/fields"
	"gopherwood/internal/platform/logqueue"
)

// NewRegistry returns the metrics of the process, and those that collect computes on each scrape.
func NewRegistry(collect func(chan<- prometheus.Metric)) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(unchecked(collect), collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// unchecked is a collector that describes nothing, as its metrics and labels change with time.
type unchecked func(chan<- prometheus.Metric)

func (unchecked) Describe(chan<- *prometheus.Desc)      {}
func (u unchecked) Collect(to chan<- prometheus.Metric) { u(to) }

// collect emits the metrics of a server, which depend on its role.
func (e emitter) collect(s *server.Server) {
	var cluster *wire.Status
	if m := s.Master(); m != nil {
		cluster = m.Status()
	}
	e.server(flag(Ready(s) == nil), flag(cluster != nil), int64(s.Cluster().Level))
	for _, expiry := range certs.Expiries(s.Certificates()...) {
		e.certificate(expiry)
	}
	if disks := s.Storage(); disks != nil {
		own, _ := new(s.Cluster()).Server(s.Config().ID)
		for i, d := range disks.Stats().Disks {
			if own.UsageOf(i).Mode != topology.Removed { // its failure must raise no alert
				e.disk(i, d)
			}
		}
	}
	if cluster != nil {
		e.cluster(cluster)
		e.movement(cluster)
		e.findings(Examine(ark.StatusOf(cluster)))
		v := s.Master().State().Read()
		quotas := v.Quotas(0)
		v.Release()
		for _, q := range quotas {
			e.quota(q)
		}
	}
}

// MetricCatalog collects each of Ark's metrics once, without a server, for the reference documentation.
func MetricCatalog(to chan<- prometheus.Metric) {
	e := emitter{to: to}
	e.server(0, 0, 0)
	e.certificate(certs.Expiry{})
	e.disk(0, storage.DiskStats{})
	e.cluster(&wire.Status{Cluster: topology.Cluster{Servers: make([]topology.Server, 1)}, Seen: make([]wire.ServerState, 1)})
	e.movement(&wire.Status{})
	e.findings([]Finding{{}})
	e.quota(wire.QuotaInfo{Use: namespace.QuotaUse{Quota: namespace.Quota{Limit: namespace.Usage{Bytes: 1, Files: 1}}}})
}

type emitter struct {
	to     chan<- prometheus.Metric
	labels prometheus.Labels
}

func (e emitter) emit[T int | int64 | uint64 | float64](name string, value T, help string) {
	kind := prometheus.GaugeValue
	if strings.HasSuffix(name, "_total") {
		kind = prometheus.CounterValue
	}
	e.to <- prometheus.MustNewConstMetric(prometheus.NewDesc("ark_"+name, help, nil, e.labels), kind, float64(value))
}

func flag(b bool) int64 { return int64(fields.Flag(b, byte(1))) }

func (e emitter) server(ready, leader, level int64) {
	e.emit("ready", ready, "1 if /readyz succeeds.")
	e.emit("metadata_leader", leader, "1 on the metadata leader, which exports the cluster-wide metrics.")
	e.emit("feature_level", level, "Feature level that the cluster uses.")
	e.emit("log_lines_dropped_total", logqueue.Dropped(), logqueue.DroppedHelp)
}

func (e emitter) certificate(c certs.Expiry) {
	e.labels = prometheus.Labels{"use": c.Use, "kind": c.Kind, "subject": c.Subject, "serial": c.Serial}
	e.emit("tls_certificate_expiry_timestamp_seconds", c.NotAfter.Unix(), "When a certificate or a CA in use expires.")
}

func (e emitter) disk(index int, d storage.DiskStats) {
	e.labels = prometheus.Labels{"disk": strconv.Itoa(index), "dir": strings.ToValidUTF8(d.Dir, "?")}
	if e.emit("disk_up", flag(d.State.Bad == ""), "0 if the disk has failed or hangs."); d.State.Bad == "" {
		e.emit("disk_free_bytes", d.State.Free, "Free space.")
		e.emit("disk_sync_seconds", float64(d.SyncMs)/1000, "Second longest of its last five syncs.")
		e.emit("disk_capacity_bytes", d.State.Capacity, "Size of the disk's file system.")
	}
	e.emit("disk_full", flag(d.State.Full), "1 if writes are refused for lack of space.")
	e.emit("disk_refilling", flag(d.State.Warning != ""), "1 while a disk that was empty or stale at the start is refilled.")
	e.emit("disk_stored_bytes", d.Stored.Bytes, "Data in chunks.")
	e.emit("disk_chunks", d.Stored.Chunks, "Stored chunks.")
	e.emit("disk_corrupt_chunks", d.Corrupt, "Corrupt chunks that are not repaired yet.")
	e.emit("disk_quarantined_bytes", d.Quarantined.Bytes, "Data that a resync has displaced.")
	e.emit("disk_replicas", d.Replicas, "Replication chains that include this disk.")
	e.emit("disk_replicas_serving", d.Serving, "Chains in which this disk is up to date.")
	e.emit("disk_read_bytes_total", d.ReadBytes, "Data read for clients.")
	e.emit("disk_written_bytes_total", d.WrittenBytes, "Data written for clients and resyncs.")
	e.emit("disk_moved_bytes_total", d.MovedBytes, "Data sent to fill new replicas.")
	e.emit("disk_scrubbed_bytes_total", d.ScrubbedBytes, "Data verified by the scrub.")
	e.emit("disk_corruptions_total", d.Corruptions, "Chunks found to be corrupt.")
	e.emit("disk_repairs_total", d.Repairs, "Chunks repaired from other replicas.")
	e.emit("disk_last_scrub_timestamp_seconds", d.ScrubCompleted, "End of the last complete scrub; 0 if there was none.")
}

func (e emitter) cluster(s *wire.Status) {
	h := s.Health()
	e.emit("chains", len(s.Cluster.Chains), "Replication chains.")
	e.emit("chains_degraded", h.Degraded, "Readable chains with fewer intact replicas than the replication factor.")
	e.emit("chains_read_only", h.ReadOnly, "Degraded chains with too few replicas for a write.")
	e.emit("chains_unavailable", h.Unavailable, "Chains without a serving replica.")
	e.emit("fewest_replicas", h.Fewest, "Lowest number of intact replicas in any chain.")
	e.emit("files", s.Inodes, "Files and directories.")
	e.emit("shared_bytes", s.SharedBytes, "Lengths of the files that share the data of another one.")
	e.emit("sessions", s.Sessions, "Connected clients.")
	e.emit("trash_files", s.Trash.Files, "Files and directories in the trash.")
	e.emit("trash_bytes", s.Trash.Bytes, "Their lengths.")
	e.emit("trash_deleted_early_files_total", s.TrashStatus.Early.Files,
		"Files that the trash has deleted early, for their space.")
	e.emit("trash_deleted_early_timestamp_seconds", s.TrashStatus.EarlyAtMs/1000, "When it last did; 0 if never.")
	e.emit("backup_age_seconds", s.Backup.AgeMs/1000,
		"For how long the metadata may have had changes that no backup has.")
	e.emit("backup_servers", len(s.Backup.Servers), "Running servers that have the newest metadata backup.")
	e.emit("backup_failing", flag(s.Backup.Problem != ""),
		"1 while metadata backups are overdue, or reach too few servers.")
	e.emit("foreign_servers", len(s.Strangers), "Running servers whose disks belong to another file system.")
	e.emit("damaged_files", s.Checked.Damaged, "Files with missing or corrupt data at the last check.")
	e.emit("overwritten_files", s.Checked.Overwritten, "Files that changed after a restored backup, at the last check.")
	e.emit("orphaned_bytes", s.Checked.OrphanBytes, "Data without a file at the last check.")
	e.emit("gc_deferred_files", s.Deferred, "Deleted files whose space cannot be reclaimed until a chain is writable.")
	e.emit("upgrade_waiting_servers", len(s.UpgradeWaits), "Servers that block a feature level upgrade.")
	for i, one := range s.Cluster.Servers {
		server := emitter{e.to, prometheus.Labels{"server": strconv.Itoa(int(one.ID))}}
		server.emit("server_up", flag(!Down(s.Seen[i].AgoMs)), "0 if the server sends no heartbeats.")
		server.emit("server_deleted_files", len(s.Seen[i].Deleted), "Files that the server needs at its next start, and that have been deleted.")
	}
}

func (e emitter) findings(all []Finding) {
	counts := make(map[Finding]int64)
	for _, f := range all {
		counts[Finding{Level: f.Level, Kind: f.Kind}]++
	}
	for f, n := range counts {
		e.labels = prometheus.Labels{"level": f.Level, "kind": f.Kind}
		e.emit("findings", n, "Errors and warnings that ark status shows. Kinds without any are absent.")
	}
}

// quota quotes a path that is not UTF-8, which keeps the labels distinct.
func (e emitter) quota(q wire.QuotaInfo) {
	if !utf8.ValidString(q.Path) || q.Path == "" {
		q.Path = fmt.Sprintf("%q, inode %d", q.Path, q.Use.Dir)
	}
	e.labels = prometheus.Labels{"path": q.Path}
	e.emit("quota_used_bytes", q.Use.Used.Bytes, "Lengths of the files below a directory with a quota.")
	e.emit("quota_used_files", q.Use.Used.Files, "Files and directories below it.")
	if limit := q.Use.Limit.Bytes; limit > 0 {
		e.emit("quota_limit_bytes", limit, "Its limit for bytes, if it has one.")
	}
	if limit := q.Use.Limit.Files; limit > 0 {
		e.emit("quota_limit_files", limit, "Its limit for files, if it has one.")
	}
}

func (e emitter) movement(s *wire.Status) {
	m, policy := &s.Movement, s.Cluster.Settings()
	e.emit("replication_factor", policy.Copies, "Replicas that each chain should have.")
	e.emit("maintenance", flag(policy.MaintenanceUntilMs != 0), "1 in maintenance mode, which suspends self-healing and rebalancing.")
	e.emit("rebalancing_paused", flag(policy.Paused), "1 while rebalancing is paused.")
	e.emit("moves_running", len(m.Running), "New replicas that are being filled.")
	e.emit("moves_queued", m.Queued, "Planned moves that have not begun.")
	e.emit("moves_left_bytes", m.LeftBytes, "Data that running and queued moves have yet to copy.")
	var lost int64
	for _, one := range s.Cluster.Servers {
		for _, u := range one.Usage {
			lost += flag(u.Lost && u.Mode != topology.Removed)
		}
	}
	e.emit("disks_lost", lost, "Disks that have been down for longer than the self-healing grace period, and are not removed.")
	blocked := make(map[string]int64)
	for _, b := range m.Blocked {
		blocked[b.Cause] += int64(b.Chains)
	}
	for cause := range blockedCauses {
		emitter{e.to, prometheus.Labels{"cause": cause}}.emit("chains_blocked", blocked[cause], "Chains that need a move which cannot start or finish.")
	}
}
