package board

// Ark is the dashboard of the file system. Its mounts must be scraped with the same job as its servers.
var Ark = Dashboard{
	title: "Ark", uid: "gopherwood-ark", tags: []string{"gopherwood", "ark"}, instances: "ark_ready",
	figures: arkFigures, history: arkHistory, rows: arkRows,
}

// cluster is a metric of the metadata leader, which stays one series when that changes.
func cluster(name, legend string) query { return query{"max(" + name + "{#})", legend} }

// eachDisk is a query whose series are the disks.
func eachDisk(expr string) []query { return []query{{expr, "{{instance}} {{dir}}"}} }

// ofMounts is the rate of a counter of the mounts, by a label.
func ofMounts(name, label string) string {
	return "sum by (" + label + ") (rate(" + name + "{#}[$__rate_interval]))"
}

// orZero keeps a panel from showing "No data" when there is nothing to report.
func orZero(expr string) string { return expr + " or on () vector(0)" }

// whileLed hides a figure of the leader while there is none, so that it is not mistaken for good news.
func whileLed(expr string) string { return "(" + expr + ") and on () max(ark_metadata_leader{#}) == 1" }

var arkFigures = []panel{
	{
		title: "Metadata leader", width: 3, bad: 1, low: true, about: "Without one, no file can be read or written.",
		queries: []query{{
			`ark_metadata_leader{#} == 1 or on () label_replace(vector(0), "instance", "no leader", "", "")`,
			"{{instance}}",
		}},
	},
	{
		title: "Errors", width: 3, bad: 1, about: "gopherwood ark status describes each, with its remedy.",
		queries: []query{{whileLed(orZero(`sum(ark_findings{#, level="error"})`)), ""}},
	},
	{title: "Servers down", width: 3, bad: 1, queries: []query{{"sum(1 - ark_server_up{#})", ""}}},
	{
		title: "Degraded chains", width: 3, bad: 1, about: "They lack a replica. Stop no other server meanwhile.",
		queries: []query{cluster("ark_chains_degraded", "")},
	},
	{
		title: "Unwritable chains", width: 3, bad: 1, about: "They are read-only or unavailable. Start their servers.",
		queries: []query{{"max(ark_chains_read_only{#} + ark_chains_unavailable{#})", ""}},
	},
	{
		title: "Fullest disk", unit: "percentunit", width: 3, bad: 0.9, about: "Add a server, or remove files.",
		queries: []query{{"max(1 - ark_disk_free_bytes{@} / (ark_disk_capacity_bytes{@} > 0))", ""}},
	},
	{
		title: "Backup age", unit: "s", width: 3, bad: 900, about: "Of the oldest change that may be in no backup.",
		queries: []query{cluster("ark_backup_age_seconds", "")},
	},
	{title: "Clients", width: 3, queries: []query{cluster("ark_sessions", "")}},
}

var arkHistory = []panel{
	{title: "Throughput", unit: "Bps", about: "Writes count once for each replica.", queries: []query{
		{"sum(" + perSecond("ark_disk_read_bytes_total") + ")", "read"},
		{"sum(" + perSecond("ark_disk_written_bytes_total") + ")", "written"},
		{"sum(" + perSecond("ark_disk_moved_bytes_total") + ")", "moved"},
	}},
	{title: "Replicas", about: "The lowest number in any chain, and the replication factor.", queries: []query{
		cluster("ark_fewest_replicas", "fewest"), cluster("ark_replication_factor", "configured"),
	}},
	{
		title: "Findings", about: "The errors and warnings of gopherwood ark status.",
		queries: []query{{orZero("max by (level, kind) (ark_findings{#})"), "{{level}} {{kind}}"}},
	},
}

var arkRows = []row{
	{"Capacity", []panel{
		{title: "Space", unit: "bytes", about: "Of all disks, so data counts once for each replica.", queries: []query{
			{"sum(ark_disk_stored_bytes{@})", "stored"}, {"sum(ark_disk_free_bytes{@})", "free"},
		}},
		{title: "Files", queries: []query{cluster("ark_files", "all"), cluster("ark_trash_files", "in the trash")}},
		{
			title: "Fullest quotas", unit: "percentunit",
			queries: []query{{
				orZero("topk(10, max by (path) (ark_quota_used_bytes{#} / ark_quota_limit_bytes{#}))"), "{{path}}",
			}},
		},
	}},
	{"Disks", []panel{
		{title: "Slowest syncs", unit: "s", queries: eachDisk("topk(10, ark_disk_sync_seconds{@})")},
		{
			title: "Busiest readers", unit: "Bps",
			queries: eachDisk("topk(10, " + perSecond("ark_disk_read_bytes_total") + ")"),
		},
		{title: "Failed disks and corrupt chunks", queries: []query{
			{"sum(1 - ark_disk_up{@})", "failed disks"}, {"sum(ark_disk_corrupt_chunks{@})", "corrupt chunks"},
			cluster("ark_damaged_files", "damaged files"),
		}},
	}},
	{"Healing and rebalancing", []panel{
		{title: "Data left to move", unit: "bytes", queries: []query{cluster("ark_moves_left_bytes", "left")}},
		{title: "Moves", queries: []query{
			cluster("ark_moves_running", "running"), cluster("ark_moves_queued", "queued"),
		}},
		{
			title: "Blocked chains", about: "gopherwood ark rebalance shows the remedy.",
			queries: []query{{orZero("max by (cause) (ark_chains_blocked{#} > 0)"), "{{cause}}"}},
		},
	}},
	{"Mounts", []panel{
		{title: "Mount throughput", unit: "Bps", queries: []query{
			{ofMounts("ark_mount_read_bytes_total", "job"), "read"},
			{ofMounts("ark_mount_written_bytes_total", "job"), "written"},
		}},
		{title: "Mean latency", unit: "s", queries: []query{{
			ofMounts("ark_mount_request_seconds_total", "op") +
				" / (" + ofMounts("ark_mount_requests_total", "op") + " > 0)",
			"{{op}}",
		}}},
		{title: "Slow and failed requests", about: "Waiting for over 0.1 s, and EIO per second.", queries: []query{
			{"sum(ark_mount_slow_requests{#})", "waiting"},
			{orZero(`sum(rate(ark_mount_errors_total{#, errno="EIO"}[$__rate_interval]))`), "EIO"},
		}},
	}},
	{"Processes", []panel{
		{title: "CPU usage", unit: "short", queries: each(perSecond("process_cpu_seconds_total"))},
		{title: "Memory", unit: "bytes", queries: each("process_resident_memory_bytes{@}")},
		{title: "File descriptors", queries: each("process_open_fds{@}")},
	}},
}
