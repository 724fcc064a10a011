package state

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
)

// A command keeps the meaning that it had when it was logged. That depends on the cluster's feature level, in logs from
// before version 0.5.0, and on the level that the command declares, which is low also from clients of 0.5.0. This file
// has every such difference from the handlers.

// The feature levels below topology.MinLevel; see docs/format/ark-masters.md.
const (
	levelInitial uint16 = iota // of version 0.2.0
	levelIntegrity
	levelElastic
	levelPOSIX // of version 0.3.0
	levelBuffered
	levelBatched
	levelDatabase
	levelSmallFiles
	levelSharing // of version 0.4.0
	levelRecovery
)

// Results for clients that know nothing of truncation. Sessions store them, so their texts are fixed.
var (
	errTruncated = errors.New("another client has truncated the file, so that what was written since it was opened " +
		"may be lost: open it again")
	errTrimming = errors.New("another client is truncating the file: try again")
)

// doAsLogged is txn.do for a command of any level.
func (t txn) doAsLogged(c *wire.Command) *wire.Result {
	if err := t.translate(c); err != nil {
		return err
	}
	d := t.do(c)
	t.dropLaterFields(c, d)
	if d.Error == namespace.OverQuota {
		d.Text = d.Error.Error()
	}
	return d
}

// translate makes a command mean today what it meant at its level. It returns the result of one that failed then.
func (t txn) translate(c *wire.Command) *wire.Result {
	switch {
	case c.Op == wire.OpRegisterServer && t.cluster.Level == levelInitial:
		if err := t.numberDisks(c.Server.Disks); err != nil {
			return &wire.Result{Text: err.Error(), FileSystem: t.cluster.ID}
		}
	case c.Op == wire.OpOpen && c.Level < levelPOSIX:
		if a, err := t.find(c.Path); err == nil && a.TrimTo != 0 {
			return reply(a, errTrimming)
		}
	case c.Op == wire.OpCreate, c.Op == wire.OpCreateTemp && c.Level < topology.LevelLeases:
		c.Inode = 0
	case c.Op == wire.OpLinkAt && c.Level < levelBatched:
		c.Replace = false
	case c.Op == wire.OpUpgrade && c.Level < levelSharing:
		c.Until = t.cluster.Policy.TrashMs
	case c.Op == wire.OpRestore && c.Level < levelRecovery:
		c.Replace, c.All = false, false
	}
	if c.Level < levelRecovery && t.cluster.Level >= levelRecovery {
		c.Flags &^= wire.Delegate
	}
	return nil
}

// numberDisks numbers new disks as the initial level did, which refused numbers that it had not assigned.
func (t txn) numberDisks(disks []uint64) error {
	if len(disks) > topology.MaxDisks {
		return topology.ErrDiskCount
	}
	for i, n := range disks {
		if n > t.cluster.Disks {
			return errors.New("the disk belongs to another file system")
		}
		if n == 0 {
			t.cluster.Disks++
			disks[i] = t.cluster.Disks
		}
	}
	return nil
}

// dropLaterFields clears what a handler has set in the state and in the result, but their level did not have.
func (t txn) dropLaterFields(c *wire.Command, d *wire.Result) {
	level := t.cluster.Level
	if level < levelIntegrity {
		t.lineage.Changes, t.lineage.MaxLeadMs = 0, 0
	}
	if s := t.sessions[cmp.Or(d.Session, c.Session)]; s != nil && level < levelPOSIX {
		s.Lease, d.Lease = 0, 0
	}
	if level < levelBuffered {
		t.lineage.WrittenBy, t.lineage.Generation = 0, 0
	}
	if min(level, c.Level) < levelBuffered {
		d.After = 0
	}
	if level < levelRecovery {
		t.cluster.Denied = nil
	}
}

// newTxnAsLogged is newTxn. Earlier levels take the times of files from the log, whose time can stand still.
func newTxnAsLogged(s *State, c *replica.Command) txn {
	recovers := s.cluster.Level >= levelRecovery
	namespace.RecoveryOf(s.names).Enable(recovers)
	if !recovers {
		return txn{State: s, now: c.TimeMs}
	}
	return newTxn(s, c)
}

// tracksLineage reports whether identifiers and chain versions follow the time, and files record their writes.
func (v *value) tracksLineage() bool { return v.cluster.Level >= levelIntegrity }

// fencesWriters reports whether sessions have write leases and pins.
func (v *value) fencesWriters() bool { return v.cluster.Level >= levelPOSIX }

// recordsDirNames reports whether the namespace has namespace.DirNames.
func (v *value) recordsDirNames() bool { return v.cluster.Level >= levelSharing }

// recordsReach reports whether files have namespace.Attr.Reach.
func (v *value) recordsReach() bool { return v.cluster.Level >= topology.MinLevel }

// isStriped reports whether new files get the table of all chains.
func isStriped(f *topology.Cluster) bool { return f.Level >= topology.MinLevel && f.Striped() }

// declaresPOSIX reports whether a command's sender knows pins, and expects all attributes.
func declaresPOSIX(c *wire.Command) bool { return c.Level >= levelPOSIX }

// opensForChunks reports whether a command opens a file for a client that knows no inline data.
func opensForChunks(c *wire.Command) bool { return c.Op == wire.OpOpen && c.Level < levelSmallFiles }

// forgetLimit returns how much of the garbage a new epoch forgets.
func (v *value) forgetLimit() int {
	if v.cluster.Level < levelDatabase {
		return math.MaxInt
	}
	return forgetBatch
}

// removalTime returns the time that the trash records for a command.
func (t txn) removalTime(c *wire.Command) int64 {
	if t.cluster.Level < levelRecovery {
		return cmp.Or(c.Clock, t.now)
	}
	return t.now
}

// layoutAsLogged is State.layout. The first two levels use the tables in turn, and the initial one avoids no chain.
func (s *State) layoutAsLogged() namespace.Layout {
	if level := s.cluster.Level; level >= levelElastic || level == levelIntegrity && len(s.layoutChoices()) > 0 {
		return s.layout()
	}
	tables := uint64(len(s.cluster.Tables))
	table := s.files % tables
	chains := uint64(len(s.cluster.Tables[table].Chains))
	return namespace.Layout{
		Table: uint32(table), ChunkBytes: s.cfg.ChunkBytes,
		First: uint32(s.files / tables % chains), Stripe: uint32(min(chains, namespace.MaxStripe)),
	}
}

// statWithoutPins finds an inode for a sender that knows no pins: only while it has a name or a writer.
func (v *value) statWithoutPins(id namespace.Inode) (namespace.Attr, error) {
	a, err := v.names.Stat(id)
	if err == nil && a.ID != namespace.Root && a.Nlink == 0 && a.Open == 0 {
		return namespace.Attr{}, namespace.NotFound
	}
	return a, err
}

// extend raises a file's length, unless it was truncated since the client opened it. It also closes the file for
// wire.OpClose.
func (t txn) extend(c *wire.Command) *wire.Result {
	a, err := t.names.Extend(t.now, c.Inode, c.Length, c.Truncations)
	if err == nil && c.Op == wire.OpClose {
		err = t.contents().Close(sessionOf(c), c.Inode)
	}
	truncated := a.Truncations != c.Truncations
	if err == nil && truncated && c.Length > 0 && t.cluster.Level >= levelPOSIX {
		err = errTruncated
	}
	if err != nil || truncated || t.cluster.Level < levelIntegrity {
		return reply(a, err)
	}
	if t.cluster.Level >= levelPOSIX {
		t.contents().Edited(c.Inode)
	}
	for _, r := range c.Written {
		t.written().Add(c.Inode, r)
	}
	return reply(a, nil)
}

// createTables makes a chain table of each run of chains whose heads have the same disk index on their servers.
func (t txn) createTables(c *wire.Command) *wire.Result {
	for chains := c.Chains; len(chains) > 0; {
		n := slices.IndexFunc(chains, func(slots []topology.Slot) bool { return slots[0].Disk() != chains[0][0].Disk() })
		if n < 0 {
			n = len(chains)
		}
		if err := t.cluster.Bootstrap(chains[:n]); err != nil {
			return &wire.Result{Text: err.Error()}
		}
		chains = chains[n:]
	}
	return &wire.Result{}
}

func (t txn) updateChain(c *wire.Command) *wire.Result {
	return t.updateChains(&wire.Command{Next: []topology.Chain{*c.Chain}})
}
