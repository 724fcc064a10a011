package zoocfg

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// MaxFrame is the highest jute.maxbuffer: what a znode may hold.
const MaxFrame = tree.MaxDataBytes

// maxTokens is the highest number of tokens, and of milliseconds to fill them in: their products stay exact.
const maxTokens = 1 << 24

var fourLetterWord = regexp.MustCompile(`^([a-z]{4}|\*)$`)

// setter takes a value, or says what is wrong with it: the end of a sentence that starts with "key=value ".
type setter func(c *Config, value string) (bad string)

// keys are the settings that mean something here.
var keys = map[string]setter{
	"dataDir":           text(func(c *Config) *string { return &c.DataDir }),
	"dataLogDir":        optional(func(c *Config) *string { return &c.DataLogDir }),
	"clientPort":        port(0, func(c *Config) *int { return &c.ClientPort }),
	"clientPortAddress": host(func(c *Config) *string { return &c.ClientAddress }),
	"tickTime":          number(1, math.MaxInt32/20, "in milliseconds, such as 2000", func(c *Config, n int64) { c.TickMs = n }),
	"initLimit":         within(0, math.MaxInt32, "of ticks", func(c *Config, n int64) { c.InitLimit = int(n); c.Ignored = append(c.Ignored, "initLimit") }),
	"syncLimit":         within(0, math.MaxInt32, "of ticks", func(c *Config, n int64) { c.SyncLimit = int(n) }),
	"electionTimeout":   setElectionTimeout,
	"leaderPriority":    setLeaderPriority,
	"ensembleName":      text(func(c *Config) *string { return &c.EnsembleName }),
	// -1 is ZooKeeper's own way to say "the default" for both
	"minSessionTimeout": number(math.MinInt32, math.MaxInt32, "in milliseconds", func(c *Config, n int64) {
		if c.MinSessionMs = int32(max(1, n)); n == -1 {
			c.MinSessionMs = 0
		}
	}),
	"maxSessionTimeout": number(-1, math.MaxInt32, "in milliseconds", func(c *Config, n int64) { c.MaxSessionMs = int32(max(0, n)) }),
	"maxClientCnxns":    within(0, math.MaxInt32, "of connections per address, 0 for no limit", func(c *Config, n int64) { c.MaxClientCnxns = int(n) }),
	"maxCnxns":          within(0, math.MaxInt32, "of connections, 0 for the default", func(c *Config, n int64) { c.MaxCnxns = int(n) }),
	"jute.maxbuffer":    within(1024, MaxFrame, "of bytes", func(c *Config, n int64) { c.MaxFrame = int(n) }),
	"4lw.commands.whitelist": func(c *Config, v string) string {
		c.Whitelist = []string{}
		for w := range strings.SplitSeq(v, ",") {
			switch w = strings.TrimSpace(w); {
			case fourLetterWord.MatchString(w):
				c.Whitelist = append(c.Whitelist, w)
			case w != "":
				return fmt.Sprintf("has %q, which is not a four-letter word; give only words and commas", w)
			}
		}
		return ""
	},
	"DigestAuthenticationProvider.superDigest": func(c *Config, v string) string {
		if user, hash, ok := strings.Cut(v, ":"); !ok || user == "" || hash == "" {
			return c.tolerate("is not user:hash, so no superuser is configured; compute it with gopherwood acl-digest")
		}
		c.SuperDigest = v
		return ""
	},
	"znode.container.checkIntervalMs": within(1, math.MaxInt32, "in milliseconds", func(c *Config, n int64) { c.ReapMs = n }),
	"admin.enableServer":              boolean(func(c *Config, on bool) { c.AdminDisabled = !on }),
	"admin.serverPort":                setAdminPort,
	"admin.serverAddress":             host(func(c *Config) *string { return &c.AdminAddress }),
	"metricsProvider.httpPort":        port(0, func(c *Config) *int { return &c.MetricsPort }),
	"metricsProvider.httpHost":        host(func(c *Config) *string { return &c.MetricsAddress }),
	"electionPortBindRetry": orDefault(0, math.MaxInt32, "of tries, 0 for no end", func(c *Config, n int64) {
		if c.BindRetries = int(n); n == 0 {
			c.BindRetries = -1
		}
	}),
	"admin.hostNames":      text(func(c *Config) *string { return &c.AdminHosts }), // no key of ZooKeeper's
	"advertise":            text(func(c *Config) *string { return &c.Advertise }),  // no key of ZooKeeper's
	"follow":               text(func(c *Config) *string { return &c.Follow }),     // no key of ZooKeeper's
	"quorumListenOnAllIPs": boolean(func(c *Config, on bool) { c.QuorumOnAllIPs = on }),
	"dynamicConfigFile":    text(func(c *Config) *string { return &c.dynamicConfigFile }),

	"audit.maxBytes": setAuditBytes, // no key of ZooKeeper's

	"history.maxAge": setHistoryAge, "history.maxBytes": setHistoryBytes, historyExcludeKey: setHistoryExclude, // no keys of ZooKeeper's

	"admin.commandURL": func(c *Config, v string) string {
		v = strings.TrimRight(v, "/")
		if !strings.HasPrefix(v, "/") || strings.ContainsAny(v, "{} \t?#%") || strings.Contains(v, "//") {
			return c.tolerate("is not a valid URL path, so the commands stay at /commands")
		}
		c.AdminURL = v
		return ""
	},
	"admin.rateLimiterIntervalInMS": within(1, math.MaxInt32, "in milliseconds", func(c *Config, n int64) { c.AdminIntervalMs = n }),
	"admin.restore.enabled":         boolean(func(c *Config, on bool) { c.NoAdminRestore = !on }),
	"admin.snapshot.enabled":        boolean(func(c *Config, on bool) { c.NoAdminSnapshot = !on }),
	"metricsProvider.exportJvmInfo": boolean(func(c *Config, on bool) { c.NoRuntimeMetrics = !on }),
	"metricsProvider.className": func(c *Config, v string) string {
		c.Prometheus = v == "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
		return ""
	},
	"IPAuthenticationProvider.usexforwardedfor": boolean(func(c *Config, on bool) { c.ForwardedFor = on }),
	"ensembleAuthName": func(c *Config, v string) string {
		for name := range strings.SplitSeq(v, ",") {
			if name = strings.TrimSpace(name); name != "" {
				c.EnsembleNames = append(c.EnsembleNames, name)
			}
		}
		return ""
	},
	"pathStats.maxDepth":           within(1, 64, "of elements of a path", func(c *Config, n int64) { c.PathDepth = int(n) }),
	"znode.container.maxPerMinute": within(1, math.MaxInt32, "of nodes", func(c *Config, n int64) { c.ReapPerMinute = int(n) }),
	"admin.idleTimeout": number(math.MinInt64, math.MaxInt64, "in milliseconds", func(c *Config, n int64) {
		if c.AdminIdleMs = n; n <= 0 || n > math.MaxInt32 {
			c.AdminIdleMs = math.MaxInt32 // no limit
		}
	}),
	"clientPortListenBacklog":       within(-1, math.MaxInt32, "of connections, -1 for the default", func(c *Config, n int64) { c.Backlog = int(max(0, n)) }),
	"clientTcpKeepAlive":            boolean(func(c *Config, on bool) { c.KeepAlive = on }),
	"datadir.autocreate":            boolean(func(c *Config, on bool) { c.DataDirMustExist = !on }),
	"nio.sessionlessCnxnTimeout":    within(1, math.MaxInt32, "in milliseconds", func(c *Config, n int64) { c.HandshakeMs = n }),
	"autopurge.snapRetainCount":     within(math.MinInt32, math.MaxInt32, "of snapshots", func(c *Config, n int64) { c.RetainSnapshots = max(minRetainSnapshots, int(n)) }),
	"snapSizeLimitInKb":             within(-1, math.MaxInt32, "of KiB, -1 for the default", func(c *Config, n int64) { c.SnapshotBytes = max(0, n) << 10 }),
	"reconfigEnabled":               boolean(func(c *Config, on bool) { c.ReconfigEnabled = on }),
	"localSessionsEnabled":          boolean(func(c *Config, on bool) { c.LocalSessions = on }),
	"localSessionsUpgradingEnabled": boolean(func(c *Config, on bool) { c.LocalUpgrade = on }),
	"standaloneEnabled":             boolean(func(c *Config, on bool) { c.StandaloneOff = !on }),
	"keeperExtensions":              boolean(func(c *Config, on bool) { c.KeeperExtensions = on }),
	"readonlymode.enabled":          boolean(func(c *Config, on bool) { c.ReadOnlyMode = on }),
	"peerType":                      setPeerType,
	"memoryLimitError":              setMemoryLimitError,

	"enforceQuota":                              boolean(func(c *Config, on bool) { c.EnforceQuota = on }),
	"connection_throttle_tokens":                within(0, maxTokens, "of tokens, 0 for no limit", func(c *Config, n int64) { c.Throttle.Tokens = int(n) }),
	"connection_throttle_fill_time":             within(1, maxTokens, "in milliseconds", func(c *Config, n int64) { c.Throttle.FillTimeMs = int(n) }),
	"connection_throttle_fill_count":            within(1, maxTokens, "of tokens", func(c *Config, n int64) { c.Throttle.FillCount = int(n) }),
	"connection_throttle_freeze_time":           within(-1, math.MaxInt32, "in milliseconds, -1 for no dropping at random", func(c *Config, n int64) { c.Throttle.FreezeMs = int(max(n, 0)) }),
	"connection_throttle_drop_increase":         share(math.SmallestNonzeroFloat64, func(c *Config, f float64) { c.Throttle.DropIncrease = f }),
	"connection_throttle_drop_decrease":         share(math.SmallestNonzeroFloat64, func(c *Config, f float64) { c.Throttle.DropDecrease = f }),
	"connection_throttle_decrease_ratio":        share(0, func(c *Config, f float64) { c.Throttle.DecreaseRatio = f }),
	"connection_throttle_weight_enabled":        boolean(func(c *Config, on bool) { c.Throttle.Weighted = on }),
	"connection_throttle_global_session_weight": orDefault(1, 1000, "of tokens", func(c *Config, n int64) { c.Throttle.NewWeight = int(n) }),
	"connection_throttle_local_session_weight":  orDefault(1, 1000, "of tokens", func(c *Config, n int64) { c.Throttle.LocalWeight = int(n) }),
	"connection_throttle_renew_session_weight":  orDefault(1, 1000, "of tokens", func(c *Config, n int64) { c.Throttle.RenewWeight = int(n) }),
	"globalOutstandingLimit":                    within(1, math.MaxInt32, "of requests", func(c *Config, n int64) { c.Throttle.GlobalOutstanding = int(n) }),
	"request_throttle_max_requests":             within(0, math.MaxInt32, "of requests, 0 for no limit", func(c *Config, n int64) { c.Throttle.MaxRequests = int(n) }),
	"throttled_op_wait_time":                    within(0, math.MaxInt32, "in milliseconds, 0 for no limit", func(c *Config, n int64) { c.Throttle.OpWaitMs = int(n) }),
	"largeRequestMaxBytes":                      orDefault(1, math.MaxInt32, "of bytes", func(c *Config, n int64) { c.Throttle.LargeMaxBytes = int(n) }),
	"largeRequestThreshold":                     orDefault(-1, math.MaxInt32, "of bytes, -1 for none", func(c *Config, n int64) { c.Throttle.LargeThreshold = int(max(n, 0)) }),
}

// keyOf is the setting of a key that means something here.
func keyOf(key string) (set setter, ok bool) {
	if set, ok = keys[key]; !ok {
		set, ok = securityKeys[key]
	}
	if !ok {
		set, ok = secureKeys[key]
	}
	return set, ok
}

// set takes a line of a file into account, or says in a sentence what is wrong with it.
func (c *Config) set(p property, dynamic bool) (bad string) {
	if rest, ok := strings.CutPrefix(p.key, systemPrefix); ok {
		c.warnOfPrefix(p.key, rest)
		return ""
	}
	switch {
	case strings.HasPrefix(p.key, "server."):
		if !dynamic && c.dynamicConfigFile != "" {
			return fmt.Sprintf("%s must be in the file that dynamicConfigFile names; move it there", p.key)
		}
		return c.setServer(p, strings.TrimPrefix(p.key, "server."))
	case strings.HasPrefix(p.key, "group") || strings.HasPrefix(p.key, "weight"):
		return c.quorum.set(p)
	}
	return c.take(p.key, p.key, p.value)
}

// warnOfPrefix names a line that ZooKeeper makes a system property of that nobody reads. People have such lines for years,
// so they must not begin to mean something.
func (c *Config) warnOfPrefix(key, rest string) {
	if !c.knows(rest) {
		c.Unknown = append(c.Unknown, key)
		return
	}
	c.Warnings = append(c.Warnings, fmt.Sprintf("%s is ignored, as in ZooKeeper, which adds the prefix %s itself; write %s to apply it, or remove it",
		key, systemPrefix, rest))
}

// knows says whether a key means something here or in ZooKeeper.
func (c *Config) knows(key string) bool {
	_, ok := keyOf(key)
	return ok || isFamily(key) || meaningless[key] != "" || pending[key]
}

// isFamily says whether a key is one of a family of any number of keys.
func isFamily(key string) bool {
	return strings.HasPrefix(key, "superUser.") || key == "superUser" || strings.HasPrefix(key, "metricsProvider.") ||
		slices.ContainsFunc(pendingPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// take takes a key into account. name is what it is called where it was set.
func (c *Config) take(name, key, value string) (bad string) {
	if c.given == nil {
		c.given = map[string]bool{}
	}
	c.given[key] = true
	if c.setSecurity(key, value) {
		return ""
	}
	set, ok := keyOf(key)
	switch {
	case ok:
		c.strict, c.whole, c.remark = endsZooKeeper(key), protects(key) || loadLimits[key], ""
		if bad := set(c, value); bad != "" {
			return fmt.Sprintf("%s=%s %s", name, shown(key, value), bad)
		}
		if c.remark != "" {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s=%s %s", name, shown(key, value), c.remark))
		}
	case value != "" && (key == "metricsProvider.httpsPort" || strings.HasPrefix(key, "metricsProvider.ssl.")):
		return name + " asks for a metrics port with TLS, which is not supported; remove the metricsProvider keys, " +
			"and scrape /metrics on the admin port with admin.forceHttps=true"
	case c.knows(key):
		c.Ignored = append(c.Ignored, name)
	default:
		c.Unknown = append(c.Unknown, name)
	}
	return ""
}

// setElectionTimeout refuses what it can't read: the key is not ZooKeeper's, so no existing file relies on a default.
func setElectionTimeout(c *Config, v string) string {
	n, ok := c.integer(v)
	if !ok || n < MinElectionTimeoutMs || n > MaxElectionTimeoutMs {
		return fmt.Sprintf("is not valid; give milliseconds from %d to %d, such as 1000", MinElectionTimeoutMs, MaxElectionTimeoutMs)
	}
	c.ElectionTimeoutMs = n
	return ""
}

func setLeaderPriority(c *Config, v string) string {
	n, ok := c.integer(v)
	if !ok || n < -MaxLeaderPriority || n > MaxLeaderPriority {
		return fmt.Sprintf("is not valid; give a whole number from %d to %d, such as 10", -MaxLeaderPriority, MaxLeaderPriority)
	}
	c.LeaderPriority = int(n)
	return ""
}

// Has says whether a key was given, by the file or as a system property.
func (c *Config) Has(key string) bool { return c.given[key] }

func text(field func(*Config) *string) setter {
	return func(c *Config, v string) string {
		switch {
		case v == "" && !c.strict:
			return c.tolerate("is empty and is ignored; give a value or remove it")
		case v == "":
			return "is empty; give a value or remove it"
		}
		*field(c) = v
		return ""
	}
}

// optional is text for a key whose empty value is the default.
func optional(field func(*Config) *string) setter {
	return func(c *Config, v string) string {
		*field(c) = v
		return ""
	}
}

// share takes a number from low to 1.
func share(low float64, take func(*Config, float64)) setter {
	return func(c *Config, v string) string {
		f, err := strconv.ParseFloat(v, 64)
		switch {
		case err != nil:
			return "is not a fraction; give a number from 0 to 1, such as 0.02"
		case math.IsNaN(f):
			return c.tolerate("is not a fraction, so the default applies; give a number from 0 to 1, such as 0.02")
		}
		near := min(max(f, low), 1)
		take(c, near)
		if near != f && f != 0 {
			return c.tolerate("counts as %v; give a number from 0 to 1", near)
		}
		return ""
	}
}

// port takes a port of the file's own keys, from the lowest on.
func port(lowest int64, field func(*Config) *int) setter {
	return func(c *Config, v string) string {
		n, ok := c.integer(v)
		if !ok || n < lowest || n > math.MaxUint16 {
			return "is not a port; give a number from 1 to 65535"
		}
		*field(c) = int(n)
		return ""
	}
}

// setAdminPort reads admin.serverPort. Whatever it is, ZooKeeper starts.
func setAdminPort(c *Config, v string) string {
	n, ok := c.integer(v)
	switch {
	case !ok:
		return c.tolerate("is not a number, so the default applies, as in ZooKeeper")
	case n < 1 || n > math.MaxUint16:
		c.AdminDisabled = true
		return c.tolerate("is not a port, so there is no admin port; give a number from 1 to 65535, or admin.enableServer=false")
	}
	c.AdminPort = int(n)
	return ""
}

// host takes a name or an address of this machine.
func host(field func(*Config) *string) setter {
	return func(c *Config, v string) string {
		if *field(c) = member.Host(v); v == "" {
			*field(c) = loopback
			return c.tolerate("is empty, which is %s for Java: no other machine can connect; give an address, or remove it", loopback)
		}
		return ""
	}
}

const loopback = "127.0.0.1"

// refused refuses all values; an empty one is none.
func refused(why string) setter {
	return func(_ *Config, v string) string {
		if v == "" {
			return ""
		}
		return why
	}
}

// setPeerType reads what this server itself is.
func setPeerType(c *Config, v string) string {
	switch strings.ToLower(v) {
	case "observer":
		c.Observer = true
	case "participant":
	default:
		return "is neither participant nor observer"
	}
	return ""
}

// onlyFalse refuses all values but false; an empty one is none.
func onlyFalse(why string) setter {
	return func(_ *Config, v string) string {
		if v != "" && !strings.EqualFold(v, "false") {
			return why
		}
		return ""
	}
}

// setServer reads a server.N line.
func (c *Config) setServer(p property, number string) (bad string) {
	value := p.value
	if peers, client, ok := strings.Cut(value, ";"); strings.Contains(peers, "|") { // multiAddress.enabled
		if value, _, _ = strings.Cut(peers, "|"); ok {
			value += ";" + client
		}
		c.Warnings = append(c.Warnings, fmt.Sprintf("%s has several addresses, of which the first is used; leave the one that all servers reach", p.key))
	}
	s, err := member.ParseLine(number, value)
	if err != nil {
		return fmt.Sprintf("%s=%s %v; the form is server.N=host:2888:3888;2181", p.key, p.value, err)
	}
	c.Servers = append(c.Servers, s)
	return ""
}

// minRetainSnapshots is what ZooKeeper makes of a lower autopurge.snapRetainCount.
const minRetainSnapshots = 3

func setMemoryLimitError(c *Config, v string) string {
	c.MemorySystemError = strings.EqualFold(v, "SYSTEMERROR")
	if !c.MemorySystemError && !strings.EqualFold(v, "QUOTAEXCEEDED") {
		return "is neither QUOTAEXCEEDED nor SYSTEMERROR; give one of them"
	}
	return ""
}
