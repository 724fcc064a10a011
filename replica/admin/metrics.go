package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gopherwood/internal/member"
)

// metrics writes the figures in Prometheus's text format. It is done by hand because they are few, and a service that embeds package replica
// may have a registry of its own, or none.
func (h *handler) metrics(w http.ResponseWriter, _ *http.Request) {
	s := StatusOf(h.r)
	var b strings.Builder
	one := func(kind, name, help string, value any) {
		fmt.Fprintf(&b, "# HELP replica_%s %s\n# TYPE replica_%s %s\nreplica_%s %v\n", name, help, name, kind, name, value)
	}
	one("gauge", "leader", "1 on the leader, once it has applied an entry of its term.", bit(s.Leads))
	one("gauge", "has_leader", "1 while a leader is known.", bit(s.Leader != 0))
	one("gauge", "term", "Raft term.", s.Term)
	one("gauge", "applied_index", "Index of the last applied entry.", s.Applied)
	one("gauge", "commit_index", "Raft commit index.", s.Commit)
	one("gauge", "last_index", "Index of the last entry in the Raft log.", s.Last)
	one("gauge", "snapshot_index", "Index of the latest snapshot.", s.Snapshot)
	one("gauge", "log_bytes", "Size of the Raft log since the latest snapshot, in bytes.", s.LogBytes)
	one("counter", "commands_total", "Commands applied since startup.", s.Commands)
	one("gauge", "pending_commands", "Commands proposed by this server and not yet applied.", s.Pending)
	one("gauge", "running", "1 once the Raft log has been replayed after startup.", bit(s.Phase == "running"))
	one("gauge", "disk_full", "1 while a full disk blocks writes.", bit(s.DiskFull))
	one("gauge", "snapshot_failed", "1 if the last snapshot attempt failed.", bit(s.SnapshotError != ""))
	one("gauge", "apply_stalled", "1 while the state machine has made no progress for ApplyTimeout.", bit(s.Stalled))
	one("gauge", "apply_lag_seconds", "With AsyncApply, how long committed commands have been waiting for the state machine.", s.LagSeconds)
	one("gauge", "restoring", "1 while a snapshot from the leader is being restored.", bit(s.Restoring))
	one("gauge", "stopped", "1 if the replica has stopped.", bit(s.Stopped != ""))
	own := slices.DeleteFunc(s.Differences, func(d Difference) bool { return d.ListOf != member.Number(s.Server) })
	one("gauge", "server_list_differences", "Differences between this server's configured server list and the actual membership.", len(own))
	fmt.Fprintf(&b, "# HELP replica_member_connected 1 if this server is connected to the member.\n# TYPE replica_member_connected gauge\n")
	for _, m := range s.Members {
		fmt.Fprintf(&b, "replica_member_connected{server=\"%d\",kind=%q} %d\n", member.Number(m.Server), m.Kind, bit(m.Connected))
	}
	one("gauge", "commit_wait_seconds", "How long commands have been waiting without any being committed.", s.CommitWaitSeconds)
	measured := func(name, help string, value func(Member) float64) {
		fmt.Fprintf(&b, "# HELP replica_member_%s %s\n# TYPE replica_member_%s gauge\n", name, help, name)
		for _, m := range s.Members {
			if m.Measured {
				fmt.Fprintf(&b, "replica_member_%s{server=\"%d\",kind=%q} %v\n", name, member.Number(m.Server), m.Kind, value(m))
			}
		}
	}
	measured("disk_latency_seconds", "Slowest write to a member's Raft log in the last 10 to 20 s.", func(m Member) float64 { return m.DiskSeconds })
	measured("round_trip_seconds", "Round-trip time from this server to a member.", func(m Member) float64 { return m.RoundTripSeconds })
	measured("clock_offset_seconds", "How far a member's clock is ahead of the ensemble's time.", func(m Member) float64 { return m.ClockOffsetSeconds })
	if s.Leads {
		fmt.Fprintf(&b, "# HELP replica_member_lag Replication lag of a member, in entries. Leader only.\n# TYPE replica_member_lag gauge\n")
		for _, m := range s.Members {
			fmt.Fprintf(&b, "replica_member_lag{server=\"%d\",kind=%q} %d\n", member.Number(m.Server), m.Kind, max(s.Last, s.Commit, m.Match)-m.Match)
		}
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write([]byte(b.String())) // the client may have gone
}

func bit(b bool) int {
	if b {
		return 1
	}
	return 0
}
