package masters

import (
	"cmp"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
)

var errNoEnsemble = wire.Refused(wire.NotReady, "the metadata servers have not formed a quorum yet")

var errOldClient = wire.Refused(wire.Invalid, "this client is too old for the cluster: use version 0.5.0 or later")

// admit refuses a valid command that must not be logged now.
func (m *Master) admit(c *wire.Command) error {
	if len(c.Written) > wire.MaxRanges {
		return wire.Refused(wire.Invalid, "a command has up to %d written ranges, not %d", wire.MaxRanges, len(c.Written))
	}
	e, l := m.members.ensemble(), m.activeLeader.Load()
	switch {
	case c.Level > topology.MaxLevel:
		return wire.Refused(wire.Unknown, "the request needs feature level %d, and this server supports up to %d: upgrade the servers", c.Level, topology.MaxLevel)
	case c.Op == wire.OpOpenSession && c.Client == nil, c.Op == wire.OpExtend, c.Op == wire.OpClose:
		return errOldClient
	case e == nil:
		return errNoEnsemble
	case l != nil && l.RolledBack():
		return state.ErrRestored
	}
	full, err := m.state.Admit(c, *e)
	if full && awaitsTrash(l, m.state.TrashTotals()) {
		return wire.Refused(wire.NotReady, "the disks of the metadata servers are full, and the trash may free space")
	}
	return err
}

// awaitsTrash reports whether a creation on full metadata disks is to be sent again. Only the leader can tell whether
// the trash helps, so other servers pass it on to that; l is nil there.
func awaitsTrash(l *leader.Leader, all namespace.TrashTotals) bool {
	if l == nil {
		return all.Entries+all.Records > 0
	}
	return l.MayHelpCreation(all)
}

// rejectForeign refuses a request that is meant for another file system.
func rejectForeign(f *topology.Cluster, id uint64) error {
	if id != 0 && f.ID != 0 && id != f.ID {
		return wire.ErrForeign
	}
	return nil
}

// requireOwn is like rejectForeign, but also refuses the request while this cluster is still bootstrapping, or below
// topology.MinLevel.
func (m *Master) requireOwn(id uint64) error {
	f := m.state.Cluster()
	if f.ID == 0 {
		return wire.Refused(wire.NotReady, "this server has no file system yet: see gopherwood ark status")
	}
	return cmp.Or(rejectForeign(&f, id), requireMinLevel(&f))
}

// requireMinLevel makes requests wait until a leader has raised the feature level of old or new metadata. That includes
// those for the topology, because clients of 0.5.0 choose their protocol by it.
func requireMinLevel(f *topology.Cluster) error {
	if f.Level < topology.MinLevel {
		return wire.Refused(wire.NotReady, "the metadata is waiting for a leader to raise its feature level")
	}
	return nil
}

// refuseWhileRestored keeps restored metadata from being read with a certificate whose access may have been withdrawn.
func (m *Master) refuseWhileRestored(r *wire.Request) error {
	switch r.Kind {
	case wire.KindQuery, wire.KindLookups, wire.KindTrash, wire.KindQuotas, wire.KindClients, wire.KindLeases:
	default:
		return nil
	}
	if r.Peer.Key == "" {
		return nil
	}
	e, l := m.members.ensemble(), m.activeLeader.Load()
	if e == nil {
		return errNoEnsemble
	}
	if m.state.IsRestored(*e) || l != nil && l.RolledBack() {
		return state.ErrRestored
	}
	return nil
}

// stamp adds to a valid command what only a server can know.
func stamp(c *wire.Command, from *wire.Peer) {
	if c.Op == wire.OpOpenSession || c.Client != nil || from.Role == wire.RoleReader {
		c.Peer = new(*from)
	}
}

// audit logs an administrator's command before it is proposed.
func (m *Master) audit(c *wire.Command, by *wire.Peer) {
	switch log := m.cfg.Logger; c.Op {
	case wire.OpSetQuota:
		log.Info("an operator is setting a quota", "by", by, "path", c.Path, "bytes", limitText(c.Quota.Bytes), "files", limitText(c.Quota.Files))
	case wire.OpSetCache:
		log.Info("a user is setting the limits of a cache", "by", by, "inode", c.Inode, "limits", *c.Cache)
	case wire.OpDropTrash:
		log.Info("an operator is deleting entries of the trash", "by", by, "entries", len(c.Items))
	case wire.OpEvict:
		for _, s := range m.state.Sessions(c.ID) {
			log.Warn("an operator is evicting a client", "by", by, "session", c.ID, "client", &s.Peer)
		}
	}
}

func limitText(limit *int64) any {
	switch {
	case limit == nil:
		return "unchanged"
	case *limit == 0:
		return "none"
	}
	return *limit
}
