package admin

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"

	"gopherwood/internal/platform/fields"
	"gopherwood/internal/platform/member"
	"gopherwood/replica"
)

// metrics writes the metrics in Prometheus's text format. It uses no client library, because there are few metrics, and
// a service that embeds package replica may have its own registry, or none.
func (h *handler) metrics(w http.ResponseWriter, _ *http.Request) {
	s := StatusOf(h.r)
	b := &exposition{service: s.Name}
	b.one("gauge", "leader", "1 on the leader, once it has applied an entry of its term.", bit(s.Leads))
	b.one("gauge", "has_leader", "1 while a leader is known.", bit(s.Leader != 0))
	b.one("gauge", "term", "Raft term.", s.Term)
	b.one("gauge", "applied_index", "Index of the last applied entry.", s.Applied)
	b.one("gauge", "commit_index", "Raft commit index.", s.Commit)
	b.one("gauge", "last_index", "Index of the last entry in the Raft log.", s.Last)
	b.one("gauge", "snapshot_index", "Index of the latest snapshot.", s.Snapshot)
	b.one("gauge", "log_bytes", "Size of the Raft log since the latest snapshot, in bytes.", s.LogBytes)
	b.one("counter", "commands_total", "Commands applied since startup.", s.Commands)
	b.one("gauge", "pending_commands", "Commands proposed by this server and not yet applied.", s.Pending)
	b.one("gauge", "running", "1 once the Raft log has been replayed after startup.", bit(s.Phase == "running"))
	b.one("gauge", "disk_full", "1 while a full disk blocks writes.", bit(s.DiskFull))
	b.one("gauge", "snapshot_failed", "1 if the last snapshot attempt failed.", bit(s.SnapshotError != ""))
	b.one("gauge", "apply_stalled", "1 while the state machine has made no progress for ApplyTimeout.", bit(s.Stalled))
	b.one("gauge", "state_disputed", "1 while this server's digest differs from the leader's, and no majority decides.",
		bit(s.Disputed))
	b.one("gauge", "apply_lag_seconds", "With AsyncApply, how long committed commands have been waiting for the state machine.", s.LagSeconds)
	b.one("gauge", "restoring", "1 while a snapshot from the leader is being restored.", bit(s.Restoring))
	b.one("gauge", "stopped", "1 if the replica has stopped.", bit(s.Stopped != ""))
	own := slices.DeleteFunc(s.Differences, func(d Difference) bool { return d.ListOf != member.Number(s.Server) })
	b.one("gauge", "server_list_differences", "Differences between this server's configured server list and the actual membership.", len(own))
	b.members("connected", "1 if this server is connected to the member.", s.Members, func(m Member) any { return bit(m.Connected) })
	b.one("gauge", "commit_wait_seconds", "How long commands have been waiting without any being committed.", s.CommitWaitSeconds)
	b.one("gauge", "log_time_ahead_seconds", "How far the log's time is ahead of the clock, after a wrong clock.",
		s.TimeAheadSeconds)
	measured := slices.DeleteFunc(slices.Clone(s.Members), func(m Member) bool { return !m.Measured })
	b.members("disk_latency_seconds", "Slowest write to a member's Raft log in the last 10 to 20 s.", measured, func(m Member) any { return m.DiskSeconds })
	b.members("round_trip_seconds", "Round-trip time from this server to a member.", measured, func(m Member) any { return m.RoundTripSeconds })
	b.members("clock_offset_seconds", "How far a member's clock is ahead of the ensemble's time.", measured, func(m Member) any { return m.ClockOffsetSeconds })
	if s.Leads {
		b.members("lag", "Replication lag of a member, in entries. Leader only.", s.Members, func(m Member) any { return max(s.Last, s.Commit, m.Match) - m.Match })
	}
	b.describe("gauge", "tls_certificate_expiry_timestamp_seconds", "When a certificate or a CA in use expires.")
	for _, c := range s.Certificates {
		b.sample("tls_certificate_expiry_timestamp_seconds", c.NotAfter.Unix(), label("use", c.Use), label("kind", c.Kind), label("subject", c.Subject), label("serial", c.Serial))
	}
	m := h.r.Metrics()
	staleness := m.Staleness.Seconds()
	if m.Staleness == math.MaxInt64 {
		staleness = math.Inf(1)
	}
	b.one("counter", "elections_total", "Terms in which this server has known a leader since startup.", m.Elections)
	b.one("gauge", "staleness_seconds", "How far behind this server's state may be; +Inf until it has first caught up.", staleness)
	b.histogram("command_duration_seconds", "Time from proposing a command on this server until it has applied it.", m.Command)
	b.histogram("sync_duration_seconds", "Duration of Sync, which precedes a linearizable read.", m.Sync)
	b.histogram("log_write_duration_seconds", "Duration of a write to the Raft log, with its sync.", m.LogWrite)
	b.histogram("apply_duration_seconds", "Duration of a batch in the state machine.", m.Apply)
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write([]byte(b.String())) // the client may have gone
}

func bit(b bool) uint64 { return fields.Flag(b, uint64(1)) }

// exposition is a page in Prometheus's text format.
type exposition struct {
	strings.Builder
	service string // a label of every sample, unless it is empty
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func label(name string, value any) string {
	return name + `="` + labelEscaper.Replace(fmt.Sprint(value)) + `"`
}

func (e *exposition) describe(kind, name, help string) {
	fmt.Fprintf(e, "# HELP replica_%s %s\n# TYPE replica_%s %s\n", name, help, name, kind)
}

func (e *exposition) sample(name string, value any, labels ...string) {
	if e.service != "" {
		labels = append(labels, label("name", e.service))
	}
	if len(labels) > 0 {
		name += "{" + strings.Join(labels, ",") + "}"
	}
	fmt.Fprintf(e, "replica_%s %v\n", name, value)
}

func (e *exposition) one(kind, name, help string, value any) {
	e.describe(kind, name, help)
	e.sample(name, value)
}

func (e *exposition) members(name, help string, members []Member, value func(Member) any) {
	e.describe("gauge", "member_"+name, help)
	for _, m := range members {
		e.sample("member_"+name, value(m), label("server", member.Number(m.Server)), label("kind", m.Kind))
	}
}

func (e *exposition) histogram(name, help string, h replica.Histogram) {
	e.describe("histogram", name, help)
	for _, b := range h.Buckets {
		e.sample(name+"_bucket", b.Count, label("le", b.Limit.Seconds()))
	}
	e.sample(name+"_bucket", h.Count, label("le", "+Inf"))
	e.sample(name+"_sum", h.Seconds)
	e.sample(name+"_count", h.Count)
}
