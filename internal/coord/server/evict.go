package server

import (
	"cmp"
	"errors"
	"slices"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/task"
	"gopherwood/zk"
)

// What an operator can do about clients: block them, or have them move to other servers.

// Users returns the users among a client's identities, as "scheme:name".
func Users(ids []zk.ID) (users []string) {
	for _, id := range ids {
		if slices.Contains(admission.UserSchemes, id.Scheme) {
			users = append(users, id.Scheme+":"+state.UserOf(id))
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// SetBlocked blocks clients on all servers, or admits them again.
func SetBlocked(s *Server, who admission.Selector, blocked bool) error {
	if err := ReadBarrier(s, endSessionTimeout); err != nil {
		return err
	}
	if s.migration.IsFollowing() {
		return ErrNotOurState
	}
	op := tree.Op{Code: zk.OpDelete, Path: who.BlockPath(), Version: -1}
	if blocked {
		op = tree.Op{Code: zk.OpCreate, Path: op.Path, ACL: []zk.ACL{{Perms: zk.PermRead, ID: zk.WorldAnyone}}}
	}
	cmd, b := tree.Command{Kind: tree.KindWrite, Local: true, Auth: state.SuperAuth, Ops: []tree.Op{op}}, newBarrier(s)
	if err := s.rep.TryPropose(cmd.Append(nil), b); err != nil {
		return err
	}
	task.Receive(&s.Runner, b.done, endSessionTimeout)
	s.Read(func(*tree.Tree) {}) // waits for the end of the batch
	if slices.Contains(s.Blocks.List(), who) != blocked {
		return errors.New("the change was not applied in time; it may still be")
	}
	return nil
}

// closeBlocked ends the connections of blocked clients. Their readers then end their sessions.
func closeBlocked(s *Server) {
	for _, c := range s.conns() {
		c.mu.Lock()
		if s.Blocks.Covers(c.auth) {
			c.killLocked(admission.ErrBlocked.Error())
		}
		c.mu.Unlock()
	}
}

// endBlockedSession is the reader's last step. A client logs in only after it has resumed its session, so a blocked
// user could otherwise keep its locks by reconnecting.
func endBlockedSession(c *conn) {
	if c.session != 0 && c.srv.Blocks.Covers(c.auth) {
		_ = EndSession(c.srv, c.session) // after a failure the session expires, or its next connection tries again
	}
}

// Shed closes some of the connections whose sessions can move to another server. count gets their number, and returns
// how many. It spares those that have just come, and then those with ephemeral znodes, whose clients may give up a lock
// when they reconnect.
func Shed(s *Server, count func(movable int) int) (movable, closed int) {
	var all []*conn
	spared := map[*conn]int{}
	for _, c := range s.conns() {
		s.Mu.RLock()
		c.mu.Lock()
		if c.state == stateOpen && !c.dead && !c.local && !c.readOnly && c.remote.IsValid() {
			all = append(all, c)
			s.Tree.Ephemerals(c.session, "", func(string) bool { spared[c] = 1; return false })
			if s.Nanos()-c.acceptNs < int64(shedRest) {
				spared[c] = 2
			}
		}
		c.mu.Unlock()
		s.Mu.RUnlock()
	}
	slices.SortFunc(all, func(a, b *conn) int { return cmp.Or(spared[a]-spared[b], cmp.Compare(a.acceptNs, b.acceptNs)) })
	closed = min(count(len(all)), len(all))
	for _, c := range all[:closed] {
		c.kill(reasonQuiet)
	}
	if closed > 0 {
		s.log.Info("closed client connections at an operator's request, so that they move", "connections", closed)
	}
	return len(all), closed
}
