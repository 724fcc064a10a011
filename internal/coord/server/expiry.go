package server

import (
	"fmt"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// clientInfo is what the log says about the client of an expired session.
type clientInfo struct{ addr, user string }

func clientOf(c *conn) clientInfo {
	c.mu.Lock()
	defer c.mu.Unlock()
	user := AuditUsers(c.auth[min(1, len(c.auth)):]) // the first identity is its address
	return clientInfo{c.String(), fmt.Sprintf("%.*s", maxLoggedUserRunes, user)}
}

// expiry is a session that has expired, with its connection here, or the client of its last one.
type expiry struct {
	tree.ClosedSession
	conn   *conn
	client clientInfo
}

// expiries are those that happen together.
type expiries []expiry

// finish closes their connections, and then logs them, which may block. It leaves out no line. Every server logs, as
// the leader may have changed since the decision, but only a session's owner knows the client.
func (all expiries) finish(s *Server) {
	s.stats.Expired.Add(int64(len(all)))
	for i, e := range all {
		if e.conn != nil {
			e.conn.kill("its session has expired")
			all[i].client = clientOf(e.conn)
		}
	}
	for _, e := range all {
		args := []any{"session", hex(e.ID), "timeout", ms(e.TimeoutMs), "owner", member.ID(e.Owner).Number()}
		if e.Owner == s.origin() && e.client.addr != "" {
			args = append(args, "client", e.client.addr, "user", e.client.user)
		}
		if e.Owner == s.origin() || s.CaughtUp.Load() { // a replayed expiry was logged before
			s.log.Info("session expired", args...)
		}
	}
}
