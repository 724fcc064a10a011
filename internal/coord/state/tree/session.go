package tree

import (
	"cmp"
	"slices"
	"strings"

	"gopherwood/zk"
)

// session is one entry of the session table.
type session struct {
	id         int64
	owner      uint64 // server incarnation that has its connection
	passwd     [16]byte
	timeoutMs  int32
	head, tail uint32 // its ephemeral nodes, oldest first; of a free entry, head is the next free one
	nodes      uint32 // how many
}

// sessionTable finds sessions by id. The map is only looked up; order comes from the arena.
type sessionTable struct {
	arena[session]
	byID map[int64]uint32
	free uint32
}

func newSessionTable(c *cow) sessionTable {
	return sessionTable{arena: newArena[session](c), byID: make(map[int64]uint32)}
}

// check says whether the session may write through the server incarnation origin (SessionTrackerImpl.checkSession).
func (st *sessionTable) check(id int64, origin uint64) zk.Code {
	slot := st.byID[id]
	if slot == 0 {
		return zk.ErrSessionExpired
	}
	if st.at(slot).owner != origin {
		return zk.ErrSessionMoved
	}
	return zk.OK
}

// own appends the ephemeral node id to the session's list.
func (st *sessionTable) own(t *Tree, sid int64, id uint32) {
	s := st.edit(st.byID[sid])
	r := t.nodes.edit(id)
	r.owner, r.child, r.children = sid, 0, s.tail
	if s.tail != 0 {
		t.nodes.edit(s.tail).child = id
	} else {
		s.head = id
	}
	s.tail = id
	s.nodes++
	countEphemeral(t, id, +1)
}

// disown takes the node out of its session's list; the node remembers its place, for reown.
func (st *sessionTable) disown(t *Tree, id uint32) {
	r := t.nodes.at(id)
	st.splice(t, *r, r.child, r.children).nodes--
	countEphemeral(t, id, -1)
}

func (st *sessionTable) reown(t *Tree, id uint32) {
	st.splice(t, *t.nodes.at(id), id, id).nodes++
	countEphemeral(t, id, +1)
}

// splice points the session's node before r to next, and the one after r to prev. It returns the session, for writing.
func (st *sessionTable) splice(t *Tree, r record, next, prev uint32) *session {
	s := st.edit(st.byID[r.owner])
	if r.children != 0 {
		t.nodes.edit(r.children).child = next
	} else {
		s.head = next
	}
	if r.child != 0 {
		t.nodes.edit(r.child).children = prev
	} else {
		s.tail = prev
	}
	return s
}

func (s *session) info() SessionInfo {
	return SessionInfo{ID: s.id, TimeoutMs: s.timeoutMs, Owner: s.owner}
}

// addSession enters a session into the table and the digest.
func (t *Tree) addSession(s session) {
	st := &t.sessions
	slot := st.free
	if slot != 0 {
		st.free = st.at(slot).head
	} else {
		slot = st.grow()
	}
	*st.edit(slot), st.byID[s.id] = s, slot
	t.sum.digest += sessionDigest(&s)
}

// removeSession is the inverse of addSession.
func (t *Tree) removeSession(id int64) {
	st := &t.sessions
	slot := st.byID[id]
	t.sum.digest -= sessionDigest(st.at(slot))
	delete(st.byID, id)
	*st.edit(slot), st.free = session{head: st.free}, slot
}

// editSession lets do change a session that exists, and keeps the digest right.
func editSession(t *Tree, id int64, do func(s *session)) SessionInfo {
	s := t.sessions.edit(t.sessions.byID[id])
	t.sum.digest -= sessionDigest(s)
	do(s)
	t.sum.digest += sessionDigest(s)
	return s.info()
}

func (t *Tree) createSession(x *txn, c *Command) {
	switch {
	case c.Session == 0:
		x.r.Code = zk.ErrBadArguments
	case t.sessions.byID[c.Session] != 0:
		x.r.Code = zk.ErrRuntimeInconsistency
	case len(t.sessions.byID) >= MaxSessions:
		x.r.Code = zk.ErrSystem
	}
	if x.r.Code != zk.OK {
		return
	}
	t.begin(x)
	s := session{id: c.Session, owner: x.env.Origin, passwd: c.Passwd, timeoutMs: c.Timeout}
	t.addSession(s)
	x.r.Session = s.info()
}

// attachSession gives a session to the server that sends the command. It takes no zxid.
func (t *Tree) attachSession(x *txn, c *Command) {
	slot := t.sessions.byID[c.Session]
	if slot == 0 {
		x.r.Code = zk.ErrSessionExpired
		return
	}
	if t.sessions.at(slot).passwd != c.Passwd {
		x.r.Code = zk.ErrAuthFailed
		return
	}
	t.forgetPieces(c.Session)
	previous := t.sessions.at(slot).owner
	x.r.Session = editSession(t, c.Session, func(s *session) {
		s.owner = x.env.Origin
		if c.Timeout > 0 {
			s.timeoutMs = c.Timeout
		}
	})
	x.r.Session.PreviousOwner = previous
}

func (t *Tree) closeSession(x *txn, c *Command) {
	if x.r.Code = t.sessions.check(c.Session, x.env.Origin); x.r.Code != zk.OK {
		return
	}
	t.endSession(x, c.Session)
}

// expire ends the sessions that the leader of this term has given up; those that have ended meanwhile are passed over. The
// decision of a deposed leader is void.
func (t *Tree) expire(x *txn, c *Command) {
	if c.Term != x.env.Term {
		return
	}
	for _, id := range c.Sessions {
		if t.sessions.byID[id] != 0 {
			t.endSession(x, id)
		}
	}
}

// doomed is an ephemeral node of a session that ends.
type doomed struct {
	id    uint32
	path  string
	czxid int64
}

// endSession removes a session and its ephemeral nodes under one zxid (DataTree.killSession). The nodes go in the order of
// their creation, those of one transaction by path: ZooKeeper has no order here, but all servers must have the same.
func (t *Tree) endSession(x *txn, sid int64) {
	t.begin(x)
	t.dropSession(x, sid)
}

func (t *Tree) dropSession(x *txn, sid int64) {
	t.forgetPieces(sid)
	x.session = sid
	s := *t.sessions.at(t.sessions.byID[sid])
	t.doomed = slices.Grow(t.doomed[:0], int(s.nodes))
	x.r.Events = slices.Grow(x.r.Events, 2*int(s.nodes))
	for id := s.head; id != 0; id = t.nodes.at(id).child {
		t.doomed = append(t.doomed, doomed{id: id, path: x.r.pathOf(t, id), czxid: t.nodes.at(id).czxid})
	}
	slices.SortFunc(t.doomed, func(a, b doomed) int {
		return cmp.Or(cmp.Compare(a.czxid, b.czxid), strings.Compare(a.path, b.path))
	})
	x.r.ended = append(x.r.ended, len(t.doomed))
	for _, d := range t.doomed {
		parent, _, _ := split(d.path)
		t.remove(x, d.path, parent, t.hash.tag(d.path), d.id)
		t.commit()
	}
	clear(t.doomed)
	if cap(t.doomed) > maxScratch {
		t.doomed = nil
	}
	t.removeSession(sid)
	x.r.Closed = append(x.r.Closed, s.info())
}
