package replica

import (
	"context"
	"log/slog"
	"net"
	"time"

	engine "gopherwood/internal/engine/replica"
)

// Config describes a member. The zero value of every field but Dir and ServerID works.
type Config struct {
	// Dir is the data directory. One process at a time may use it. Required.
	Dir string
	// LogDir holds the Raft log, so that writes wait for a disk of their own; snapshots stay in Dir. A new server uses it. One
	// whose log is in Dir logs a warning until MoveLog has moved it. Start fails if the log is missing from LogDir, or is in
	// another one. Default: Dir.
	LogDir string
	// ServerID is this server's number in the ensemble, 1 to 65535. Required. People see 65535 as 0, in logs and over the
	// admin port, so that it stands for server 0 where servers are numbered from 0.
	ServerID uint16
	// Name names the service, such as "orders-prod": up to 128 bytes of printable text. Servers with different names never
	// connect, and refuse each other's data directories, so a wrong port or path does no harm. A server without a name joins any.
	Name string
	// Version is the highest version of your commands and snapshots that this release supports. Members announce it;
	// see SupportedVersion. Default 0.
	Version uint64
	// Peers are all servers of the ensemble with the addresses that members talk on, this one included. Empty: this
	// server alone. The members follow it: once a majority of the voters has restarted with the same edited list, and
	// the new servers have caught up, the leader makes the change. A list that was not edited changes nothing.
	Peers map[uint16]string
	// ManualMembership leaves it to Reconfigure who votes and observes, whatever Peers says after the first start. Edited
	// addresses still take effect.
	ManualMembership bool
	// Joinable lets other servers join this one although Peers names no other: it listens at its address in Peers, and
	// forms an ensemble of one that grows as Reconfigure says. Without it a server that is alone in Peers stays alone.
	// With an empty directory it bootstraps anew, and stops with ErrFenced when members of its former ensemble reach it.
	Joinable bool
	// Observers are those of Peers that never vote: they follow, serve reads and pass writes on. A server that is one
	// itself joins an ensemble that others have formed.
	Observers []uint16
	// Priority says how much this server is preferred as the leader, from -MaxPriority to MaxPriority. A leader transfers
	// leadership to the voter with the highest priority above its own, once that has kept up for ten election timeouts without
	// a slower disk. A voter with a negative priority leads only if no higher one can, and then hands over after one election
	// timeout. Failover never waits for a preferred server. Default 0.
	Priority int
	// Listen is the address to accept members on. Default: this server's address in Peers.
	Listen string
	// Listener, if not nil, is used in Listen's place and becomes the replica's to close.
	Listener net.Listener

	// Dial connects to another member, always at its listed address. Default: TCP, which also tries the IP address that a
	// member connects from, so that a stale DNS answer does not delay it.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// TLS protects the connections between members; nil: they are plain.
	TLS *TLS
	// Tick is the step of logical time. Default 20 ms. A heartbeat goes out every 5 ticks.
	Tick time.Duration
	// ElectionTimeout is how long the leader may be silent before another is elected; the actual time is drawn between
	// this and twice this. It need not cover slow disks or long round trips, to which elections adapt. Default 50 ticks,
	// which is 1 s; at least 10 ticks.
	ElectionTimeout time.Duration
	// SyncLimit is the slowest log write or round trip that elections and connections adapt to. A member whose disk hangs
	// for ten times as long stops, if the others can serve without it. Default 10 s.
	SyncLimit time.Duration
	// SnapshotBytes is how much log there is before a new snapshot is written, or the size of the last snapshot if that
	// is larger. After a burst of commands a sixteenth of it is enough. For a Durable state machine it is the log between
	// two calls of Flush. Default 64 MiB.
	SnapshotBytes int64
	// RetainSnapshots is how many snapshot files are kept in Dir, for RestoreFile. Default and minimum 2.
	RetainSnapshots int
	// AsyncApply calls the state machine and the waiters on a goroutine of their own, in the same order. Set it if Apply may
	// block or take more than some milliseconds: a slow state machine then holds up Propose, not heartbeats and elections. It
	// costs two goroutine switches per batch. A Durable state machine implies it.
	AsyncApply bool
	// ApplyTimeout is how long one call of the state machine may take. After that Status.Stalled is set, and with AsyncApply a
	// leader ends its Term and transfers leadership to a member that is further ahead. Time during which a Durable
	// state machine's View is being written for another member does not count. Default 5 s.
	ApplyTimeout time.Duration
	// ReadLease lets Sync on the leader return without a message, for 10 ms after a quorum has confirmed it. A new
	// leader then waits 20 ms before it commits. Sync stays linearizable only if no member's clock runs twice as fast as
	// another's, or stands still, as in a paused virtual machine. It takes effect while all members are connected and
	// have it set. Unset it on all members before you go back to a release without it.
	ReadLease bool
	// BatchAppends saves messages and flushes: as the leader, this member sends at once only what a commit waits for, and
	// the rest within 5 ms. Followers that have no commands or reads of their own apply that much later.
	BatchAppends bool
	// BufferedLog makes the log go through the page cache with an fdatasync per batch, rather than past it.
	BufferedLog bool
	// Logger takes what an operator should know. It is called synchronously, so a handler that blocks stalls this
	// member. Default slog.Default().
	Logger *slog.Logger
}

func (c *Config) internal() engine.Config {
	return engine.Config{
		Dir: c.Dir, LogDir: c.LogDir, ServerID: c.ServerID, Name: c.Name, Version: c.Version, Peers: c.Peers,
		ManualMembership: c.ManualMembership, Joinable: c.Joinable, Observers: c.Observers, Priority: c.Priority,
		Listen: c.Listen, Listener: c.Listener, Dial: c.Dial, Tick: c.Tick, ElectionTimeout: c.ElectionTimeout,
		SyncLimit: c.SyncLimit, SnapshotBytes: c.SnapshotBytes, RetainSnapshots: c.RetainSnapshots,
		AsyncApply: c.AsyncApply, ApplyTimeout: c.ApplyTimeout, BufferedLog: c.BufferedLog,
		ReadLease: c.ReadLease, BatchAppends: c.BatchAppends, Logger: c.Logger, TLSFiles: (*engine.TLSFiles)(c.TLS),
	}
}

// TLS protects the connections between members. Each member shows a certificate for its host's name or address, signed
// by an authority in CAFile, and requires one of the others. The files are PEM, and are read again when they change.
type TLS struct {
	CertFile string // this server's certificate chain; it serves for both directions
	KeyFile  string // its private key; empty: in CertFile, too
	CAFile   string // the authorities of the members' certificates
	// AlsoPlain accepts connections without TLS, too; DialPlain connects to other members without TLS. With them an
	// ensemble changes over to TLS one member after the other: set both on all members, then only AlsoPlain on all,
	// then neither.
	AlsoPlain, DialPlain bool
}

// The limits.
const (
	// MaxCommandBytes bounds one command.
	MaxCommandBytes = 4 << 20
	// MaxLogEntries bounds what Replica.Log reads at a time.
	MaxLogEntries = 1000
	// MaxPriority bounds Config.Priority in both directions.
	MaxPriority = 1000
	// MaxTermFloor bounds RestoreConfig.TermFloor, so that terms remain positive as an int64.
	MaxTermFloor = 1 << 62
)
