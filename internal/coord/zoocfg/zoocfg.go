package zoocfg

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/textfile"
)

// maxFileBytes bounds a configuration file.
const maxFileBytes = 1 << 20

// Config is what a file says. What it does not say is zero.
type Config struct {
	DataDir           string
	DataLogDir        string // "" is DataDir
	ClientPort        int
	ClientAddress     string // interface to listen on; "" all
	TickMs            int64
	InitLimit         int // in ticks; only for a migration
	SyncLimit         int // in ticks
	ElectionTimeoutMs int64
	LeaderPriority    int
	EnsembleName      string
	MinSessionMs      int32
	MaxSessionMs      int32
	MaxClientCnxns    int // per address
	MaxCnxns          int // of the server
	MaxFrame          int // jute.maxbuffer, bytes
	Whitelist         []string
	SuperDigest       string
	Security          Security
	ReapMs            int64
	AdminDisabled     bool
	AdminPort         int
	AdminAddress      string
	MetricsPort       int // of ZooKeeper's Prometheus provider
	MetricsAddress    string
	BindRetries       int // of taking the port for the other servers, once a second; -1: no end
	QuorumOnAllIPs    bool
	AdminIdleMs       int64
	AdminURL          string // path of the admin port's commands
	AdminHosts        string // names under which it answers
	AdminIntervalMs   int64  // shortest time between two snapshots over it
	NoAdminSnapshot   bool
	NoAdminRestore    bool
	NoRuntimeMetrics  bool   // /metrics without the figures of the process and its runtime
	ReapPerMinute     int    // container and TTL nodes
	Text              string // of the file itself
	Backlog           int    // of connections that wait to be accepted; 0: the system's
	KeepAlive         bool   // TCP keep-alive on clients' connections
	ReconfigEnabled   bool
	StandaloneOff     bool // standaloneEnabled=false: a reconfig may leave one voter alone
	LocalSessions     bool
	LocalUpgrade      bool   // localSessionsUpgradingEnabled
	ReadOnlyMode      bool   // readonlymode.enabled
	Observer          bool   // peerType
	DataDirMustExist  bool   // it is not made if it is missing
	HandshakeMs       int64  // for a connection to get its session
	Advertise         string // where clients are told to connect to, or "none"
	Follow            string // where clients reach a ZooKeeper ensemble to follow
	RetainSnapshots   int    // snapshot files to keep
	SnapshotBytes     int64  // log that makes a new snapshot
	Secure            Secure
	PathDepth         int           // elements of a path that top talkers go by
	ForwardedFor      bool          // the admin port believes X-Forwarded-For
	EnsembleNames     []string      // that clients may ask for by the scheme ensemble
	Servers           []member.Line // by id
	MyID              uint64        // of the myid file
	HasMyID           bool          // there is one
	EnforceQuota      bool
	KeeperExtensions  bool
	MemorySystemError bool // memoryLimitError is SYSTEMERROR
	Throttle          Throttle
	History           History
	dynamicConfigFile string
	quorum            hierarchy
	Prometheus        bool            // metricsProvider.className names ZooKeeper's class for Prometheus
	given             map[string]bool // keys

	// Of the key that is being read.
	strict bool   // ZooKeeper ends if it can't read the value
	whole  bool   // it restricts something, so a value that is not understood is refused
	remark string // what to say of a value that is taken all the same

	// System are all system properties, for the ${name} of a JAAS file.
	System map[string]string
	// Properties are system properties of the environment that mean nothing here.
	Properties []string
	// Warnings are sentences about lines that do something else than whoever wrote them may believe.
	Warnings []string
	// Ignored are keys of ZooKeeper that do nothing here (Why says why); Unknown are those that nobody knows.
	Ignored, Unknown []string
}

// Throttle is how much clients may do at a time. Zero is the default of each.
type Throttle struct {
	Tokens, FillTimeMs, FillCount, FreezeMs   int
	DropIncrease, DropDecrease, DecreaseRatio float64
	Weighted                                  bool
	NewWeight, RenewWeight, LocalWeight       int
	GlobalOutstanding, MaxRequests, OpWaitMs  int
	LargeThreshold, LargeMaxBytes             int
}

// Error is a mistake in a configuration, as one sentence.
type Error struct {
	File string
	Line int    // 0: the file as a whole
	Text string // names the key and what would be right
}

// Error is "file:line: text".
func (e *Error) Error() string {
	if e.Line == 0 {
		return e.File + ": " + e.Text
	}
	return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Text)
}

// Load reads a zoo.cfg, the file that its dynamicConfigFile names, and the myid file. The error is an *Error.
func Load(path string) (*Config, error) {
	return LoadWith(path, func(string) string { return "" })
}

// LoadWith is Load with the system properties that ZooKeeper's scripts would start Java with: from the environment, and
// from the shell files beside the zoo.cfg. Without a path there is the environment alone.
func LoadWith(path string, getenv func(string) string) (*Config, error) {
	c := &Config{}
	if path == "" {
		return c, c.takeEnvironment(getenv, "")
	}
	if err := c.read(path, false); err != nil {
		return nil, err
	}
	if err := c.takeEnvironment(getenv, filepath.Dir(path)); err != nil {
		return nil, err
	}
	if c.dynamicConfigFile != "" {
		if err := c.read(c.dynamicConfigFile, true); err != nil {
			return nil, err
		}
	}
	c.chooseMetrics()
	slices.SortFunc(c.Servers, func(a, b member.Line) int { return cmp.Compare(a.ID, b.ID) })
	if err := c.readMyID(path); err != nil {
		return nil, err
	}
	return c, c.check(path)
}

// prometheusPort is where ZooKeeper's class for Prometheus serves, if it isn't told.
const prometheusPort = 7000

// chooseMetrics decides on the port for metrics once all keys are known.
func (c *Config) chooseMetrics() {
	switch {
	case c.Prometheus && !c.Has("metricsProvider.httpPort"):
		c.MetricsPort = prometheusPort
	case c.Has("metricsProvider.className") && !c.Prometheus: // another class, which has no port
		c.MetricsPort = 0
	}
}

func (c *Config) read(path string, dynamic bool) error {
	text, err := textfile.Read(path, maxFileBytes)
	if err != nil {
		return unreadable(path, "the configuration file", "give the path of a zoo.cfg", err)
	}
	if !dynamic {
		c.Text = text
	}
	all := properties(text)
	for i, p := range all {
		repeated := slices.ContainsFunc(all[i+1:], func(later property) bool { return later.key == p.key })
		if repeated && p.key != historyExcludeKey {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s is set twice; the last line applies", p.key))
			continue
		}
		if base, ok := strings.CutSuffix(p.key, ".protocol"); ok && slices.ContainsFunc(all, func(o property) bool { return o.key == base+".enabledProtocols" }) {
			continue // ZooKeeper does not read it then
		}
		if err := textfile.Check(p.key + p.value); err != nil {
			return &Error{File: path, Line: p.line, Text: err.Error()}
		}
		if bad := c.set(p, dynamic); bad != "" {
			if err := (&Error{File: path, Line: p.line, Text: bad}); !c.Secure.deferMistake(p.key, err) {
				return err
			}
		}
	}
	return nil
}

// unreadable says that a file can't be read and what to do.
func unreadable(file, what, remedy string, err error) *Error {
	if errors.Is(err, fs.ErrPermission) {
		remedy = "make it readable for the server's user"
	}
	return &Error{File: file, Text: fmt.Sprintf("%s cannot be read (%v); %s", what, err, remedy)}
}

// readMyID reads dataDir/myid. A file that is not there is no mistake as long as the id comes from elsewhere.
func (c *Config) readMyID(path string) error {
	if c.DataDir == "" {
		return nil
	}
	file := filepath.Join(c.DataDir, "myid")
	text, err := textfile.Read(file, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return unreadable(file, "myid", "it holds the server ID", err)
	}
	text, _, _ = strings.Cut(strings.TrimSpace(text), "\n") // the rest is a remark, as in ZooKeeper
	id, ok := member.ParseNumber(strings.TrimSpace(text))
	if !ok {
		return &Error{File: file, Text: fmt.Sprintf("myid holds %q; it must hold the server ID, from 0 to 65534", text)}
	}
	c.MyID, c.HasMyID = id, true
	return nil
}

// check looks at keys that depend on each other.
func (c *Config) check(path string) error {
	switch {
	case c.DataDir == "":
		return &Error{File: path, Text: "dataDir is missing; add a line such as dataDir=/var/lib/gopherwood"}
	case c.Secure.Address != "" && c.Secure.Port == 0:
		return &Error{File: path, Text: "secureClientPortAddress is set without secureClientPort; add the port, or remove the address"}
	case c.MinSessionMs > 0 && c.MaxSessionMs > 0 && c.MinSessionMs > c.MaxSessionMs:
		return &Error{File: path, Text: fmt.Sprintf("minSessionTimeout=%d is above maxSessionTimeout=%d; lower the first or raise the second", c.MinSessionMs, c.MaxSessionMs)}
	}
	if bad := cmp.Or(c.quorum.check(c.Servers), c.Security.Quorum.check()); bad != "" {
		return &Error{File: path, Text: bad}
	}
	for i := 1; i < len(c.Servers); i++ {
		if c.Servers[i].ID == c.Servers[i-1].ID {
			return &Error{File: path, Text: fmt.Sprintf("server.%d is listed twice; keep one line per server", c.Servers[i].ID)}
		}
		if k := slices.IndexFunc(c.Servers[:i], func(s member.Line) bool { return s.PeerAddr() == c.Servers[i].PeerAddr() }); k >= 0 {
			return &Error{File: path, Text: fmt.Sprintf("server.%d and server.%d have the same address %s; every server has its own", c.Servers[k].ID, c.Servers[i].ID, c.Servers[i].PeerAddr())}
		}
	}
	return nil
}
