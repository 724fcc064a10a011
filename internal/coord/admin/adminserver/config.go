package adminserver

import (
	"cmp"
	"log/slog"
	"net/netip"
	"time"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/vfs"
)

// Config is what is shown, and what may be asked. A zero field means its default.
type Config struct {
	FourLetterWords []string // allowed words, "*" for all; nil: DefaultFourLetterWords. srvr is always allowed

	CommandURL     string        // path of the commands over HTTP (admin.commandURL); "": /commands
	Interval       time.Duration // shortest time between two snapshots, and between two restores; 0: DefaultInterval
	NoSnapshot     bool          // exports are switched off
	NoRestore      bool          // the command restore is switched off
	Prometheus     bool          // mntr and monitor speak as with ZooKeeper's Prometheus provider, too (metricsProvider.className)
	NoRuntimeStats bool          // /metrics leaves the process and its runtime out (metricsProvider.exportJvmInfo)
	ForwardedFor   bool          // a client's address is taken from X-Forwarded-For (IPAuthenticationProvider.usexforwardedfor)

	Version          string                 // of this program; "" is "dev"
	SecureClientAddr string                 // "host:port" for clients with TLS; "" none
	AdminPort        int                    // where the console is, told to the others' consoles; 0 none
	AdminAddr        netip.Addr             // to which the admin port is bound; invalid or unspecified: all
	DataDir          string                 // where the data is
	LogDir           string                 // where the Raft log is configured to be; "": in DataDir
	FS               vfs.FS                 // holds DataDir; nil: the operating system's
	DirBytes         func(dir string) int64 // size of a directory; nil: 0
	InitLimit        int                    // shown by conf; means nothing here
	SyncLimit        int                    // likewise
	ListenBacklog    int                    // clientPortListenBacklog; 0: -1, the system's default
	ConfigText       string                 // the configuration file, shown by initial_configuration without its secrets; "" there was none

	Hosts Hosts // under which the admin port answers

	ClientPorts func() []access.ClientPort // returns what they require now; nil: nothing
	ClientTLS   *certs.Source              // of the client ports; nil: they have no TLS
	Network     migrate.Network            // on which ZooKeeper's servers are probed

	// More are figures of what else the process does; nil: nothing.
	More func() []Figure

	// HistoryWaiting counts the readers that wait for changes; nil: none.
	HistoryWaiting func() int

	Log      *slog.Logger   // nil: slog.Default()
	LogLevel *slog.LevelVar // of Log; nil: one without effect
}

// Figure is one of somebody else's.
type Figure struct {
	Name, Help string
	Value      int64
	Counter    bool // it only grows
}

// DefaultFourLetterWords are answered unless 4lw.commands.whitelist says otherwise. (ZooKeeper's own default is srvr
// alone.)
var DefaultFourLetterWords = []string{"ruok", "srvr", "stat", "mntr", "conf", "cons", "isro", "envi", "dirs", "wchs"}

// withDefaults fills in what is zero.
func (c Config) withDefaults() Config {
	if c.FourLetterWords == nil {
		c.FourLetterWords = DefaultFourLetterWords
	}
	c.CommandURL = cmp.Or(c.CommandURL, "/commands")
	c.Interval = cmp.Or(c.Interval, DefaultInterval)
	c.ListenBacklog = cmp.Or(c.ListenBacklog, -1)
	c.Version = cmp.Or(c.Version, "dev")
	c.Log = cmp.Or(c.Log, slog.Default())
	c.LogLevel = cmp.Or(c.LogLevel, new(slog.LevelVar))
	if c.DirBytes == nil {
		c.DirBytes = func(string) int64 { return 0 }
	}
	if c.ClientPorts == nil {
		c.ClientPorts = func() []access.ClientPort { return nil }
	}
	if c.HistoryWaiting == nil {
		c.HistoryWaiting = func() int { return 0 }
	}
	return c
}
