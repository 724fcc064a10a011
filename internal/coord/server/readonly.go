package server

import (
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Read-only mode (readonlymode.enabled): a server that has had no majority for a while takes clients that are content
// with reading (ZooKeeper's canBeReadOnly), and shows them what it has. They get a session that nobody else knows of,
// or their own one if this server knows it; writes are answered NOTREADONLY. When there is a majority again they are
// sent away, to come back as everybody else (ReadOnlyZooKeeperServer, ReadOnlyRequestProcessor).

// IsReadOnly says whether this server takes such clients now, and no others.
func (s *Server) IsReadOnly() bool {
	return s.cfg.ReadOnly && s.Attached.Load() && s.Downtime() > s.cfg.ElectionGrace && s.lastZxid() > 0 && s.Held.Load() == nil
}

// openReadOnly answers a handshake in read-only mode.
func (o *opening) openReadOnly(req *wire.ConnectRequest) error {
	c, s := o.c, o.c.srv
	if !req.ReadOnly {
		s.stats.Rejected.Add(1)
		return c.refuse("this server has no quorum and is read-only, which its client does not accept")
	}
	if req.LastZxidSeen > s.lastZxid() {
		return c.refuse("it has seen a newer zxid than this server, which is read-only")
	}
	known := true
	if !o.attach {
		o.id = s.newSessionID()
		o.passwd = randomPassword()
	} else {
		copy(o.passwd[:], req.Passwd)
		s.Mu.RLock()
		o.timeoutMs, known = s.Tree.SessionTimeout(o.id, o.passwd)
		s.Mu.RUnlock()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !known {
		o.answerInvalid()
		return nil
	}
	c.session, c.timeoutMs, c.readOnly, c.bornReadOnly = o.id, o.timeoutMs, true, !o.attach
	o.acceptLocked()
	return nil
}

// refuseWrite answers what a read-only connection cannot have. Closing a session that only it knows is no write.
func (r *run) refuseWrite(h *wire.RequestHeader) error {
	if h.Type == zk.OpCloseSession && r.c.bornReadOnly {
		r.decided(h, zk.OK, lastReply)
	} else {
		r.decided(h, zk.ErrNotReadOnly, moreReplies)
	}
	return nil
}

// inspectReadOnlyLocked ends a read-only connection that has lost its reason, or whose client is silent. heard says
// whether it said something since the last look.
func (c *conn) inspectReadOnlyLocked(age time.Duration, heard, serving bool) {
	if heard || c.quietNs == 0 {
		c.quietNs = int64(age)
	}
	switch {
	case serving:
		c.killLocked("quorum is restored; the client must reconnect to write")
	case age-time.Duration(c.quietNs) > ms(c.timeoutMs):
		c.killLocked(reasonQuiet)
	}
}
