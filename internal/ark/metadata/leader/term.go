package leader

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/vfs"
)

// Replica is what a leader needs of Raft. *replica.Replica implements it.
type Replica interface {
	Propose(command []byte, w replica.Waiter) error
	Do(ctx context.Context, command []byte) (any, error)
	SyncProposals(ctx context.Context) error
	Status() replica.Status
	ServerID() uint16
	TransferLeadershipTo(ctx context.Context, server uint16) error
	Backup(ctx context.Context, w io.Writer) (offline.BackupInfo, error)
}

// Storage reaches the storage servers.
type Storage interface {
	// Call sends a request to the server of a target; see wire.Link.Call.
	Call(ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte) (int, error)
	Link(addr string) *wire.Link
}

// Config is what a Leader is given. masters.Config explains the settings, and has their defaults.
type Config struct {
	Term     uint64
	Ensemble state.Ensemble
	State    *state.State
	Replica  Replica
	Storage  Storage
	Voters   func() []uint16 // the IDs of the metadata servers; it does not wait
	History  *History

	AwaitRelease func(context.Context, []namespace.HeldLease) error // returns when recalled leases have ended

	Logger *slog.Logger

	ServerID uint16
	Peers    map[uint16]string // the configured metadata servers
	FS       vfs.FS
	Dir      string        // of the Raft log
	TLS      *certs.Source // nil: none

	Servers, Copies, MinCopies, ChainsPerDisk int
	KeepRemoved, Trash, Quarantine            time.Duration
}

// term is what all tasks of a leader share: the settings, the state, and the means to propose commands. It
// implements settle.Backend.
type term struct {
	Storage
	ctx   context.Context // ends with the term
	cfg   Config
	state *state.State
	log   *slog.Logger
	began time.Time
	awake awakeClock

	// rolledBack is set when the state is older than the disks. Nothing is decided until a new epoch has begun.
	rolledBack atomic.Bool
}

// RolledBack reports whether the state is older than the disks, and awaits a new epoch.
func (t *term) RolledBack() bool { return t.rolledBack.Load() }

// Cluster returns the topology.
func (t *term) Cluster() topology.Cluster { return t.state.Cluster() }

// now returns the coordinator's time: milliseconds for which this leader has been running.
func (t *term) now() int64 { return t.awake.now().Milliseconds() }

// propose proposes a command without waiting. It has no effect if it is committed in another term.
func (t *term) propose(c *wire.Command) {
	data, err := t.encode(c)
	if err != nil {
		t.log.Error("a metadata command was not proposed; report this as a bug", "error", err)
		return
	}
	_ = t.cfg.Replica.Propose(data, nil) // an error means that the replica is stopping
}

// encode prepares one of the leader's own commands. Servers that don't know an operation stop when they meet it, so it
// must not be logged before its feature level. A command that raises the level declares it.
func (t *term) encode(c *wire.Command) ([]byte, error) {
	f := t.state.Cluster()
	c.Level = max(c.Level, f.Level)
	if !state.IsLeaderOp(c.Op) || c.NeededLevel() > c.Level {
		return nil, fmt.Errorf("the leader may not send command %d at feature level %d", c.Op, f.Level)
	}
	c.Term = t.cfg.Term
	return codec.Append(nil, c), nil
}

// Do is like propose, but waits for the result.
func (t *term) Do(ctx context.Context, c *wire.Command) (*wire.Result, error) {
	data, err := t.encode(c)
	if err != nil {
		return nil, err
	}
	d, err := t.cfg.Replica.Do(ctx, data)
	if err != nil {
		return nil, err
	}
	done := d.(*wire.Result)
	if done.Text != "" {
		return nil, errors.New(done.Text)
	}
	return done, nil
}

// proposeChains proposes the chain versions that the coordinator has produced.
func (t *term) proposeChains(next []topology.Chain) {
	for i := range next {
		t.log.Debug("chain changed", "chain", next[i].ID, "version", next[i].Version, "members", next[i].Members)
	}
	for batch := range slices.Chunk(next, maxChainUpdates) {
		t.propose(&wire.Command{Op: wire.OpUpdateChains, Next: batch})
	}
}

// quarantineEnd returns until when the trash from before an epoch is kept; zero if that has passed.
func (t *term) quarantineEnd(epoch uint64) time.Time {
	began, period := time.Unix(int64(epoch), 0), t.cfg.Quarantine
	if epoch == 0 || t.state.Clock().HasPassed(t.state.Clock().Credible(began), period) {
		return time.Time{}
	}
	return began.Add(period)
}

// Purge removes all chunks of the given files from a chain.
func (t *term) Purge(ctx context.Context, chain uint32, files []namespace.Inode) error {
	f := t.state.Cluster()
	c, q := &f.Chains[chain], &wire.PurgeRequest{Chain: chain, Inodes: files, FileSystem: f.ID}
	if !c.Writable() {
		return fmt.Errorf("chain %d is not writable", chain)
	}
	ctx, cancel := context.WithTimeout(ctx, purgeTimeout)
	defer cancel()
	_, err := t.cfg.Storage.Call(ctx, c.Head(), wire.KindPurge, q, nil, nil, nil)
	return err
}
