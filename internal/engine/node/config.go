package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"gopherwood/internal/platform/member"
)

// Config is what a Node is made of. It is copied.
type Config struct {
	// RaftID is this incarnation of the server. Required.
	RaftID member.ID
	// Origin is this process's origin stream: of the same server, and higher than at every earlier start. Required.
	Origin member.ID
	// TickUs is the time between two calls of Node.Tick, in microseconds. Default 20 ms.
	TickUs int64
	// SyncLimitTicks bounds how slow a disk or a link is taken to be when timeouts are adapted to it. Default 500.
	SyncLimitTicks int
	// ElectionTicks is raft's election timeout; the real one is drawn between this and twice this. Default 50.
	ElectionTicks int
	// HeartbeatTicks is the time between the leader's heartbeats, less than ElectionTicks. Default 5.
	HeartbeatTicks int
	// Inflight is how many batches the leader has in flight before it waits for the first to be applied, unless much
	// has gathered meanwhile, or the first is slow. Few make large batches. Default 1.
	Inflight int
	// InflightBytes lowers the bound on entries that the leader has sent to a follower without an acknowledgement.
	InflightBytes int64
	// SnapshotBytes is how much log there is before a new snapshot is written, or the size of the last snapshot if that
	// is larger. After a burst of commands a sixteenth of it is enough. Default 64 MiB.
	SnapshotBytes int64
	// Loading says that the state machine is yet to load the newest snapshot; see Node.Loaded. Not with Durable.
	Loading bool
	// KeepBytes is how much log behind a snapshot is kept for a member that lags or is away. Default 256 MiB,
	// which is some seconds of the heaviest load.
	KeepBytes int64
	// Priority says how much this member is preferred as the leader (priority.go). Default 0.
	Priority int
	// Application is announced to the other members.
	Application Application
	// Hold keeps the node from taking commands and barriers for as long as no other member has voted; see Populate.
	Hold bool
	// ReadLeases makes this member wait out earlier leaders' leases when it is elected; see Leased.
	ReadLeases bool
	// BatchAppends lets this member, as the leader, delay the appends that no commit waits for; see delayer.
	BatchAppends bool
	// MayIdle, if not nil, reports whether the state machine can get its next ticks late; see Node.IdleTicks.
	MayIdle func() bool
	// Applier, if not nil, runs the state machine beside the node.
	Applier Applier
	// ApplyTimeoutTicks is how long the Applier may make no progress before a leader steps down. Default 250.
	ApplyTimeoutTicks int
	// Durable, if not nil, keeps the state machine's state on disk. It needs an Applier.
	Durable Durable
	// Background says that Durable buffers its commits, and is flushed by the Host before it writes a checkpoint.
	Background bool
	// Ensemble goes into Durable's marks.
	Ensemble uint64
	// Resume is where Durable's state is, from Stored.Resume; nil: at the newest snapshot.
	Resume *Mark
	// Interrupted, if not nil, is asked before each command that the node applies itself. After true the node applies
	// nothing more, and the owner stops it.
	Interrupted func() bool
	// SnapshotLost, if not nil, reports once that the newest snapshot's file is gone. The node then writes another.
	SnapshotLost func() bool
	// Logger takes what an operator should know. Default: nothing.
	Logger *slog.Logger
}

func (c *Config) fill() error {
	if c.RaftID == 0 || c.Origin == 0 {
		return errors.New("node: RaftID and Origin are required")
	}
	if c.RaftID.Server() != c.Origin.Server() {
		return fmt.Errorf("node: origin %x does not belong to server %d", c.Origin, c.RaftID.Number())
	}
	if c.Durable != nil && c.Applier == nil {
		return errors.New("node: Durable needs an Applier")
	}
	c.SetDefaults()
	return nil
}

// SetDefaults fills in the optional fields that are zero.
func (c *Config) SetDefaults() {
	c.ApplyTimeoutTicks = cmp.Or(c.ApplyTimeoutTicks, 250)
	c.TickUs = cmp.Or(c.TickUs, 20_000)
	c.SyncLimitTicks = cmp.Or(c.SyncLimitTicks, 500)
	c.ElectionTicks = cmp.Or(c.ElectionTicks, 50)
	c.HeartbeatTicks = cmp.Or(c.HeartbeatTicks, 5)
	c.Inflight = cmp.Or(c.Inflight, defaultInflight)
	c.InflightBytes = cmp.Or(c.InflightBytes, raftMaxInflightBytes)
	c.InflightBytes = min(max(c.InflightBytes, raftMaxSizePerMsg), raftMaxInflightBytes)
	c.SnapshotBytes = cmp.Or(c.SnapshotBytes, 64<<20)
	c.KeepBytes = cmp.Or(c.KeepBytes, 256<<20)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
}
