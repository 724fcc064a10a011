package config

import (
	"math"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// table declares all settings.
func (c *Config) table() []Section {
	return []Section{
		{"Ensemble", c.ensemble()},
		{"Storage", c.storage()},
		{"History", c.history()},
		{"Client", c.clients()},
		{"Session", c.sessions()},
		{"Quotas and throttling", c.throttling()},
		{"Client TLS", protecting(c.clientTLS(), c.stores("ssl.", &c.TLS.Client))},
		{"Peer TLS", protecting(c.peerTLS(), c.stores("ssl.quorum.", &c.TLS.Peer))},
		{"Authentication and audit", slices.Concat(protecting(c.logins()), c.identities())},
		{"Admin port", c.adminPort()},
		{"Admin TLS", protecting(c.adminTLS())},
		{"Service discovery", c.discovery()},
		{"Migration", c.migration()},
		{"Monitoring", c.monitoring()},
		{RefusedTitle, protecting(c.refused())},
	}
}

func (c *Config) ensemble() []Setting {
	return []Setting{
		{Flag: "config", Value: text(&c.Path),
			Help: "zoo.cfg file; flags override it, and it overrides -D in JVMFLAGS"},
		{Flag: "dry-run", Value: boolean(&c.DryRun),
			Help: "check the flags, the configuration, and the certificates and secrets that they name, then exit"},
		{Flag: "id", Value: ranged(&c.Server.ID, 0, member.MaxNumber, ""),
			Help: "server ID, 0 to 65534 (default without --peers: read from myid)"},
		{Key: "server.N", Flag: "peers", FlagField: &c.PeerList, // zoocfg reads the key
			Help: "a member: host:peerPort:electionPort[:observer][;[host:]clientPort]; " +
				"the election port is used only during a live migration",
			Usage: "all members, including this one, as 1=host:2888,2=host:2888; " +
				"append :observer for a non-voter, ;2181 for the client port"},
		{Key: "group.N weight.N", // likewise
			Help: "Hierarchical quorums. Accepted only if they are equivalent to a simple majority."},
		{Key: "dynamicConfigFile", Value: text(&c.ZooCfg.DynamicFile),
			Help: "File with the server.N lines. It is kept up to date as the membership changes."},
		{Key: "peerType", Value: only("is neither participant nor observer", "participant", "observer"),
			Default: "participant", Help: "This server's role: participant or observer."},
		{Flag: "peer-listen", Value: text(&c.Peers.Listen), Default: "this server's address in --peers",
			Help: "host:port to bind the peer port to"},
		{Key: "quorumListenOnAllIPs", Value: boolean(&c.Peers.AllInterfaces), Default: "false",
			Help: "Bind the peer port to all interfaces instead of the host in server.N. --peer-listen overrides it."},
		{Key: "electionPortBindRetry", Default: "3",
			Help:  "Retries, one per second, to bind the peer port; 0 for no limit.",
			Value: number(&c.Peers.BindRetries, ignore, 0, maxInt, "of tries, 0 for no end", bindRetries)},
		{Key: "reconfigEnabled", Flag: "reconfig", Value: boolean(&c.Server.Reconfig), Default: "false",
			Help: "allow dynamic reconfiguration by clients that may write /zookeeper/config"},
		{Key: "electionTimeout", Flag: "election-timeout", Own: true, Initial: time.Second, Default: "1000",
			Value: exact(&c.ElectionTimeout, 200, 60_000,
				"is not valid; give milliseconds from 200 to 60000, such as 1000"),
			Help: "how long the leader may be silent before another is elected, 200ms to 1m (in zoo.cfg, 200 to " +
				"60000); the actual time is up to twice that, and it need not cover slow disks or long round trips"},
		{Key: "ensembleName", Flag: "ensemble-name", Own: true, Value: text(&c.EnsembleName),
			Help: "name of the ensemble, up to 128 bytes; servers with different names refuse each other's " +
				"connections and data directories, and one without a name joins any"},
		{Key: "leaderPriority", Flag: "leader-priority", Own: true, Default: "0",
			Value: exact(&c.LeaderPriority, -1000, 1000,
				"is not valid; give a whole number from -1000 to 1000, such as 10"),
			Help: "how much this server is preferred as the leader, -1000 to 1000; if negative, it leads only if no " +
				"other server can"},
		{Key: "syncLimit", Value: number(&c.SyncLimit, clamp, 0, maxInt, "of ticks"), Default: "5",
			Help: "The slowest sync or round trip, in ticks, that elections and peer connections wait for; at least " +
				"1 s. A server whose disk hangs for ten times as long exits, if the others can serve without it. In " +
				"a migration it also applies to ZooKeeper standbys."},
		{Key: "initLimit", // described among the ignored keys
			Value: number(&c.InitLimit, clamp, 0, maxInt, "of ticks").then(func(in *input) { in.ignored = true })},
		{Key: "standaloneEnabled", Value: negated(&c.Server.StandaloneOff), Default: "true",
			Help: "If false, a single server.N line starts a one-member ensemble, and a reconfig may leave a single " +
				"voter."},
	}
}

func (c *Config) storage() []Setting {
	return []Setting{
		{Key: "dataDir", Flag: "data-dir", Value: text(&c.DataDir), Initial: "gopherwood-data", Default: "required",
			Help: "directory for the Raft log, snapshots, history and myid"},
		{Key: "dataLogDir", Flag: "data-log-dir", Value: optional(&c.LogDir), Default: "dataDir",
			Help: `directory for the Raft log, on a disk of its own; ` +
				`an existing log stays in the data directory until "cluster move-log" moves it`},
		{Flag: "buffered-log", Value: boolean(&c.BufferedLog),
			Help: "write the Raft log through the page cache, with one fdatasync per batch, instead of direct I/O"},
		{Key: "datadir.autocreate", Value: negated(&c.DataDirMustExist), Default: "true",
			Help: "Create dataDir if it is missing."},
		{Key: "autopurge.snapRetainCount", Default: "2",
			Help:  "Snapshots to keep. A configured value below 3 counts as 3.",
			Value: number(&c.RetainSnapshots, clamp, math.MinInt32, maxInt, "of snapshots", retainedSnapshots)},
		{Key: "snapSizeLimitInKb", Default: "65536",
			Value: number(&c.SnapshotBytes, clamp, -1, maxInt, "of KiB, -1 for the default", kibibytes),
			Help: "Raft log size, in KiB, that triggers a snapshot. The size of the last snapshot applies if it is " +
				"larger."},
		{Key: "znode.container.checkIntervalMs",
			Value: number(&c.Server.ReapInterval, clamp, 1, maxInt, "in milliseconds"), Default: "60000",
			Help: "Interval between sweeps for empty containers and expired TTL znodes."},
		{Key: "znode.container.maxPerMinute", Value: number(&c.Server.MaxReap, clamp, 1, maxInt, "of nodes"),
			Default: "10000", Help: "Limit on container and TTL znodes deleted per minute."},
	}
}

func (c *Config) history() []Setting {
	return []Setting{
		{Key: "history.maxAge", Flag: "history", Own: true, Value: textual(&c.History.MaxAge, parseHistoryAge),
			Initial: "7d", Help: "how long old values and their authors are kept, for history and undo; " +
				"0 disables history and deletes it"},
		{Key: "history.maxBytes", Flag: "history-bytes", Own: true,
			Value: textual(&c.History.MaxBytes, parseHistoryBytes), Initial: "1GiB",
			Help: "maximum size of the history on disk, at least 1MiB; 0 disables history and deletes it"},
		{Key: excludeKey, Flag: "history-exclude", Own: true, Protects: true, FlagField: &c.excludeFlag,
			Value: custom(&c.Server.HistoryExclude, c.parseExclusions),
			Help:  "comma-separated subtrees whose data is not recorded; the flag and further lines add to them",
			Usage: "record no data for this path and its descendants; repeatable"},
	}
}

func (c *Config) clients() []Setting {
	s := &c.Server
	return []Setting{
		{Key: "clientPort", Flag: "client-port", Value: port(&c.Clients.Plain.Port, 0), Initial: 2181,
			Help: "client port; 0 picks a free one"},
		{Key: "clientPortAddress", Flag: "client-address", Value: host(&c.Clients.Plain.Host),
			Default: "all interfaces", Help: "address to bind the client port to"},
		{Key: "advertise", Flag: "advertise", Own: true, Value: text(&c.Clients.Advertise),
			Default: "this server's host in --peers and the client port",
			Help:    "address advertised to clients, as host:port; none keeps client ports out of /zookeeper/config"},
		{Key: "clientPortListenBacklog",
			Value:   number(&c.Clients.Backlog, clamp, -1, maxInt, "of connections, -1 for the default"),
			Default: "system default", Help: "Accept backlog of the client ports."},
		{Key: "clientTcpKeepAlive", Value: boolean(&c.Clients.KeepAlive), Default: "false",
			Help: "Enable TCP keep-alive on client connections."},
		{Key: "maxClientCnxns", Flag: "max-client-cnxns", InFile: 60, Default: "60; 0 without a zoo.cfg",
			Value: number(&s.MaxConnsPerIP, clamp, 0, maxInt, "of connections per address, 0 for no limit").
				flagRange(0, maxInt, ": give a number of connections, or 0 for no limit"),
			Help: "connection limit per client IP address; 0 for no limit"},
		{Key: "maxCnxns", Value: number(&s.MaxConns, clamp, 0, maxInt, "of connections, 0 for the default"),
			LimitsLoad: true, Default: "65536",
			Help: "Connection limit of the server. The limit on open files may lower it."},
		{Key: "nio.sessionlessCnxnTimeout", Value: number(&s.HandshakeTimeout, clamp, 1, maxInt, "in milliseconds"),
			Default: "10000", Help: "Time for a new connection to establish a session, in ms."},
		{Key: "jute.maxbuffer", Value: number(&s.MaxFrame, clamp, 1024, tree.MaxDataBytes, "of bytes"),
			Default: "1048575", Help: "Maximum request size, in bytes."},
		{Flag: "linearizable-reads", Value: boolean(&s.LinearizableReads),
			Help: "make every read see all acknowledged writes, at the cost of a round trip between servers"},
		{Key: "readonlymode.enabled", Flag: "read-only-mode", Value: boolean(&s.ReadOnly), Default: "false",
			Help: "serve read-only clients during quorum loss"},
		{Key: "keeperExtensions", Flag: "keeper-extensions", Own: true, Value: boolean(&s.KeeperExtensions),
			Default: "false",
			Help:    "offer ClickHouse Keeper's protocol extensions: feature flags 0 to 4 and 64-bit xids"},
	}
}

func (c *Config) sessions() []Setting {
	s := &c.Server
	return []Setting{
		{Key: "tickTime", Flag: "tick-ms", Initial: 2000, InFile: 3000, Default: "3000; 2000 without a zoo.cfg",
			Value: number(&s.TickMs, refuse, 1, maxInt/20, "in milliseconds, such as 2000").
				flagRange(1, maxInt/20, ": give milliseconds, such as 2000"),
			Help: "granularity of session expiry, in ms, and the unit of syncLimit; 3000 with a zoo.cfg that omits it"},
		{Key: "minSessionTimeout", Flag: "min-session-timeout-ms", Default: "2 ticks",
			Help: "minimum session timeout, in ms",
			Value: number(&s.MinSessionTimeoutMs, refuse, math.MinInt32, maxInt, "in milliseconds", minSessionTimeout).
				flagRange(0, maxInt, "")},
		{Key: "maxSessionTimeout", Flag: "max-session-timeout-ms", Default: "20 ticks",
			Help:  "maximum session timeout, in ms",
			Value: number(&s.MaxSessionTimeoutMs, refuse, -1, maxInt, "in milliseconds").flagRange(0, maxInt, "")},
		{Flag: "session-passwords", Value: textual(&s.Passwords, parsePasswords), Initial: "auto",
			Help: `session passwords: random; zookeeper (computable from the session ID, and accepted by ZooKeeper ` +
				`after "migrate export"); or auto (zookeeper after "migrate import", else random)`},
		{Key: "localSessionsEnabled", Value: boolean(&s.LocalSessions), Default: "false",
			Help: "Create local sessions, which only this server knows and which cannot create ephemeral znodes."},
		{Key: "localSessionsUpgradingEnabled", Value: boolean(&s.LocalUpgrade), Default: "false",
			Help: "Upgrade a local session to a global one when it creates an ephemeral znode."},
	}
}

func (c *Config) throttling() []Setting {
	// maxTokens bounds the tokens, and the milliseconds to fill them in, so that their products stay exact.
	const maxTokens, positive = 1 << 24, math.SmallestNonzeroFloat64
	s, t := &c.Server, &c.Server.Throttle
	return []Setting{
		{Key: "memoryLimitError", Own: true, Default: "QUOTAEXCEEDED",
			Value: only("is neither QUOTAEXCEEDED nor SYSTEMERROR; give one of them", "QUOTAEXCEEDED", "SYSTEMERROR").
				then(func(in *input) { s.MemorySystemError = strings.EqualFold(in.text, "SYSTEMERROR") }),
			Help: "The error of writes that are refused at a memory limit. " +
				"Set `SYSTEMERROR` if some clients do not know QUOTAEXCEEDED."},
		{Key: "enforceQuota", Protects: true,
			Value: boolean(&s.EnforceQuota).then(func(*input) { s.IgnoreQuotaMarks = !s.EnforceQuota }),
			Help: "Which hard quotas reject writes: all if true, none if false, " +
				"and without the key those set by Gopherwood's commands."},
		{Key: "globalOutstandingLimit", Value: number(&t.GlobalOutstanding, clamp, 1, maxInt, "of requests"),
			Default: "no limit",
			Help:    "Above this many outstanding requests, stop reading from connections that have one."},
		{Key: "request_throttle_max_requests",
			Value: number(&t.MaxRequests, clamp, 0, maxInt, "of requests, 0 for no limit"), LimitsLoad: true,
			Default: "0", Help: "Limit on writes and syncs in flight; others queue. 0 for no limit."},
		{Key: "throttled_op_wait_time", Value: number(&t.OpWait, clamp, 0, maxInt, "in milliseconds, 0 for no limit"),
			Default: "0", Help: "Queue time, in ms, after which a request fails with THROTTLEDOP; 0 for no limit."},
		{Key: "largeRequestThreshold", Value: number(&t.LargeThreshold, ignore, -1, maxInt, "of bytes, -1 for none"),
			Default: "-1", Help: "Size, in bytes, from which a request counts as large; -1 for none."},
		{Key: "largeRequestMaxBytes", Value: number(&t.LargeMaxBytes, ignore, 1, maxInt, "of bytes"),
			Default: "104857600", Help: "Limit on the total size of large requests in flight."},
		{Key: "connection_throttle_tokens", Value: number(&t.Tokens, clamp, 0, maxTokens, "of tokens, 0 for no limit"),
			LimitsLoad: true, Default: "0",
			Help: "Size of the token bucket for session requests; 0 disables connection throttling."},
		{Key: "connection_throttle_fill_time", Value: number(&t.FillTimeMs, clamp, 1, maxTokens, "in milliseconds"),
			Default: "1", Help: "Refill interval, in ms."},
		{Key: "connection_throttle_fill_count", Value: number(&t.FillCount, clamp, 1, maxTokens, "of tokens"),
			Default: "1", Help: "Tokens added per interval."},
		{Key: "connection_throttle_freeze_time", Default: "-1",
			Value: number(&t.FreezeMs, clamp, -1, maxInt, "in milliseconds, -1 for no dropping at random"),
			Help:  "Interval, in ms, between adjustments of the drop probability; -1 disables random drops."},
		{Key: "connection_throttle_drop_increase", Value: fraction(&t.DropIncrease, positive),
			Default: "0.02", Help: "Increase of the drop probability while the bucket is empty."},
		{Key: "connection_throttle_drop_decrease", Value: fraction(&t.DropDecrease, positive),
			Default: "0.002", Help: "Decrease of the drop probability."},
		{Key: "connection_throttle_decrease_ratio", Value: fraction(&t.DecreaseRatio, 0),
			Default: "0", Help: "The drop probability decreases while at most this fraction of the bucket is used."},
		{Key: "connection_throttle_weight_enabled", Value: boolean(&t.Weighted),
			Default: "false", Help: "Weight session requests by their kind."},
		{Key: "connection_throttle_global_session_weight", Value: number(&t.NewWeight, ignore, 1, 1000, "of tokens"),
			Default: "3", Help: "Tokens for a new session."},
		{Key: "connection_throttle_renew_session_weight", Value: number(&t.RenewWeight, ignore, 1, 1000, "of tokens"),
			Default: "2", Help: "Tokens for a reconnecting session."},
		{Key: "connection_throttle_local_session_weight", Value: number(&t.LocalWeight, ignore, 1, 1000, "of tokens"),
			Default: "1", Help: "Tokens for a new local session."},
	}
}

func (c *Config) adminPort() []Setting {
	a, o := &c.Admin, &c.Operator
	return []Setting{
		{Key: "admin.enableServer", Value: negated(&c.AdminDisabled), Protects: true, Default: "true",
			Help: "Open the admin port."},
		{Key: "admin.serverPort", Flag: "admin-port", Initial: 8080,
			Value: custom(&a.HTTP.Port, c.parseAdminPort).
				flagRange(0, math.MaxUint16, "is not a port; use 1 to 65535, or 0 to disable it"),
			Help: "HTTP port for health checks, metrics, the admin API and the console; 0 disables it"},
		{Key: "admin.serverAddress", Flag: "admin-address", Value: host(&a.HTTP.Host), Protects: true,
			Default: "all interfaces", Help: "address to bind the admin port to"},
		{Key: "admin.hostNames", Flag: "admin-hosts", Own: true, Value: text(&c.AdminHosts),
			Default: "checked only on loopback connections",
			Help: "allowed Host headers besides IP addresses and the servers' own names, as " +
				"a.example.org,b.example.org or *"},
		{Flag: "ui", Value: boolean(&a.Console), Initial: true,
			Help: "serve the web console under /ui/ on the admin port"},
		{Flag: "ui-write", Value: boolean(&a.ConsoleWrite),
			Help: "let logged-in console users modify znodes, subject to ACLs"},
		{Key: "admin.commandURL", Value: custom(&o.CommandURL, c.parseCommandURL), Default: "/commands",
			Help: "URL path of the admin commands."},
		{Key: "admin.idleTimeout",
			Value:   number(&a.Idle, refuse, math.MinInt64, math.MaxInt64, "in milliseconds", idleTimeout),
			Default: "30000", Help: "Idle timeout of admin connections, in ms."},
		{Key: "admin.snapshot.enabled", Value: negated(&o.NoSnapshot), Protects: true, Default: "true",
			Help: "Enable snapshot export on the admin port."},
		{Key: "admin.restore.enabled", Value: negated(&o.NoRestore), Protects: true, Default: "true",
			Help: "Enable restore on the admin port."},
		{Key: "admin.rateLimiterIntervalInMS", Value: number(&o.Interval, clamp, 1, maxInt, "in milliseconds"),
			LimitsLoad: true, Default: "300000",
			Help: "Minimum interval between two snapshots, or two restores, on the admin port."},
		{Key: "IPAuthenticationProvider.usexforwardedfor", Value: boolean(&o.ForwardedFor), Default: "false",
			Help: "Trust X-Forwarded-For on the admin port."},
		{Key: "4lw.commands.whitelist", Value: custom(&o.FourLetterWords, c.parseWords), Protects: true,
			Default: "ruok, srvr, stat, mntr, conf, cons, isro, envi, dirs, wchs",
			Help:    "Allowed four-letter words; * for all. srvr is always allowed."},
	}
}

func (c *Config) discovery() []Setting {
	n := &c.Names
	return []Setting{
		{Flag: "names", Value: text(&n.Subtrees),
			Help: "subtrees to publish over DNS and under /names on the admin port, such as " +
				"/services,/staging/services=staging; the label after = is appended to their service names " +
				"(default with --dns-port: " + catalog.DefaultSubtrees + ")"},
		// The default is the lifetime of Patroni's leader lock.
		{Flag: "names-max-stale", Value: custom(&n.MaxStale, nil), Initial: 30 * time.Second,
			Help: "time without quorum contact after which role names (such as primary) and the HTTP feeds fail; " +
				"0 for no limit"},
		{Flag: "dns-port", Help: "DNS port (UDP and TCP), such as 8600; 0 disables DNS",
			Value: ranged(&n.DNS.Port, 0, math.MaxUint16, "is out of range; use 1 to 65535, or 0 to disable DNS")},
		{Flag: "dns-address", Value: text(&n.DNS.Host), Default: "all interfaces",
			Help: "address to bind the DNS port to"},
		{Flag: "dns-zone", Value: text(&n.Zones), Initial: catalog.DefaultZone,
			Help: "comma-separated DNS zones to serve; a zone named consul also answers Consul-style names"},
		// With the default, most lookups end at the resolver, and dead servers are soon forgotten.
		{Flag: "dns-ttl", Value: ranged(&n.TTL, 0, time.Hour.Milliseconds(), ""), Initial: 5 * time.Second,
			Help: "TTL of DNS responses"},
	}
}

func (c *Config) migration() []Setting {
	return []Setting{
		{Key: "follow", Flag: "follow", Own: true, Value: text(&c.Follow),
			Help: `client addresses of a ZooKeeper ensemble to replicate, as zk1:2181,zk2:2181; ` +
				`writes are forwarded to it until "migrate switch"`},
		{Flag: "follow-tls", Value: boolean(&c.FollowTLS), Default: "as this one does",
			Help: "that ensemble uses quorum TLS, sslQuorum"},
	}
}

func (c *Config) monitoring() []Setting {
	return []Setting{
		{Flag: "log-level", Value: text(&c.LogLevel), Initial: "info", Help: "log level: debug, info, warn or error"},
		{Flag: "log-format", Value: text(&c.LogFormat), Initial: "text", Help: "log format: text or json"},
		{Flag: "slow-request", Initial: time.Second,
			Value: ranged(&c.Server.SlowRequest, 0, maxInt, ": give a time such as 200ms, or 0 for none"),
			Help:  "log requests at least this slow, with the time of each stage; 0 disables it"},
		{Flag: "observe", Value: boolean(&c.Observe), Initial: true,
			Help: "record latency by operation and write stage, and top talkers (/metrics, /commands/top)"},
		{Flag: "pprof", Value: boolean(&c.Admin.Pprof), Help: "serve Go profiles under /debug/pprof on the admin port"},
		{Key: "metricsProvider.className", Value: custom(&c.Operator.Prometheus, c.parseMetricsClass),
			Help: "ZooKeeper's PrometheusMetricsProvider opens a separate metrics port. The admin port always serves " +
				"/metrics."},
		{Key: "metricsProvider.httpPort", Value: port(&c.Admin.Metrics.Port, 0), Default: "7000 with that class",
			Help: "Port that serves only /metrics, over plain HTTP."},
		{Key: "metricsProvider.httpHost", Value: host(&c.Admin.Metrics.Host), Default: "all interfaces",
			Help: "Address to bind the metrics port to."},
		{Key: "metricsProvider.exportJvmInfo", Value: negated(&c.Operator.NoRuntimeStats), Default: "true",
			Help: "Export the metrics of the process and the Go runtime."},
		{Key: "pathStats.maxDepth", Value: number(&c.Server.TopDepth, clamp, 1, 64, "of elements of a path"),
			Default: "2", Help: "Path depth by which top talkers are grouped."},
	}
}
