package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"time"

	"gopherwood/internal/engine/background"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/internal/platform/vfs"
)

// The outcomes of a Waiter, and the refusals of Propose and Reconfigure.
var (
	ErrOutcomeUnknown     = node.ErrOutcomeUnknown
	ErrClosed             = node.ErrClosed
	ErrBusy               = node.ErrBusy
	ErrReconfigInProgress = node.ErrReconfigInProgress
)

// NotSyncedError says which servers of a new ensemble are not there, or not up to date.
type NotSyncedError = node.NotSyncedError

// Config describes a member. The public replica.Config documents the fields of the first group.
type Config struct {
	Dir, LogDir      string
	ServerID         uint16
	Name             string
	Version          uint64
	Peers            map[uint16]string
	ManualMembership bool
	Joinable         bool
	Observers        []uint16
	Priority         int
	Listen           string
	Listener         net.Listener
	Dial             func(ctx context.Context, addr string) (net.Conn, error)
	Tick             time.Duration
	ElectionTimeout  time.Duration
	SyncLimit        time.Duration
	SnapshotBytes    int64
	RetainSnapshots  int
	AsyncApply       bool
	ApplyTimeout     time.Duration
	BufferedLog      bool
	Logger           *slog.Logger

	// Strangers, if not nil, is offered each connection to Listen that does not begin as another server's, with its
	// first bytes, which it reads again. It returns true if it has served the connection to its end.
	Strangers func(conn net.Conn, first []byte) (taken bool)
	// StrangerTimeout, if not nil, says how long a connection to Listen may stay silent at first. It is at least 5 s.
	StrangerTimeout func() time.Duration

	TLS          *peer.TLS           // nil: plain connections, unless TLSFiles is set
	TLSFiles     *TLSFiles           // that the replica reads and watches itself
	Certificates []*certs.Source     // of the service's other connections, for Replica.Certificates
	Login        *peer.Login         // nil: members do not authenticate with SASL
	Program      string              // tells Gopherwood's kinds of servers apart; default "replica"
	FS           vfs.FS              // nil: the operating system's
	Memory       memlimit.Plan       // bounds the buffers
	Background   *background.Flusher // flushes a Durable state machine while commands are applied; may be nil
	ReadLease    bool                // see node.Leased; it also lets Sync use the lease
	BatchAppends bool                // see node.Config
	MayIdle      func() bool         // see node.Config
	Evidence     *datadir.Evidence   // of an earlier ensemble, so that an empty directory only joins; may be nil
	Observer     meter.Observer      // is told how long the stages of commands take; may be nil

	ownPort bool // Listen has the port that the others know, and so follows a reconfiguration that changes it
}

func (c *Config) service() peer.Service {
	return peer.Service{Program: cmp.Or(c.Program, "replica"), Name: c.Name}
}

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
	if c.Priority < -node.MaxPriority || c.Priority > node.MaxPriority {
		return fmt.Errorf("replica: Priority %d is not between %d and %d", c.Priority, -node.MaxPriority, node.MaxPriority)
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
	c.Listen = cmp.Or(c.Listen, own)
	c.ownPort = c.Listener == nil && portOf(c.Listen) == portOf(own)
	c.Tick = cmp.Or(c.Tick, defaultTick)
	c.ElectionTimeout, c.SyncLimit = cmp.Or(c.ElectionTimeout, defaultElectionTicks*c.Tick), cmp.Or(c.SyncLimit, defaultSyncLimit)
	if c.ElectionTimeout < minElectionTicks*c.Tick || c.SyncLimit < 0 {
		return fmt.Errorf("replica: ElectionTimeout %v must be at least %v (%d ticks), and SyncLimit %v must not be negative",
			c.ElectionTimeout, minElectionTicks*c.Tick, minElectionTicks, c.SyncLimit)
	}
	if c.FS == nil {
		c.FS = vfs.OS()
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

// members are the configured servers in the order of their IDs, without raft ids.
func (c *Config) members() (all []Member) {
	for _, server := range slices.Sorted(maps.Keys(c.Peers)) {
		all = append(all, Member{ServerID: server, PeerAddr: c.Peers[server], Observer: c.observes(server)})
	}
	return all
}
