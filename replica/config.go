package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"gopherwood/internal/engine/admission"
	"gopherwood/internal/engine/background"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/internal/platform/vfs"
)

// The outcomes of a Waiter and the refusals of Propose and Reconfigure. A *NotSyncedError is another.
var (
	// ErrOutcomeUnknown says that the result of a command is not known: either the caller stopped waiting for it, and
	// the command may or may not be applied; or it was applied, but this member got the state in a snapshot from the
	// leader, without the result.
	ErrOutcomeUnknown = node.ErrOutcomeUnknown
	// ErrClosed says that the replica has stopped. A command that was under way may or may not have been applied, or be
	// applied later.
	ErrClosed = node.ErrClosed
	// ErrBusy says that a bound is reached, or that Do gave up before it had sent its command: the command is not applied, and never will be.
	ErrBusy = node.ErrBusy
	// ErrReconfigInProgress says that an earlier change of members is not complete.
	ErrReconfigInProgress = node.ErrReconfigInProgress
	// ErrNoVoters says that the new ensemble would have no voter.
	ErrNoVoters = node.ErrNoVoters
	// ErrTwice says that the new ensemble names a server twice.
	ErrTwice = node.ErrTwice
)

// NotSyncedError says which servers of a new ensemble are not there, or not up to date.
type NotSyncedError struct{ Servers []uint16 }

// Error names them.
func (e *NotSyncedError) Error() string {
	return fmt.Sprintf("replica: servers %d are not connected or not up to date; start them and let them catch up first", member.Numbers(e.Servers))
}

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
	// Strangers, if not nil, is offered each connection to Listen that does not begin as another server's, with its first bytes,
	// which it reads again. true: it has served the connection to its end.
	Strangers func(conn net.Conn, first []byte) (taken bool)
	// StrangerTimeout, if not nil, says how long a connection to Listen may stay silent before its first bytes. It is at least
	// 5 s.
	StrangerTimeout func() time.Duration

	// ownPort: Listen has the port that the others know, and so goes with it when a reconfiguration changes that.
	ownPort bool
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
	// BufferedLog makes the log go through the page cache with an fdatasync per batch, rather than past it.
	BufferedLog bool
	// Observer, if not nil, is told how long the stages of commands take.
	Observer Observer
	// Logger takes what an operator should know. It is called synchronously, so a handler that blocks stalls this
	// member. Default slog.Default().
	Logger *slog.Logger

	fs      vfs.FS          // nil: the operating system's; tests of this package have others
	program string          // see RunAs
	login   *peer.Login     // see LogInWith
	memory  memlimit.Plan   // see FitInto
	sources []*certs.Source // see ReportCertificates

	background *background.Flusher // see FlushIn
	evidence   *admission.Evidence // nil: none
}

// RunAs is how the gopherwood program tells its own kinds of servers apart. Its argument can't be made outside this module.
func (c *Config) RunAs(s peer.Service) { c.program, c.Name = s.Program, s.Name }

// LogInWith is how the gopherwood program has its servers authenticate with SASL. Its argument can't be made outside this module.
func (c *Config) LogInWith(l *peer.Login) { c.login = l }

// FitInto is how the gopherwood program bounds buffers under a memory limit. Its argument can't be made outside this module.
func (c *Config) FitInto(p memlimit.Plan) { c.memory = p }

// JoinOnly is how the gopherwood program keeps a server with an empty directory from bootstrapping an ensemble. Its
// argument can't be made outside this module.
func (c *Config) JoinOnly(e *admission.Evidence) { c.evidence = e }

// FlushIn is how the gopherwood program flushes its databases while commands are applied. Its argument can't be made outside this module.
func (c *Config) FlushIn(b *background.Flusher) { c.background = b }

func (c *Config) service() peer.Service {
	return peer.Service{Program: cmp.Or(c.program, "replica"), Name: c.Name}
}

// KeepOn has the data directory be on another file system than the machine's: the tests of this module have some that lose power.
// Its argument can't be made outside this module.
func (c *Config) KeepOn(fs vfs.FS) { c.fs = fs }

func (c *Config) validate() error {
	if c.Dir == "" {
		return errors.New("replica: Dir is required")
	}
	if c.ServerID == 0 {
		return errors.New("replica: ServerID is required, 1 to 65535")
	}
	if err := peer.CheckName(c.Name); err != nil {
		return fmt.Errorf("replica: Name %w", err)
	}
	if c.Priority < -MaxPriority || c.Priority > MaxPriority {
		return fmt.Errorf("replica: Priority %d is not between %d and %d", c.Priority, -MaxPriority, MaxPriority)
	}
	if _, ok := c.Peers[c.ServerID]; len(c.Peers) > 0 && !ok {
		return fmt.Errorf("replica: Peers does not include this server (ID %d)", member.Number(c.ServerID))
	}
	for _, o := range c.Observers {
		if _, ok := c.Peers[o]; !ok {
			return fmt.Errorf("replica: server %d is in Observers, but not in Peers", member.Number(o))
		}
	}
	if len(c.Peers) > 0 && c.voters() == 0 {
		return errors.New("replica: every server is an observer; an ensemble needs at least one voter")
	}
	if _, ok := c.Peers[0]; ok {
		return errors.New("replica: Peers has a server 0; ids are 1 to 65535")
	}
	if c.Joinable && len(c.Peers) == 0 {
		return errors.New("replica: Joinable needs this server's own address in Peers")
	}
	if c.Tick < 0 || c.SnapshotBytes < 0 {
		return fmt.Errorf("replica: Tick %v and SnapshotBytes %d must not be negative", c.Tick, c.SnapshotBytes)
	}
	if c.ApplyTimeout < 0 {
		return fmt.Errorf("replica: ApplyTimeout %v must not be negative", c.ApplyTimeout)
	}
	c.ApplyTimeout = cmp.Or(c.ApplyTimeout, defaultApplyTimeout)
	own := c.Peers[c.ServerID]
	if c.Listen == "" {
		c.Listen = own
	}
	c.ownPort = c.Listener == nil && portOf(c.Listen) == portOf(own)
	c.Tick = cmp.Or(c.Tick, defaultTick)
	c.ElectionTimeout, c.SyncLimit = cmp.Or(c.ElectionTimeout, defaultElectionTicks*c.Tick), cmp.Or(c.SyncLimit, defaultSyncLimit)
	if c.ElectionTimeout < minElectionTicks*c.Tick || c.SyncLimit < 0 {
		return fmt.Errorf("replica: ElectionTimeout %v must be at least %v (%d ticks), and SyncLimit %v must not be negative",
			c.ElectionTimeout, minElectionTicks*c.Tick, minElectionTicks, c.SyncLimit)
	}
	if c.fs == nil {
		c.fs = vfs.OS()
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return nil
}

// alone says that no other server is expected, ever.
func (c *Config) alone() bool { return len(c.Peers) <= 1 && !c.Joinable }

// applyTimeoutTicks has one more, because a call begins between two ticks.
func (c *Config) applyTimeoutTicks() int { return int(max(c.ApplyTimeout/c.Tick, 1)) + 1 }

// timers sets the node's timeouts.
func (c *Config) timers(n *node.Config) {
	n.TickUs, n.ElectionTicks, n.SyncLimitTicks = max(c.Tick.Microseconds(), 1), int(c.ElectionTimeout/c.Tick), int(max(c.SyncLimit/c.Tick, 1))
	n.HeartbeatTicks = min(maxHeartbeatTicks, n.ElectionTicks/heartbeatsPerElection)
}

// voters is how many servers form the ensemble.
func (c *Config) voters() int { return max(1, len(c.Peers)) - len(c.Observers) }

func (c *Config) observes(server uint16) bool { return slices.Contains(c.Observers, server) }
