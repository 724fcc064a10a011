package masters

import (
	"fmt"
	"reflect"
	"strings"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// roleFor returns the role that a command needs.
func roleFor(c *wire.Command) wire.Role {
	if c.Op == wire.OpSetLock && c.Lock != nil && c.Lock.Mode == namespace.Exclusive {
		return wire.RoleWriter
	}
	return operations[c.Op].role
}

// stamp adds to a valid command what only a server can know.
func stamp(c *wire.Command, from *wire.Peer) {
	if c.Op == wire.OpOpenSession || c.Client != nil || from.Role == wire.RoleReader {
		c.Peer = new(*from)
	}
}

// Cluster returns the topology according to this server's state.
func Cluster(m *Master) topology.Cluster {
	f, _ := m.state.currentCluster()
	return f
}

// audit logs an administrator's command before it is proposed.
func audit(m *Master, c *wire.Command, by *wire.Peer) {
	switch log := m.cfg.Logger; c.Op {
	case wire.OpSetQuota:
		log.Info("an operator is setting a quota", "by", by, "path", c.Path, "bytes", limitText(c.Quota.Bytes), "files", limitText(c.Quota.Files))
	case wire.OpDropTrash:
		log.Info("an operator is deleting entries of the trash", "by", by, "entries", len(c.Items))
	case wire.OpEvict:
		for _, s := range sessionInfos(m.state, c.ID) {
			log.Warn("an operator is evicting a client", "by", by, "session", c.ID, "client", &s.Peer)
		}
	}
}

// changedSettings lists the settings that differ, with both values.
func changedSettings(before, after topology.Policy) string {
	var changes []string
	for f, now := range reflect.ValueOf(after).Fields() {
		if was := reflect.ValueOf(before).FieldByIndex(f.Index); !was.Equal(now) {
			changes = append(changes, fmt.Sprintf("%s: %v to %v", f.Name, was, now))
		}
	}
	return strings.Join(changes, ", ")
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

// checkSharing refuses a change of the trash or the roles that can't take effect, or that would lock out a server or its author.
func checkSharing(l *leader, f *topology.Cluster, q *wire.ManageRequest, by *wire.Peer) error {
	v := l.m.state.read()
	defer v.release()
	switch {
	case q.TrashMs == nil && q.Roles == nil:
		return nil
	case q.TrashMs != nil && (*q.TrashMs < 0 || *q.TrashMs > topology.MaxTrashMs):
		return refuse("the trash keeps files for up to %d days", topology.MaxTrashMs/topology.DefaultTrashMs)
	case q.TrashMs != nil && v.dirNames().Pending():
		return errNaming
	case q.Roles == nil || !*q.Roles:
		return nil
	case by.Role < wire.RoleAdmin:
		return refuse("roles can only be turned on over TLS, with a certificate that has the role admin: see gopherwood ark certs")
	}
	servers := l.listed(f.Servers)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range servers {
		if seen := l.seen[s.ID]; seen == nil || seen.peer.Role != wire.RoleServer {
			return refuse("server %d would be locked out: restart it with a certificate that has the role server, or remove it", s.ID)
		}
	}
	return nil
}
