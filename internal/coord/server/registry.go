package server

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"gopherwood/internal/coord/state/watch"
)

// registry is what is open: listeners, connections by handle, and those that have a session by its id. Its mutex is
// held for moments, and no other lock is taken under it.
type registry struct {
	connCount atomic.Int64

	mu sync.Mutex
	// guarded by mu
	listeners map[net.Listener]struct{}
	slots     []*conn // by handle
	freeSlots []watch.Handle
	sessions  map[int64]*conn
	departed  map[int64]clientInfo // of the last connection of each session that has none here any more
	locals    map[int64]*localSession
	perIP     map[netip.Addr]int
	refusals  ConnectionLimits // without Open and the limits
	fullNs    int64            // Server.Nanos at the last refusal for MaxConns; 0: none
	crowdedNs int64            // likewise for MaxConnsPerIP
}

// ConnectionLimits is how near a server is to its limits on client connections.
type ConnectionLimits struct {
	Open     int64 `json:"open"`
	Max      int   `json:"max"`
	MaxPerIP int   `json:"max_per_address"` // 0: none
	Refused  int64 `json:"refused"`         // at either limit, since the start
	// Full says that a connection was refused at Max within the last minute, and Crowded is the last address that was at
	// MaxPerIP in that time.
	Full    bool   `json:"full"`
	Crowded string `json:"crowded,omitempty"`
}

// ConnectionLimitsOf looks at a server.
func ConnectionLimitsOf(s *Server) ConnectionLimits {
	r := &s.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	l, recent := r.refusals, func(ns int64) bool { return ns != 0 && s.Nanos()-ns < int64(limitNoticeLasts) }
	l.Open, l.Max, l.MaxPerIP, l.Full = r.connCount.Load(), s.cfg.MaxConns, s.cfg.MaxConnsPerIP, recent(r.fullNs)
	if !recent(r.crowdedNs) {
		l.Crowded = ""
	}
	return l
}

const whyClosing = "the server is shutting down"

func (r *registry) init() {
	r.listeners, r.perIP = make(map[net.Listener]struct{}), make(map[netip.Addr]int)
	r.sessions, r.locals = make(map[int64]*conn), make(map[int64]*localSession)
	r.departed = make(map[int64]clientInfo)
}

// addConn gives a connection its handle, or says why it is not wanted.
func (r *registry) addConn(c *conn) (why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	cfg, ip := &c.srv.cfg, c.remote.Addr()
	switch {
	case c.srv.Closed():
		return whyClosing
	case r.connCount.Load() >= int64(cfg.MaxConns):
		r.refusals.Refused, r.fullNs = r.refusals.Refused+1, max(c.acceptNs, 1)
		return "there are too many connections to this server (maxCnxns, or its limit of open files)"
	case cfg.MaxConnsPerIP > 0 && r.perIP[ip] >= cfg.MaxConnsPerIP:
		r.refusals.Refused, r.refusals.Crowded, r.crowdedNs = r.refusals.Refused+1, ip.String(), max(c.acceptNs, 1)
		return "there are too many connections from its address (maxClientCnxns)"
	}
	if cfg.MaxConnsPerIP > 0 {
		r.perIP[ip]++
	}
	r.connCount.Add(1)
	if n := len(r.freeSlots); n > 0 {
		c.handle = r.freeSlots[n-1]
		r.freeSlots = r.freeSlots[:n-1]
		r.slots[c.handle] = c
		return ""
	}
	c.handle = watch.Handle(len(r.slots))
	r.slots = append(r.slots, c)
	return ""
}

// removeConn takes a dead connection out, which has no watches any more: its handle is free.
func (r *registry) removeConn(c *conn) {
	last := clientOf(c)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.slots[c.handle] = nil
	r.freeSlots = append(r.freeSlots, c.handle)
	c.removed = true
	if r.sessions[c.session] == c {
		delete(r.sessions, c.session)
		if len(r.departed) >= maxDeparted {
			clear(r.departed)
		}
		r.departed[c.session] = last
	}
	if l := r.locals[c.session]; l != nil && l.c == c {
		l.c, l.last = nil, last
	}
	r.connCount.Add(-1)
	ip := c.remote.Addr()
	if r.perIP[ip]--; r.perIP[ip] <= 0 {
		delete(r.perIP, ip)
	}
}

// sessionConn is the local connection of a session, or nil.
func (r *registry) sessionConn(id int64) *conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sessions[id]
}

// forgetSession forgets a session that has ended. It returns its connection, or nil and the client of the last one.
func (r *registry) forgetSession(id int64) (c *conn, last clientInfo) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, last = r.sessions[id], r.departed[id]
	delete(r.sessions, id)
	delete(r.departed, id)
	return c, last
}

// setSessionConn makes c the connection of a session, unless its client has made a later one. It returns the one to close.
func (r *registry) setSessionConn(id int64, c *conn) (replaced *conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.sessions[id]
	if old == c {
		return nil
	}
	if old != nil && old.helloNs > c.helloNs {
		return c
	}
	if !c.removed {
		r.sessions[id] = c
	}
	return old
}

// conns is all connections, in no order that means anything.
func (r *registry) conns() []*conn { return r.appendConns(nil) }

func (r *registry) appendConns(all []*conn) []*conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.slots {
		if c != nil {
			all = append(all, c)
		}
	}
	return all
}

// killAll ends every connection and says how many there were.
func (r *registry) killAll(reason string) int {
	all := r.conns()
	for _, c := range all {
		c.kill(reason)
	}
	return len(all)
}

// hangUp closes the socket of a connection whose reader is held up elsewhere. It waits for nobody but the kernel.
func (c *conn) hangUp() {
	_ = c.nc.Close() // it may be closed already
}

// stopAccepting closes the listeners.
func (r *registry) stopAccepting() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for l := range r.listeners {
		_ = l.Close() // it may be closed already
	}
	clear(r.listeners)
}
