package server

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/server/audit"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/task"
)

// Config is what a server has to know. A zero field means its default; NewServer copies it.
type Config struct {
	ID      uint64        // this server's number, 0 to member.MaxNumber; its low byte is the high one of the session ids that it gives out
	Members []member.Line // the configured ensemble; empty for a server that is alone

	TickMs              int64 // tickTime; 0: 2000
	MinSessionTimeoutMs int32 // 0: two ticks
	MaxSessionTimeoutMs int32 // 0: twenty ticks

	MaxFrame         int                   // longest request (jute.maxbuffer); 0: wire.DefaultMaxFrame
	MaxEntry         int                   // a longer write goes through the log in pieces; 0: DefaultMaxEntry
	PieceBytes       int                   // of which each has so many bytes; 0: DefaultPieceBytes
	MaxConns         int                   // 0: DefaultMaxConns
	MaxConnsPerIP    int                   // maxClientCnxns; 0: no limit
	MaxOutstanding   int                   // 0: DefaultMaxOutstanding
	MaxOutBytes      int                   // 0: DefaultMaxOutBytes
	Memory           admission.MemoryLimit // nil: none
	MaxOutTotal      int64                 // 0: DefaultMaxOutTotal
	MaxInTotal       int64                 // 0: DefaultMaxInTotal
	MaxReplyBytes    int                   // 0: DefaultMaxReplyBytes
	Watches          watch.Options         // bounds of the watch table
	HandshakeTimeout time.Duration         // 0: DefaultHandshakeTimeout
	WriteTimeout     time.Duration         // 0: DefaultWriteTimeout
	ElectionGrace    time.Duration         // 0: DefaultElectionGrace
	ReapInterval     time.Duration         // 0: DefaultReapInterval
	MaxReap          int                   // container and TTL nodes that one look deletes (znode.container.maxPerMinute); 0: DefaultMaxReap
	ReconfigTimeout  time.Duration         // 0: DefaultReconfigTimeout

	ReadOnly          bool      // serve clients that are content with reading while there is no majority (readonlymode.enabled)
	Passwords         Passwords // of new sessions
	LocalSessions     bool      // new sessions are known to this server alone (localSessionsEnabled)
	LocalUpgrade      bool      // and become like any other with their first ephemeral node (localSessionsUpgradingEnabled)
	LinearizableReads bool      // every read waits until this server has caught up with what was acknowledged before it came

	Reconfig      bool // clients may change the ensemble (reconfigEnabled)
	StandaloneOff bool // an ensemble may have one voter, and grow from it (standaloneEnabled=false)

	SuperDigest   string // "user:base64" that makes its user a super user; "" none
	X509SuperUser string // distinguished name that makes who has its certificate a super user; "" none

	// ClientMoved is told, on the loop goroutine, where clients reach this server after a reconfig has said so, also at
	// the start. Nil: nobody is.
	ClientMoved func(addr string)

	// Listed is told, on the loop goroutine, what /zookeeper/config says: once this server has caught up, and at each
	// change from then on. Nil: nobody is.
	Listed func(config string)

	// Changed is told, on the loop goroutine, of each node that was made or deleted, or whose data has changed. deep: its ACL has,
	// so that who may see what is below it may have, too; or, with "/", everything may be another. The path is good until it
	// returns. Nil: nobody is.
	Changed func(path string, deep bool)

	MaxTLSHandshakes int                // handshakes at a time; more are turned away (netty.server.outstandingHandshake.limit). 0: no limit
	Security         Security           // who clients are
	Audit            *audit.Log         // who has changed what; nil: nobody asks. The caller closes it after the server
	Throttle         admission.Throttle // how much they may do at a time

	Journal        *journal.Journal // records the history; nil: none. The caller closes it after the server
	HistoryExclude []string         // subtrees whose data it does not get

	// MemorySystemError refuses writes at the memory limit with SYSTEMERROR instead of QUOTAEXCEEDED
	// (memoryLimitError).
	MemorySystemError bool

	// KeeperExtensions offers ClickHouse Keeper's feature flags 0 to 4 and 64-bit xids (keeperExtensions).
	KeeperExtensions bool

	// EnforceQuota makes the writes of this server's clients fail that would exceed a hard quota (enforceQuota).
	EnforceQuota bool
	// IgnoreQuotaMarks (enforceQuota=false) enforces no hard quota. With neither setting, marked quotas are enforced.
	IgnoreQuotaMarks bool

	ClientAddr   string // "host:port" where clients reach this server, announced to the ensemble; "" is not announced
	NoClientAddr bool   // no server announces one, so /zookeeper/config does not wait for them

	Unobserved  bool          // no times of stages and operations, no top talkers, no slow log
	SlowRequest time.Duration // requests that take so long are logged; 0: none
	TopDepth    int           // elements of a path that top talkers go by (pathStats.maxDepth); 0: DefaultTopDepth

	EnsembleNames []string // a client that proves "ensemble" must name one of them (ensembleAuthName); empty: there is no such scheme

	Log *slog.Logger // nil: slog.Default()

	// Follow is the ZooKeeper ensemble that is the source of truth until a KindLead; nil: none. A server that has data of its own fails
	// (Migration.Failed).
	Follow *follow.Options
	// Rejoin takes the place of a Follow that is nil if the state follows a ZooKeeper nevertheless, or rolls back to one.
	Rejoin *follow.Options

	// Standby is told, on the loop goroutine, whether ZooKeepers may follow this ensemble, or want its vote, also at the start: then
	// they come to ServeZooKeeper, by StandbyDoor. Nil: nobody is told, and none comes.
	Standby     func(may bool)
	StandbyDoor standby.Access

	// Runtime is what the server has of goroutines and time; nil: Go's own. A simulation brings another.
	Runtime task.Runtime

	// Manual leaves out the housekeeping goroutines, for tests that run their rounds themselves. Sessions then expire by
	// the times given to Tick alone.
	Manual bool
}

// withDefaults fills in what is zero.
func (c Config) withDefaults() Config {
	def(&c.TickMs, leadership.DefaultTickMs)
	def(&c.MinSessionTimeoutMs, int32(2*c.TickMs))
	def(&c.MaxSessionTimeoutMs, int32(20*c.TickMs))
	def(&c.MaxFrame, wire.DefaultMaxFrame)
	def(&c.MaxEntry, DefaultMaxEntry)
	def(&c.PieceBytes, DefaultPieceBytes)
	def(&c.MaxConns, DefaultMaxConns)
	def(&c.MaxOutstanding, DefaultMaxOutstanding)
	def(&c.MaxOutBytes, DefaultMaxOutBytes)
	def(&c.MaxOutTotal, DefaultMaxOutTotal)
	def(&c.MaxInTotal, DefaultMaxInTotal)
	def(&c.MaxReplyBytes, DefaultMaxReplyBytes)
	def(&c.HandshakeTimeout, DefaultHandshakeTimeout)
	def(&c.WriteTimeout, DefaultWriteTimeout)
	def(&c.ElectionGrace, DefaultElectionGrace)
	def(&c.ReapInterval, DefaultReapInterval)
	def(&c.MaxReap, DefaultMaxReap)
	def(&c.TopDepth, DefaultTopDepth)
	def(&c.ReconfigTimeout, DefaultReconfigTimeout)
	c.Throttle.WithDefaults()
	def(&c.Log, slog.Default())
	return c
}

func def[T comparable](v *T, value T) {
	*v = cmp.Or(*v, value)
}

// grant is the session timeout of a client that asks for that one.
func (c *Config) grant(timeoutMs int32) int32 {
	return min(max(timeoutMs, c.MinSessionTimeoutMs), c.MaxSessionTimeoutMs)
}

// alone says that the server is no ensemble, and won't be one.
func (c *Config) alone() bool { return len(c.Members) == 0 || len(c.Members) == 1 && !c.StandaloneOff }

// Check returns the error that New would return.
func (c Config) Check() error {
	c = c.withDefaults()
	return c.validate()
}

// validate looks at a Config that has its defaults.
func (c *Config) validate() error {
	switch {
	case c.ID > member.MaxNumber:
		return fmt.Errorf("server: id %d is not between 0 and %d", c.ID, member.MaxNumber)
	case c.TickMs < 1:
		return fmt.Errorf("server: a tick of %d ms is too short; the minimum is 1 ms (tickTime)", c.TickMs)
	case c.MinSessionTimeoutMs < 1 || c.MaxSessionTimeoutMs < c.MinSessionTimeoutMs:
		return fmt.Errorf("server: invalid session timeout range %d to %d ms (minSessionTimeout, maxSessionTimeout)", c.MinSessionTimeoutMs, c.MaxSessionTimeoutMs)
	case c.MaxFrame < 1024 || c.MaxFrame > MaxFrame:
		return fmt.Errorf("server: a maximum request size of %d bytes is outside the range 1024 to %d (jute.maxbuffer)", c.MaxFrame, MaxFrame)
	case c.MaxEntry < 1 || c.MaxEntry > DefaultMaxEntry || c.PieceBytes < 1 || c.PieceBytes > DefaultMaxEntry:
		return fmt.Errorf("server: an entry size of %d bytes or a piece size of %d is outside the range 1 to %d", c.MaxEntry, c.PieceBytes, DefaultMaxEntry)
	case c.MaxConns < 1 || c.MaxConnsPerIP < 0 || c.MaxOutstanding < 1 || c.MaxOutBytes < 1 || c.MaxOutTotal < 1 || c.MaxInTotal < 1 || c.MaxReplyBytes < 1:
		return fmt.Errorf("server: every limit must be at least 1")
	}
	if c.Follow != nil && c.LocalSessions {
		return fmt.Errorf("server: local sessions are not supported while following ZooKeeper (localSessionsEnabled)")
	}
	return c.Security.validate()
}

// Self is this server's entry in Members, or nil.
func (c *Config) Self() *member.Line {
	i := slices.IndexFunc(c.Members, func(m member.Line) bool { return m.ID == c.ID })
	if i < 0 {
		return nil
	}
	return &c.Members[i]
}
