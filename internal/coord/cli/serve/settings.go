package serve

import (
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/cliutil"
	hosts "gopherwood/internal/platform/member"
	"gopherwood/internal/platform/shellword"
	"gopherwood/internal/platform/sock"
)

const (
	defaultDataDir  = "gopherwood-data"
	defaultPeerPort = 2888
	defaultSlow     = time.Second

	// ZooKeeper's own defaults, which hold for a zoo.cfg.
	zooKeeperTickMs = 3000
	zooKeeperCnxns  = 60
)

// settings is what serve was told, by flags and by a zoo.cfg; flags win.
type settings struct {
	version    string // of the program
	config     string
	dry        bool
	id         uint64
	hasID      bool // somebody has said it
	peers      string
	dataDir    string
	logDir     string
	listen     string // interface for clients
	clientPort int
	advertise  string
	adminPort  int
	adminHost  string
	adminNames string // under which the admin port answers, besides the server's own
	peerListen string
	tickMs     int64
	election   time.Duration
	priority   int
	ensemble   string // its name
	minMs      int32
	maxMs      int32
	perIP      int
	buffered   bool
	reconfig   bool
	readOnly   bool
	keeper     bool
	passwords  string // of new sessions: a key of sessionPasswords
	linear     bool
	follow     string // where clients reach a ZooKeeper ensemble that has the say
	followTLS  bool   // its servers speak TLS with each other
	pprof      bool
	observe    bool
	slow       time.Duration
	logLevel   string
	logFormat  string
	identities identities
	tls        tlsFlags
	admin      adminFlags
	names      flags.Names
	console    consoleFlags
	history    historyFlags

	given   func(flag string) bool
	file    *zoocfg.Config
	members []server.Member
	budget  budget
	secrets secrets
	// plainGiven: somebody asked for a port without TLS.
	plainGiven bool
	// lineBinds: the server's own line says on which interface clients are served.
	lineBinds bool
	// adminGiven: somebody asked for this admin port, so that it is a mistake if it cannot be had.
	adminGiven bool
}

func (s *settings) flags(f *pflag.FlagSet) {
	f.StringVar(&s.config, "config", "", "zoo.cfg file; flags override it, and it overrides -D in JVMFLAGS")
	f.BoolVar(&s.dry, "dry-run", false, "check the flags, the configuration, and the certificates and secrets that they name, then exit")
	f.Uint64Var(&s.id, "id", 0, "server ID, 0 to 65534 (default without --peers: read from myid)")
	f.StringVar(&s.peers, "peers", "", "all members, including this one, as 1=host:2888,2=host:2888; append :observer for a non-voter, ;2181 for the client port")
	f.StringVar(&s.dataDir, "data-dir", defaultDataDir, "directory for the Raft log, snapshots and history")
	f.StringVar(&s.logDir, "data-log-dir", "", `directory for the Raft log, on a disk of its own; "cluster move-log" moves an existing log there (dataLogDir)`)
	f.StringVar(&s.listen, "client-address", "", "address to bind the client port to (default: all interfaces)")
	f.IntVar(&s.clientPort, "client-port", cliutil.DefaultClientPort, "client port")
	f.StringVar(&s.advertise, "advertise", "", "host:port advertised to clients (default: this server's host in --peers and the client port); none keeps client ports out of /zookeeper/config")
	f.IntVar(&s.adminPort, "admin-port", cliutil.DefaultAdminPort, "HTTP port for health checks, metrics, the admin API and the console; 0 disables it")
	f.StringVar(&s.adminHost, "admin-address", "", "address to bind the admin port to (default: all interfaces)")
	f.StringVar(&s.adminNames, "admin-hosts", "", "allowed Host headers besides IP addresses and the servers' own names, as a.example.org,b.example.org or * (default: checked only on loopback connections)")
	f.StringVar(&s.peerListen, "peer-listen", "", "host:port to bind the peer port to (default: this server's address in --peers)")
	f.Int64Var(&s.tickMs, "tick-ms", 2000, "tickTime, the granularity of session expiry; 3000 with a zoo.cfg that omits it")
	cliutil.DurationVar(f, &s.election, "election-timeout", time.Second,
		"how long the leader may be silent before another is elected, 200ms to 1m; "+
			"the actual time is up to twice that (electionTimeout)")
	cliutil.Range(f, "election-timeout", zoocfg.MinElectionTimeoutMs*time.Millisecond, zoocfg.MaxElectionTimeoutMs*time.Millisecond)
	f.IntVar(&s.priority, "leader-priority", 0, "how much this server is preferred as the leader, -1000 to 1000; negative: it leads only if no other can (leaderPriority)")
	cliutil.Range(f, "leader-priority", -zoocfg.MaxLeaderPriority, zoocfg.MaxLeaderPriority)
	f.StringVar(&s.ensemble, "ensemble-name", "", "name of the ensemble; servers with different names refuse each other (default: none, which joins any; ensembleName)")
	f.Int32Var(&s.minMs, "min-session-timeout-ms", 0, "minimum session timeout (default: 2 ticks)")
	f.Int32Var(&s.maxMs, "max-session-timeout-ms", 0, "maximum session timeout (default: 20 ticks)")
	f.IntVar(&s.perIP, "max-client-cnxns", 0, "connection limit per client IP address (default: none, or 60 with a zoo.cfg)")
	f.BoolVar(&s.buffered, "buffered-log", false, "write the Raft log through the page cache, with one fdatasync per batch, instead of direct I/O")
	f.StringVar(&s.passwords, "session-passwords", "auto", `session passwords: random; zookeeper (computable from the session ID, and accepted by ZooKeeper after
"migrate export"); or auto (zookeeper after "migrate import", else random)`)
	f.BoolVar(&s.readOnly, "read-only-mode", false, "serve read-only clients during quorum loss (readonlymode.enabled)")
	f.StringVar(&s.follow, "follow", "", `ZooKeeper ensemble to replicate, as zk1:2181,zk2:2181; writes are forwarded to it until "migrate switch"`)
	f.BoolVar(&s.followTLS, "follow-tls", false, "that ensemble uses quorum TLS, sslQuorum (default: as this one does)")
	f.BoolVar(&s.keeper, "keeper-extensions", false, "offer ClickHouse Keeper's protocol extensions (keeperExtensions)")
	f.BoolVar(&s.linear, "linearizable-reads", false, "make every read see all acknowledged writes, at the cost of a round trip between servers")
	f.BoolVar(&s.reconfig, "reconfig", false, "allow dynamic reconfiguration by clients that may write /zookeeper/config (reconfigEnabled)")
	f.BoolVar(&s.pprof, "pprof", false, "serve Go profiles under /debug/pprof on the admin port")
	f.BoolVar(&s.observe, "observe", true, "record latency by operation and write stage, and top talkers (/metrics, /commands/top)")
	cliutil.DurationVar(f, &s.slow, "slow-request", defaultSlow,
		"log requests at least this slow, with the time of each stage; 0 disables it")
	f.StringVar(&s.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	f.StringVar(&s.logFormat, "log-format", "text", "log format: text or json")
	s.identities.flags(f)
	s.tls.flags(f)
	s.admin.flags(f)
	s.names.Flags(f)
	s.console.flags(f)
	cliutil.GroupFlags(f, "Ensemble", "config", "dry-run", "id", "peers", "peer-listen", "reconfig", "election-timeout", "ensemble-name", "leader-priority")
	cliutil.GroupFlags(f, "Storage", "data-dir", "data-log-dir", "buffered-log")
	s.history.flags(f)
	cliutil.GroupFlags(f, "Client", "client-port", "client-address", "advertise", "max-client-cnxns", "linearizable-reads", "read-only-mode", "keeper-extensions")
	cliutil.GroupFlags(f, "Session", "tick-ms", "min-session-timeout-ms", "max-session-timeout-ms", "session-passwords")
	cliutil.GroupFlags(f, "Client TLS", "secure-client-port", "secure-client-address", "tls-on-client-port", "tls-cert", "tls-key", "tls-ca", "tls-client-auth", "tls-super-user")
	cliutil.GroupFlags(f, "Peer TLS", "peer-tls-cert", "peer-tls-key", "peer-tls-ca", "peer-tls-also-plain")
	cliutil.GroupFlags(f, "Authentication and audit", "sasl-users", "jaas", "krb5-keytab", "krb5-principal",
		"audit-log", "audit-log-bytes")
	cliutil.GroupFlags(f, "Admin port", "admin-port", "admin-address", "admin-hosts", "ui", "ui-write")
	cliutil.GroupFlags(f, "Admin TLS", "admin-tls-cert", "admin-tls-key", "admin-tls-ca", "admin-tls-also-plain")
	cliutil.GroupFlags(f, "Service discovery", "names", "names-max-stale", "dns-port", "dns-address", "dns-zone", "dns-ttl")
	cliutil.GroupFlags(f, "Migration", "follow", "follow-tls")
	cliutil.GroupFlags(f, "Monitoring", "log-level", "log-format", "slow-request", "observe", "pprof")
	cliutil.AtLeast(f, "min-session-timeout-ms", 0)
	cliutil.AtLeast(f, "max-session-timeout-ms", 0)
	s.given = f.Changed
}

// resolve reads the file, if there is one, and makes sense of it all. Its errors are usage errors, one sentence each.
func (s *settings) resolve() error {
	file, err := zoocfg.LoadWith(s.config, os.Getenv)
	if err != nil {
		return cliutil.UsageError{Err: err}
	}
	s.file = file
	s.takeFile()
	if err := checkMounted(s.dataDir, s.logDir); err != nil {
		return err
	}
	if err := peer.CheckName(s.ensemble); err != nil {
		return cliutil.Usagef("--ensemble-name (ensembleName) %w", err)
	}
	s.readOnly = s.readOnly || s.file.ReadOnlyMode && !s.given("read-only-mode")
	s.keeper = s.keeper || s.file.KeeperExtensions && !s.given("keeper-extensions")
	s.reconfig = s.reconfig || s.file.ReconfigEnabled && !s.given("reconfig")
	if err := s.resolveMembers(); err != nil {
		return err
	}
	if err := s.resolveHistory(); err != nil {
		return err
	}
	s.budget = s.newBudget(sock.FileLimit())
	return s.check()
}

// takeFile lets the file decide where no flag was given.
func (s *settings) takeFile() {
	f := s.file
	take(s, "data-dir", &s.dataDir, f.DataDir)
	take(s, "data-log-dir", &s.logDir, f.DataLogDir)
	take(s, "client-port", &s.clientPort, f.ClientPort)
	take(s, "client-address", &s.listen, f.ClientAddress)
	take(s, "advertise", &s.advertise, f.Advertise)
	take(s, "follow", &s.follow, f.Follow)
	take(s, "admin-port", &s.adminPort, f.AdminPort)
	take(s, "admin-address", &s.adminHost, f.AdminAddress)
	take(s, "admin-hosts", &s.adminNames, f.AdminHosts)
	if s.config != "" { // what ZooKeeper does with a file that does not say it
		take(s, "tick-ms", &s.tickMs, zooKeeperTickMs)
		take(s, "max-client-cnxns", &s.perIP, zooKeeperCnxns)
	}
	take(s, "tick-ms", &s.tickMs, f.TickMs)
	take(s, "election-timeout", &s.election, time.Duration(f.ElectionTimeoutMs)*time.Millisecond)
	take(s, "leader-priority", &s.priority, f.LeaderPriority)
	take(s, "ensemble-name", &s.ensemble, f.EnsembleName)
	take(s, "min-session-timeout-ms", &s.minMs, f.MinSessionMs)
	take(s, "max-session-timeout-ms", &s.maxMs, f.MaxSessionMs)
	if f.Has("maxClientCnxns") && !s.given("max-client-cnxns") {
		s.perIP = f.MaxClientCnxns
	}
	if f.Has("clientPort") && f.ClientPort == 0 && !s.given("client-port") {
		s.clientPort = 0 // any free one
	}
	if s.hasID = s.given("id") || f.HasMyID; !s.given("id") {
		s.id = f.MyID
	}
	if f.AdminDisabled && !s.given("admin-port") {
		s.adminPort = 0
	}
	s.adminGiven = s.given("admin-port") // without a flag the server starts without one, as ZooKeeper does
	s.plainGiven = s.given("client-port") || f.Has("clientPort")
	for _, host := range []*string{&s.listen, &s.adminHost, &s.tls.host} {
		*host = hosts.Host(*host)
	}
}

func take[T comparable](s *settings, flag string, v *T, fromFile T) {
	var zero T
	if !s.given(flag) && fromFile != zero {
		*v = fromFile
	}
}

// resolveMembers finds out who is in the ensemble and which of them this server is.
func (s *settings) resolveMembers() error {
	if s.given("peers") {
		members, err := parsePeers(s.peers)
		if err != nil {
			return err
		}
		s.members = members
	} else {
		s.takeOnlyLine()
		s.members = daemon.MembersInFile(s.file, s.id)
		for _, f := range s.file.Servers {
			if f.ID == s.id && f.ClientPort != 0 && !s.file.Has("clientPort") && !s.given("client-port") {
				s.clientPort, s.plainGiven = f.ClientPort, true
			}
		}
		own := s.file.ClientInterface(s.id)
		if everywhere := s.listen == "" || own != "" && net.ParseIP(s.listen).IsUnspecified(); everywhere && !s.given("client-address") {
			s.listen, s.lineBinds = own, true
		}
	}
	switch {
	case len(s.members) == 0 && s.file.StandaloneOff:
		return cliutil.Usagef("standaloneEnabled=false, but no server is listed; add the server.N lines to the " +
			"configuration or its dynamicConfigFile, or remove that key to run a standalone server")
	case len(s.members) == 0 && !s.hasID:
		s.id = 1
	case len(s.members) == 0:
	case !s.hasID && s.given("peers"):
		return cliutil.Usagef("--peers requires --id, this server's ID: one of %s", s.numbers())
	case !s.hasID:
		return cliutil.Usagef("%s is missing; write this server's ID into it, one of %s, or give --id", filepath.Join(s.dataDir, "myid"), s.numbers())
	case !slices.ContainsFunc(s.members, func(m server.Member) bool { return !m.Observer }):
		return cliutil.Usagef("all of the servers %s are observers; at least one must be a voter", s.numbers())
	case s.self() == nil:
		return cliutil.Usagef("server ID %d is not among the servers %s; correct --id (or myid), or add the server", s.id, s.numbers())
	}
	return nil
}

// hasPeers reports whether other servers may connect.
func (s *settings) hasPeers() bool { return len(s.members) > 1 || s.file.StandaloneOff }

// takeOnlyLine gives a standalone server the ID of its server line. ZooKeeper does not look at myid then.
func (s *settings) takeOnlyLine() {
	if f := s.file; len(f.Servers) == 1 && !f.StandaloneOff && !s.given("id") {
		s.id, s.hasID = f.Servers[0].ID, true
	}
}

func (s *settings) numbers() string { return daemon.MemberIDs(s.members) }

// self is this server's line, or nil.
func (s *settings) self() *server.Member {
	i := slices.IndexFunc(s.members, func(m server.Member) bool { return m.ID == s.id })
	if i < 0 {
		return nil
	}
	return &s.members[i]
}

// parsePeers reads "1=host:port,2=host:port;clientPort,3=host:port:observer".
func parsePeers(text string) ([]server.Member, error) {
	byID := map[uint64]server.Member{}
	parts := cliutil.SplitList(text)
	if len(parts) == 0 {
		return nil, cliutil.Usagef("--peers lists no server; use ID=host:port,ID=host:port")
	}
	for _, part := range parts {
		number, addr, ok := strings.Cut(part, "=")
		id, isNumber := hosts.ParseNumber(number)
		if !ok || !isNumber {
			return nil, cliutil.Usagef("--peers: %q is not ID=host:port with an ID from 0 to %d", part, hosts.MaxNumber)
		}
		peer, client, _ := strings.Cut(addr, ";")
		peer, observer := strings.CutSuffix(peer, ":observer")
		if !strings.Contains(strings.TrimPrefix(peer, "["), ":") {
			peer = net.JoinHostPort(peer, strconv.Itoa(defaultPeerPort))
		}
		host, port, err := net.SplitHostPort(peer)
		if err != nil || host == "" || !isPort(port) {
			return nil, cliutil.Usagef("--peers: %q has no host:port for server %d", part, id)
		}
		if client != "" && !strings.Contains(client, ":") {
			client = net.JoinHostPort(host, client)
		}
		if _, p, err := net.SplitHostPort(client); client != "" && (err != nil || !isPort(p)) {
			return nil, cliutil.Usagef("--peers: %q has no valid client port after the semicolon", part)
		}
		if _, twice := byID[id]; twice {
			return nil, cliutil.Usagef("--peers: server %d is listed twice", id)
		}
		byID[id] = server.Member{ID: id, PeerAddr: peer, ClientAddr: client, Observer: observer}
	}
	var members []server.Member
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		m := byID[id]
		if k := slices.IndexFunc(members, func(o server.Member) bool { return o.PeerAddr == m.PeerAddr }); k >= 0 {
			return nil, cliutil.Usagef("--peers: servers %d and %d have the same address %s", members[k].ID, id, m.PeerAddr)
		}
		members = append(members, m)
	}
	return members, nil
}

func isPort(s string) bool {
	n, err := strconv.Atoi(s)
	return err == nil && n > 0 && n < 65536
}

// check looks at what is left.
func (s *settings) check() error {
	switch {
	case s.id > hosts.MaxNumber:
		return cliutil.Usagef("--id %d is out of range; use 0 to %d", s.id, hosts.MaxNumber)
	case s.clientPort < 0 || s.clientPort > 65535:
		return cliutil.Usagef("--client-port %d is not a port; use 1 to 65535", s.clientPort)
	case s.tls.port < 0 || s.tls.port > 65535:
		return cliutil.Usagef("--secure-client-port %d is not a port; use 1 to 65535", s.tls.port)
	case s.adminPort < 0 || s.adminPort > 65535:
		return cliutil.Usagef("--admin-port %d is not a port; use 1 to 65535, or 0 to disable it", s.adminPort)
	case s.tickMs < 1 || s.tickMs > 1<<31/20:
		return cliutil.Usagef("--tick-ms %d: give milliseconds, such as 2000", s.tickMs)
	case s.minMs < 0 || s.maxMs < 0 || (s.minMs > 0 && s.maxMs > 0 && s.minMs > s.maxMs):
		return cliutil.Usagef("session timeouts from %d to %d ms: the minimum must not exceed the maximum", s.minMs, s.maxMs)
	case s.slow < 0:
		return cliutil.Usagef("--slow-request %v: give a time such as 200ms, or 0 for none", s.slow)
	case s.perIP < 0:
		return cliutil.Usagef("--max-client-cnxns %d: give a number of connections, or 0 for no limit", s.perIP)
	}
	if _, ok := sessionPasswords[s.passwords]; !ok {
		return cliutil.Usagef("--session-passwords %q: give auto, random or zookeeper", s.passwords)
	}
	if err := s.checkAdvertise(); err != nil {
		return err
	}
	if _, port, err := net.SplitHostPort(s.peerListen); s.peerListen != "" && (err != nil || !isPort(port)) {
		return cliutil.Usagef("--peer-listen %q is not host:port", s.peerListen)
	}
	if err := s.checkFollow(); err != nil {
		return err
	}
	if _, err := s.logger(); err != nil {
		return err
	}
	if _, err := os.Stat(s.dataDir); s.file.DataDirMustExist && os.IsNotExist(err) {
		return cliutil.Usagef("the data directory %s is missing and datadir.autocreate=false; create it, or remove that line", s.dataDir)
	}
	if st, err := os.Stat(filepath.Join(s.dataDir, "version-2")); err == nil && st.IsDir() {
		from := s.dataDir
		if s.config != "" && !s.given("data-dir") {
			from = s.config // which may say that the log is elsewhere
		}
		return cliutil.Usagef("%s contains ZooKeeper data (version-2); import it with: gopherwood migrate import %s --data-dir NEW, and start with NEW as --data-dir or dataDir", s.dataDir, shellword.Quote(from))
	}
	return nil
}

func (s *settings) checkAdvertise() error {
	_, port, err := net.SplitHostPort(s.advertise)
	switch {
	case s.advertise == daemon.AdvertiseNone && slices.ContainsFunc(s.members, func(m server.Member) bool { return m.ClientAddr != "" }):
		return cliutil.Usagef("--advertise none (advertise) publishes no client ports, but the list of servers has some; remove them there, and set clientPort (--client-port)")
	case s.advertise != "" && s.advertise != daemon.AdvertiseNone && (err != nil || !isPort(port)):
		return cliutil.Usagef("--advertise %q is not host:port, nor none", s.advertise)
	}
	return nil
}

// sessionPasswords are the values of --session-passwords.
var sessionPasswords = map[string]server.Passwords{
	"auto": server.PasswordsAuto, "random": server.PasswordsRandom, "zookeeper": server.PasswordsZooKeeper,
}

func (s *settings) logger() (*slog.Logger, error) { return cliutil.NewLogger(s.logLevel, s.logFormat) }
