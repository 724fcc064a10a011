package daemon

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/discovery/dnsd"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/vfs"
)

// Config describes a server. The zero value of a field selects its production default. Start copies it. The certificate
// sources remain the caller's, to be closed after the daemon.
type Config struct {
	// Server has the server's ID, the members, and the limits and security settings for clients. Start sets the fields
	// that connect it to other parts: ClientAddr, NoClientAddr, Audit, Journal, Follow, Rejoin, StandbyDoor, Log and the
	// callbacks.
	Server server.Config
	// Operator configures the four-letter words and the admin API. Start sets SecureClientAddr, AdminPort, AdminAddr, DataDir, LogDir,
	// FS, InitLimit, SyncLimit, ListenBacklog, ClientPorts, ClientTLS, Network, More, HistoryWaiting and Log.
	Operator adminserver.Config

	DataDir         string // required
	LogDir          string // as in replica.Config
	BufferedLog     bool   // likewise
	SnapshotBytes   int64  // likewise
	RetainSnapshots int    // likewise
	AuditLog        string // file name, always on the real file system; "": no audit log
	AuditBytes      int64  // its size limit, as for audit.Open

	InitLimit, SyncLimit int           // ZooKeeper's settings, in ticks
	ElectionTimeout      time.Duration // as in replica.Config
	EnsembleName         string        // replica.Config.Name
	LeaderPriority       int           // replica.Config.Priority

	Clients ClientConfig
	Peers   PeerConfig
	Admin   AdminConfig
	Names   NamesConfig
	History HistoryConfig

	Follow string // client addresses of the ZooKeeper ensemble to replicate, "host:port,host:port"; "": none
	Door   Door   // TLS and logins between this server and ZooKeeper's

	File *ConfigFile // where Server.Members come from; nil: no file follows membership changes

	// Explain rewords a SetupError that is logged because the server continues. Nil: it is logged as it is.
	Explain func(error) error
	Log     *slog.Logger // nil: slog.Default()
	Env     Env
}

// Address is where a port is bound.
type Address struct {
	Host string // "": all interfaces
	Port int
}

// String is "host:port".
func (a Address) String() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }

// AdvertiseNone is the ClientConfig.Advertise that publishes no client address.
const AdvertiseNone = "none"

// ClientConfig describes the client ports.
type ClientConfig struct {
	Plain      Address       // port 0: any free one
	NoPlain    bool          // Plain is not opened
	Secure     Address       // the TLS port; port 0: none
	Unified    bool          // Plain also accepts TLS
	TLS        *certs.Source // required with Secure or Unified
	Advertise  string        // "host:port" published to clients, or AdvertiseNone; "": this server's host and port
	HostInList bool          // Plain.Host comes from the server list, so a reconfig may change it
	Backlog    int           // 0: the system's default
	KeepAlive  bool          // probe silent connections
}

// PeerConfig describes the ports for other servers.
type PeerConfig struct {
	Listen           string      // "host:port"; "": this server's address in the member list
	AllInterfaces    bool        // without Listen, bind that address's port on all interfaces
	BindRetries      int         // 0: three; negative: no limit
	TLS              *peer.TLS   // nil: plaintext
	Login            *peer.Login // nil: no SASL
	MaxElectionConns int         // from ZooKeeper standbys; 0: DefaultElectionConns
}

// AdminConfig describes the admin port and the separate port for Prometheus.
type AdminConfig struct {
	HTTP      HTTPPort      // MaxConns 0: DefaultAdminConns; half of them may wait for history
	Metrics   HTTPPort      // never uses TLS; MaxConns 0: DefaultMetricsConns
	TLS       *certs.Source // nil: plain HTTP
	AlsoPlain bool          // with TLS, also accept plain HTTP
	Idle      time.Duration // timeout of idle connections; 0: 30 s

	Pprof        bool // serve Go profiles
	Console      bool // serve the web console
	ConsoleWrite bool // console users may modify znodes
}

// HTTPPort is an HTTP listener. With port 0 it is not opened.
type HTTPPort struct {
	Address
	Required bool // Start fails if it cannot be bound; otherwise the server runs without it
	MaxConns int
}

// NamesConfig describes service discovery.
type NamesConfig struct {
	Roots    []catalog.Root // the published subtrees; none: service discovery is disabled
	Subtrees string         // Roots as the operator wrote them, for the log
	MaxStale time.Duration  // how long answers are given without a quorum; 0: no limit
	Self     []netip.Addr   // this server's addresses

	DNS         Address       // always on the real network; port 0: no DNS
	Zones       string        // comma-separated
	TTL         time.Duration // of DNS responses
	MaxDNSConns int
}

// HistoryConfig bounds the history journal.
type HistoryConfig struct {
	Disabled bool          // record nothing, and delete what was recorded
	MaxAge   time.Duration // 0: journal.DefaultMaxAge
	MaxBytes int64         // 0: journal.DefaultMaxBytes
}

// ConfigFile is the zoo.cfg that lists the members.
type ConfigFile struct {
	Name   string
	Loaded *zoocfg.Config                 // its content at the start
	Reload func() (*zoocfg.Config, error) // reads it again
}

// Env is what a simulation replaces. The zero value is the real machine.
type Env struct {
	FS     vfs.FS                                                   // holds DataDir
	Listen func(addr string) (net.Listener, error)                  // the listener's Addr is a *net.TCPAddr
	Dial   func(ctx context.Context, addr string) (net.Conn, error) // to other members and to ZooKeeper
	Lookup func(ctx context.Context, host string) ([]string, error) // resolves the names of ZooKeeper's servers

	// Machine wraps the replica's state machine, to observe or corrupt it.
	Machine func(*server.Server) replica.StateMachine
}

func (e *Env) network() migrate.Network { return migrate.Network{Dial: e.Dial, Lookup: e.Lookup} }

func (c *Config) setDefaults() {
	c.Log = cmp.Or(c.Log, slog.Default())
	c.Server.TickMs = cmp.Or(c.Server.TickMs, leadership.DefaultTickMs)
	c.Server.ElectionGrace = cmp.Or(c.Server.ElectionGrace, max(server.DefaultElectionGrace, graceElections*c.ElectionTimeout))
	c.Peers.BindRetries = cmp.Or(c.Peers.BindRetries, bindRetries)
	c.Peers.MaxElectionConns = cmp.Or(c.Peers.MaxElectionConns, DefaultElectionConns)
	c.Admin.HTTP.MaxConns = cmp.Or(c.Admin.HTTP.MaxConns, DefaultAdminConns)
	c.Admin.Metrics.MaxConns = cmp.Or(c.Admin.Metrics.MaxConns, DefaultMetricsConns)
	c.Admin.Idle = cmp.Or(c.Admin.Idle, adminIdle)
	c.Door.network = c.Env.network()
	c.Env.FS = cmp.Or(c.Env.FS, vfs.OS())
	if self := c.Server.Self(); self != nil && c.IsEnsemble() && c.Peers.AllInterfaces {
		c.Peers.Listen = cmp.Or(c.Peers.Listen, Address{Port: self.PeerPort}.String())
	}
	if c.Explain == nil {
		c.Explain = func(err error) error { return err }
	}
}

// Certificates are the sources in c. Some may be nil.
func (c *Config) Certificates() []*certs.Source {
	sources := []*certs.Source{c.Admin.TLS, c.Clients.TLS}
	if c.Peers.TLS != nil {
		sources = append(sources, c.Peers.TLS.Source)
	}
	return sources
}

// IsEnsemble reports whether the server has a peer port.
func (c *Config) IsEnsemble() bool {
	return len(c.Server.Members) > 1 || len(c.Server.Members) == 1 && c.Server.StandaloneOff
}

// ticks converts one of ZooKeeper's limits to a duration.
func (c *Config) ticks(n int) time.Duration {
	return time.Duration(int64(n)*c.Server.TickMs) * time.Millisecond
}

// ClientAddr is the address that is published to clients, given the plaintext client port (0: none is open).
func (c *Config) ClientAddr(port int) string {
	self, bound := c.Server.Self(), c.Clients.Plain.Host
	switch {
	case c.Clients.Advertise == AdvertiseNone:
		return ""
	case c.Clients.Advertise != "":
		return c.Clients.Advertise
	case port == 0:
		return "" // the member list cannot describe a TLS port
	case self == nil:
		return net.JoinHostPort("", strconv.Itoa(port))
	case self.ClientPort != 0:
		return self.ClientListen()
	}
	host := self.Host
	if ip := net.ParseIP(bound); bound != "" && (ip == nil || !ip.IsUnspecified()) {
		host = bound
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// serverConfig is Server with the published client address, given the plaintext client port.
func (c *Config) serverConfig(port int) server.Config {
	s := c.Server
	s.ClientAddr, s.Log = c.ClientAddr(port), c.Log
	s.NoClientAddr = s.ClientAddr == ""
	return s
}

// Check returns the error that Start would return for the settings themselves. It opens no port and no file.
func Check(cfg Config) error {
	cfg.setDefaults()
	if err := cfg.Server.Check(); err != nil {
		return &SetupError{Part: PartServer, Err: err}
	}
	if f := &cfg.Names; len(f.Roots) > 0 && f.DNS.Port != 0 {
		if _, err := dnsd.New(dnsd.Config{Zones: strings.Split(f.Zones, ",")}); err != nil {
			return &SetupError{Part: PartDNSZones, Err: err}
		}
	}
	return nil
}
