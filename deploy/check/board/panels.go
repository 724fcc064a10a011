package board

// each is a query whose series are the servers.
func each(expr string) []query { return []query{{expr, "{{instance}}"}} }

// mean is the mean of a summary's values, in milliseconds, on each server.
func mean(name string) string {
	return "rate(" + name + "_sum{@}[$__rate_interval]) / rate(" + name + "_count{@}[$__rate_interval])"
}

func perSecond(name string) string { return "rate(" + name + "{@}[$__rate_interval])" }

const writes = `op=~"create.*|delete|multi|set_data|set_acl|reconfig"`

// figures are the first line: is it alive, and is it well?
var figures = []panel{
	{
		title: "Leader", unit: "ms", width: 3, bad: 1, low: true, about: "The current leader and its uptime. Without a leader, writes fail: run gopherwood cluster doctor.",
		queries: []query{{`leader_uptime{#} or uptime{#} and on (instance) quorum_size{#} == 1 or on () label_replace(vector(0), "instance", "no leader", "", "")`, "{{instance}}"}},
	},
	{
		title: "Servers missing", width: 3, bad: 1, about: "Voters that are down or lagging. Three servers tolerate one failure, five tolerate two.",
		queries: []query{{"max(quorum_size{#}) - (max(synced_followers{#}) + 1 or count(quorum_size{#} == 1) or vector(0))", ""}},
	},
	{
		title: "Write latency, p99", unit: "s", width: 3, bad: 1, about: "99th percentile over all write operations.",
		queries: []query{{"histogram_quantile(0.99, sum by (le) (rate(op_latency_seconds_bucket{" + writes + ", @}[$__rate_interval])))", ""}},
	},
	{
		title: "Outstanding requests", width: 3, bad: 1000, about: "In-flight writes and syncs. If the number grows, a disk, the network or the leader is slow.",
		queries: []query{{"sum(outstanding_requests{@})", ""}},
	},
	{title: "Connections", width: 3, queries: []query{{"sum(num_alive_connections{@})", ""}}},
	{title: "Sessions", width: 3, queries: []query{{"max(global_sessions{@})", ""}}},
	{
		title: "Errors in 5 minutes", width: 3, bad: 1, about: "Rejected connections, failed logins and throttled requests: see Errors below.",
		queries: []query{{"sum(increase(connection_rejected{@}[5m]) + increase(auth_failed_count{@}[5m]) + increase(throttled_ops{@}[5m]))", ""}},
	},
	{
		title: "Disk sync", unit: "ms", width: 3, bad: 100, about: "Mean time to write and sync a batch of the Raft log, on the slowest server.",
		queries: []query{{"max(" + mean("fsynctime") + ")", ""}},
	},
}

// history is the rest of the first screen: since when, and where.
var history = []panel{
	{
		title: "Request latency, p99", unit: "s",
		queries: []query{{"histogram_quantile(0.99, sum by (le, op) (rate(op_latency_seconds_bucket{@}[$__rate_interval])))", "{{op}}"}},
	},
	{title: "Requests per second", unit: "reqps", queries: []query{{"sum by (op) (rate(op_latency_seconds_count{@}[$__rate_interval]))", "{{op}}"}}},
	{title: "Outstanding requests", queries: each("outstanding_requests{@}")},
	{
		title: "Time without a leader", unit: "ms", about: "Per second, for each server.",
		queries: each(perSecond("election_time_sum")),
	},
	{title: "Errors", unit: "cps", queries: []query{
		{"sum(" + perSecond("connection_rejected") + ")", "rejected connections"}, {"sum(" + perSecond("connection_drop_count") + ")", "dropped connections"},
		{"sum(" + perSecond("auth_failed_count") + ")", "failed logins"}, {"sum(" + perSecond("throttled_ops") + ")", "throttled requests"},
		{"sum(" + perSecond("slow_requests") + ")", "slow requests"}, {"max(disk_full{@})", "disk full"},
	}},
	{title: "Disk sync", unit: "ms", queries: each(mean("fsynctime"))},
}

var rows = []row{
	{"Ensemble", []panel{
		{title: "Voters and synced servers", queries: []query{
			{"max(quorum_size{#})", "voters"}, {"max(synced_followers{#}) + 1", "synced, including the leader"}, {"max(synced_observers{#})", "synced observers"}, {"max(learners{#})", "connected to the leader"},
		}},
		{
			title: "Replication lag", unit: "ms", about: "From the leader's timestamp until a server applies the write. Includes clock skew.",
			queries: each(mean("propagation_latency")),
		},
		{title: "Leader uptime", unit: "ms", queries: each("leader_uptime{@}")},
		{title: "Elections", about: "The Raft term increases with each election.", queries: []query{{"max(raft_term{#})", "term"}}},
		{title: "Uptime", unit: "ms", queries: each("uptime{@}")},
		{title: "Follower syncs", unit: "short", about: "Followers that caught up from the leader's log or from a snapshot.", queries: []query{
			{"sum(increase(diff_count{@}[5m]))", "from the log"}, {"sum(increase(snap_count{@}[5m]))", "with a snapshot"},
		}},
	}},
	{"Clients", []panel{
		{title: "Connections", queries: each("num_alive_connections{@}")},
		{title: "Sessions", queries: []query{{"max(global_sessions{@})", "global"}, {"sum(local_sessions{@})", "local"}}},
		{title: "Packets", unit: "pps", queries: []query{{"sum(" + perSecond("packets_received") + ")", "received"}, {"sum(" + perSecond("packets_sent") + ")", "sent"}}},
		{title: "Latency since startup", unit: "ms", about: "ZooKeeper's statistics; srst resets them.", queries: []query{
			{"max(max_latency{@})", "max"}, {"avg(avg_latency{@})", "mean"}, {"min(min_latency{@})", "min"},
		}},
		{title: "Watches", queries: each("watch_count{@}")},
		{title: "Bytes by top-level path", unit: "Bps", queries: []query{
			{"topk(5, sum by (key) (rate(write_per_namespace_sum{@}[$__rate_interval])))", "{{key}} written"}, {"topk(5, sum by (key) (rate(read_per_namespace_sum{@}[$__rate_interval])))", "{{key}} read"},
		}},
	}},
	{"Data", []panel{
		{title: "Znodes", queries: []query{{"max(znode_count{@})", "all"}, {"max(ephemerals_count{@})", "ephemeral"}}},
		{title: "Data", unit: "bytes", about: "Total size of znode data and paths.", queries: []query{{"max(approximate_data_size{@})", "data"}}},
		{title: "Memory", unit: "bytes", queries: each("process_resident_memory_bytes{@}")},
	}},
	{"Raft log and snapshots", []panel{
		{title: "Commands", unit: "wps", about: "Commands proposed and committed by the leader.", queries: []query{
			{"sum(" + perSecond("proposal_count") + ")", "proposed"}, {"sum(" + perSecond("commit_count") + ")", "committed"},
		}},
		{title: "Log since the last snapshot", unit: "bytes", queries: each("raft_log_bytes{@}")},
		{title: "Snapshot time", unit: "ms", about: "Per second.", queries: each(perSecond("snapshottime_sum"))},
	}},
	{"Writes", []panel{
		{title: "Latency by stage", unit: "s", about: "Mean per stage; see docs/operations/monitoring.md#slow-requests.", queries: []query{
			{"sum by (stage) (rate(stage_seconds_sum{@}[$__rate_interval])) / sum by (stage) (rate(stage_seconds_count{@}[$__rate_interval]))", "{{stage}}"},
		}},
		{title: "Quorum ack latency", unit: "ms", queries: []query{
			{"sum(rate(quorum_ack_latency_sum{#}[$__rate_interval])) / sum(rate(quorum_ack_latency_count{#}[$__rate_interval]))", "all"},
		}},
		{title: "Ack latency by server", unit: "ms", queries: []query{
			{"sum by (key) (rate(ack_latency_sum{@}[$__rate_interval])) / sum by (key) (rate(ack_latency_count{@}[$__rate_interval]))", "server {{key}}"},
		}},
	}},
	{"Service discovery", []panel{
		{title: "DNS queries", unit: "reqps", queries: []query{
			{"sum(" + perSecond("dns_queries") + ") or vector(0)", "all"}, {"sum(" + perSecond("dns_unknown_names") + ") or vector(0)", "unknown name"},
			{"sum(" + perSecond("dns_failures") + ") or vector(0)", "failed"},
		}},
		{title: "Services", queries: []query{{"max(names_services{@}) or vector(0)", "services"}, {"max(names_incomplete{@}) or vector(0)", "incomplete"}}},
		{
			title: "Staleness", unit: "ms", about: "Time since the server last confirmed that its view of the services is current.",
			queries: []query{{"max by (instance) (names_lag_ms{@}) or on () vector(0)", "{{instance}}"}},
		},
	}},
	{"Migration from ZooKeeper", []panel{
		{title: "State", about: "1 for the current state. For details, run gopherwood migrate status.", queries: []query{{"max by (key) (migration_state{@}) or on () vector(0)", "{{key}}"}}},
		{title: "ZooKeeper standby", about: "A live rollback needs a majority in sync.", queries: []query{
			{"max(standby_voters{@}) or vector(0)", "all"}, {"sum(standby_synced_voters{@}) or vector(0)", "synced"},
		}},
		{title: "Standby lag, in transactions", queries: []query{{"max by (key) (standby_behind{@}) or on () vector(0)", "old server {{key}}"}}},
	}},
	{"Processes", []panel{
		{title: "CPU usage", unit: "short", queries: each(perSecond("process_cpu_seconds_total"))},
		{title: "File descriptors", queries: []query{{"open_file_descriptor_count{@}", "{{instance}}"}, {"min(max_file_descriptor_count{@})", "limit"}}},
		{title: "GC pauses", unit: "s", about: "Per second.", queries: each(perSecond("go_gc_duration_seconds_sum"))},
	}},
}
