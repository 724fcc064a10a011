package server

import (
	"time"

	"gopherwood/internal/platform/lists"
	"gopherwood/zk"
)

// Connection is what people and monitors see of a client's connection.
type Connection struct {
	Client  string // its address
	Secure  bool   // its port takes only TLS
	Sending bool   // something waits to be sent
	Unsent  int    // bytes of replies and events
	Queued  int    // requests that are not answered

	IDs         []zk.ID // its identities, which must not be changed or shown
	OldPassword bool    // its SASL user has another password now

	Received, Sent int64 // requests, and replies with events

	Session   int64 // 0: it has none yet
	TimeoutMs int32
	Accepted  time.Time
	Watches   int // paths that it watches

	// of what was answered
	Answered                    int64
	LastOp                      string // as cons calls it; "": nothing that has a name
	LastXid                     int32
	LastZxid                    int64
	LastTime                    time.Time
	LastNs, MinNs, AvgNs, MaxNs int64 // latencies
}

// Connections is all connections, in no order that means anything.
func (s *Server) Connections() []Connection {
	conns := s.conns()
	all := lists.Map(conns, (*conn).describe)
	s.watches.mu.Lock()
	defer s.watches.mu.Unlock()
	for i, c := range conns {
		all[i].Watches = s.watches.table.Of(c.handle)
	}
	return all
}

func (c *conn) describe() Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := &c.stats
	wall := func(ns int64) time.Time { return c.srv.Started.Add(time.Duration(ns)) }
	return Connection{
		Client: c.String(), Secure: c.guard != nil && !c.guard.AlsoPlain, Sending: c.writing || c.out != nil, Queued: c.queue.len, Received: st.received, Sent: st.sent,
		Unsent: c.backlogLocked(), IDs: c.auth, OldPassword: c.password.IsOld(c.srv.saslMechanisms()),
		Session: c.session, TimeoutMs: c.timeoutMs, Accepted: wall(c.acceptNs),
		Answered: st.answered, LastOp: opTable[slotOf(st.lastOp)].last, LastXid: st.lastXid, LastZxid: st.lastZxid, LastTime: wall(st.lastNs),
		LastNs: st.lastLatNs, MinNs: st.minLatNs, AvgNs: st.sumLatNs / max(1, st.answered), MaxNs: st.maxLatNs,
	}
}

// ResetConnections begins to count anew for each connection.
func (s *Server) ResetConnections() {
	for _, c := range s.conns() {
		c.mu.Lock()
		c.stats = connStats{}
		c.mu.Unlock()
	}
}
