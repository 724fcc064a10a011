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
		title: "Leader", unit: "ms", width: 3, bad: 1, low: true, about: "Who leads, and for how long. Without a leader nobody can write: gopherwood cluster doctor says why.",
		queries: []query{{`leader_uptime{#} or uptime{#} and on (instance) quorum_size{#} == 1 or on () label_replace(vector(0), "instance", "no leader", "", "")`, "{{instance}}"}},
	},
	{
		title: "Servers missing", width: 3, bad: 1, about: "Servers with a vote that are gone or behind. Of three one may be missing, of five two.",
		queries: []query{{"max(quorum_size{#}) - (max(synced_followers{#}) + 1 or count(quorum_size{#} == 1) or vector(0))", ""}},
	},
	{
		title: "Writes, 99 %", unit: "s", width: 3, bad: 1, about: "99 of 100 writes are answered within this time.",
		queries: []query{{"histogram_quantile(0.99, sum by (le) (rate(op_latency_seconds_bucket{" + writes + ", @}[$__rate_interval])))", ""}},
	},
	{
		title: "Outstanding requests", width: 3, bad: 1000, about: "Writes and syncs that wait for their answer. If they grow, a disk, the network or the leader is slow.",
		queries: []query{{"sum(outstanding_requests{@})", ""}},
	},
	{title: "Connections", width: 3, queries: []query{{"sum(num_alive_connections{@})", ""}}},
	{title: "Sessions", width: 3, queries: []query{{"max(global_sessions{@})", ""}}},
	{
		title: "Errors in 5 minutes", width: 3, bad: 1, about: "Connections turned away, logins that failed, requests that were throttled: see Errors below.",
		queries: []query{{"sum(increase(connection_rejected{@}[5m]) + increase(auth_failed_count{@}[5m]) + increase(throttled_ops{@}[5m]))", ""}},
	},
	{
		title: "Disk sync", unit: "ms", width: 3, bad: 100, about: "The mean time to write and sync a batch of the log, on the slowest server. Every write waits for a majority's.",
		queries: []query{{"max(" + mean("fsynctime") + ")", ""}},
	},
}

// history is the rest of the first screen: since when, and where.
var history = []panel{
	{
		title: "Time to the answer, 99 %", unit: "s",
		queries: []query{{"histogram_quantile(0.99, sum by (le, op) (rate(op_latency_seconds_bucket{@}[$__rate_interval])))", "{{op}}"}},
	},
	{title: "Requests a second", unit: "reqps", queries: []query{{"sum by (op) (rate(op_latency_seconds_count{@}[$__rate_interval]))", "{{op}}"}}},
	{title: "Outstanding requests", queries: each("outstanding_requests{@}")},
	{
		title: "Without a leader", unit: "ms", about: "Time that each server knew no leader, of each second.",
		queries: each(perSecond("election_time_sum")),
	},
	{title: "Errors", unit: "cps", queries: []query{
		{"sum(" + perSecond("connection_rejected") + ")", "connections turned away"}, {"sum(" + perSecond("connection_drop_count") + ")", "connections lost"},
		{"sum(" + perSecond("auth_failed_count") + ")", "logins failed"}, {"sum(" + perSecond("throttled_ops") + ")", "requests throttled"},
		{"sum(" + perSecond("slow_requests") + ")", "slow requests"}, {"max(disk_full{@})", "a disk is full"},
	}},
	{title: "Disk sync", unit: "ms", queries: each(mean("fsynctime"))},
}

var rows = []row{
	{"Ensemble", []panel{
		{title: "Votes and servers in step", queries: []query{
			{"max(quorum_size{#})", "votes"}, {"max(synced_followers{#}) + 1", "in step, with the leader"}, {"max(synced_observers{#})", "observers in step"}, {"max(learners{#})", "connected to the leader"},
		}},
		{
			title: "Behind the leader", unit: "ms", about: "From the leader's time stamp until a server has applied a write; so it compares their clocks.",
			queries: each(mean("propagation_latency")),
		},
		{title: "Leader's time in office", unit: "ms", queries: each("leader_uptime{@}")},
		{title: "Elections", about: "Raft's term: it grows by one with each.", queries: []query{{"max(raft_term{#})", "term"}}},
		{title: "Time since the start", unit: "ms", queries: each("uptime{@}")},
		{title: "Servers that began to follow", unit: "short", about: "From the leader's log, or with a snapshot of all data.", queries: []query{
			{"sum(increase(diff_count{@}[5m]))", "from the log"}, {"sum(increase(snap_count{@}[5m]))", "with a snapshot"},
		}},
	}},
	{"Clients", []panel{
		{title: "Connections", queries: each("num_alive_connections{@}")},
		{title: "Sessions", queries: []query{{"max(global_sessions{@})", "global"}, {"sum(local_sessions{@})", "local"}}},
		{title: "Packets", unit: "pps", queries: []query{{"sum(" + perSecond("packets_received") + ")", "received"}, {"sum(" + perSecond("packets_sent") + ")", "sent"}}},
		{title: "Latency since the start", unit: "ms", about: "ZooKeeper's figures; srst sets them back.", queries: []query{
			{"max(max_latency{@})", "longest"}, {"avg(avg_latency{@})", "mean"}, {"min(min_latency{@})", "shortest"},
		}},
		{title: "Watches", queries: each("watch_count{@}")},
		{title: "Bytes by the first part of the path", unit: "Bps", queries: []query{
			{"topk(5, sum by (key) (rate(write_per_namespace_sum{@}[$__rate_interval])))", "{{key}} written"}, {"topk(5, sum by (key) (rate(read_per_namespace_sum{@}[$__rate_interval])))", "{{key}} read"},
		}},
	}},
	{"Data", []panel{
		{title: "Nodes", queries: []query{{"max(znode_count{@})", "all"}, {"max(ephemerals_count{@})", "ephemeral"}}},
		{title: "Data", unit: "bytes", about: "Bytes of all nodes and their names. A million nodes of 100 bytes take 275 MiB of memory.", queries: []query{{"max(approximate_data_size{@})", "data"}}},
		{title: "Memory", unit: "bytes", queries: each("process_resident_memory_bytes{@}")},
	}},
	{"Log and disks", []panel{
		{title: "Commands", unit: "wps", about: "What the leader proposed, and what was committed.", queries: []query{
			{"sum(" + perSecond("proposal_count") + ")", "proposed"}, {"sum(" + perSecond("commit_count") + ")", "committed"},
		}},
		{title: "Log since the last snapshot", unit: "bytes", queries: each("raft_log_bytes{@}")},
		{title: "Writing snapshots", unit: "ms", about: "Time of each second.", queries: each(perSecond("snapshottime_sum"))},
	}},
	{"Writes", []panel{
		{title: "Where they spend their time", unit: "s", about: "The mean of each stage; docs/operations/monitoring.md says what makes it grow.", queries: []query{
			{"sum by (stage) (rate(stage_seconds_sum{@}[$__rate_interval])) / sum by (stage) (rate(stage_seconds_count{@}[$__rate_interval]))", "{{stage}}"},
		}},
		{title: "Until a majority has them", unit: "ms", queries: []query{
			{"sum(rate(quorum_ack_latency_sum{#}[$__rate_interval])) / sum(rate(quorum_ack_latency_count{#}[$__rate_interval]))", "all"},
		}},
		{title: "Until a member has them on its disk", unit: "ms", queries: []query{
			{"sum by (key) (rate(ack_latency_sum{@}[$__rate_interval])) / sum by (key) (rate(ack_latency_count{@}[$__rate_interval]))", "server {{key}}"},
		}},
	}},
	{"Names", []panel{
		{title: "DNS queries", unit: "reqps", queries: []query{
			{"sum(" + perSecond("dns_queries") + ") or vector(0)", "all"}, {"sum(" + perSecond("dns_unknown_names") + ") or vector(0)", "for unknown names"},
			{"sum(" + perSecond("dns_failures") + ") or vector(0)", "without an answer"},
		}},
		{title: "Services", queries: []query{{"max(names_services{@}) or vector(0)", "services"}, {"max(names_incomplete{@}) or vector(0)", "1: some are missing"}}},
		{
			title: "Perhaps out of date", unit: "ms", about: "For how long nothing has proven that a server knows the newest services. It answers all the same.",
			queries: []query{{"max by (instance) (names_lag_ms{@}) or on () vector(0)", "{{instance}}"}},
		},
	}},
	{"The move from ZooKeeper", []panel{
		{title: "State", about: "1 for the present one; gopherwood migrate status says more.", queries: []query{{"max by (key) (migration_state{@}) or on () vector(0)", "{{key}}"}}},
		{title: "Old servers that stand by", about: "A majority has to be in step for the way back.", queries: []query{
			{"max(standby_voters{@}) or vector(0)", "all"}, {"sum(standby_synced_voters{@}) or vector(0)", "in step"},
		}},
		{title: "Transactions behind", queries: []query{{"max by (key) (standby_behind{@}) or on () vector(0)", "old server {{key}}"}}},
	}},
	{"Processes", []panel{
		{title: "Processors", unit: "short", queries: each(perSecond("process_cpu_seconds_total"))},
		{title: "Open files and connections", queries: []query{{"open_file_descriptor_count{@}", "{{instance}}"}, {"min(max_file_descriptor_count{@})", "limit"}}},
		{title: "Pauses for garbage", unit: "s", about: "Time of each second.", queries: each(perSecond("go_gc_duration_seconds_sum"))},
	}},
}
