package server

import (
	"errors"
	"fmt"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/task"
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
	tree.SessionInfo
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

// The refusals of EndSession.
var (
	ErrNoSession   = errors.New("there is no such session")
	ErrNotOurState = errors.New("ZooKeeper is still the source of truth, and owns the sessions; end the session there")
)

// EndSession expires a session at once: its ephemeral znodes are deleted, and its client is told at its next reconnect. It
// finds local sessions only on their own server. After any other error, the session may have ended.
func EndSession(s *Server, id int64) error {
	if endLocal(s, id) {
		return nil
	}
	for until, tried := s.Nanos()+int64(endSessionTimeout), false; ; tried = true {
		left := time.Duration(until - s.Nanos())
		if left <= 0 {
			return errors.New("timed out waiting for a quorum")
		}
		if err := checkEndable(s, id, left); tried && errors.Is(err, ErrNoSession) {
			return nil
		} else if err != nil {
			return err
		}
		// Like the leader's own decision, it is void if it commits in another term.
		expire, b := tree.Command{Kind: tree.KindExpire, Term: s.rep.Status().Leadership.Term, Sessions: []int64{id}}, newBarrier(s)
		if err := s.rep.TryPropose(expire.Append(nil), b); err != nil {
			return err
		}
		task.Receive(&s.Runner, b.done, left)
	}
}

// CanEndSession returns the error that EndSession would, and ends nothing.
func CanEndSession(s *Server, id int64) error {
	s.mu.Lock()
	isLocal := s.locals[id] != nil
	s.mu.Unlock()
	if isLocal {
		return nil
	}
	return checkEndable(s, id, endSessionTimeout)
}

func checkEndable(s *Server, id int64, timeout time.Duration) error {
	if err := ReadBarrier(s, timeout); err != nil {
		return err
	}
	var exists, follows bool
	s.Read(func(t *tree.Tree) { _, exists = t.Session(id); follows = t.Follows() })
	switch {
	case !exists:
		return ErrNoSession
	case follows:
		return ErrNotOurState
	}
	return nil
}

func endLocal(s *Server, id int64) bool {
	s.mu.Lock()
	l := s.locals[id]
	delete(s.locals, id)
	var c *conn
	if l != nil {
		c = l.c
	}
	s.mu.Unlock()
	if c != nil {
		c.kill("its session was ended by an operator")
	}
	return l != nil
}
