package adminport

import (
	"container/list"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// headerTimeout is how long a connection may take for the TLS handshake and the headers of a request.
	headerTimeout = 10 * time.Second
	// maxHeaderBytes bounds those headers.
	maxHeaderBytes = 64 << 10
	// warnEvery is the least time between two warnings about a full port.
	warnEvery = time.Minute
)

// NewServer is an HTTP server for Listeners. It has at most maxConns connections, each idle for at most idle. When it is
// full, a new connection takes the place of the one that has been idle for longest, so that probes get through.
func NewServer(h http.Handler, maxConns int, idle time.Duration, log *slog.Logger) *http.Server {
	c := &crowd{max: maxConns, log: log, open: map[net.Conn]*list.Element{}}
	return &http.Server{
		Handler: withTLSState(h), ConnContext: rememberConn, ConnState: c.changed,
		ReadHeaderTimeout: headerTimeout, IdleTimeout: idle, MaxHeaderBytes: maxHeaderBytes, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
}

// crowd is the connections of a server.
type crowd struct {
	max int          // constant
	log *slog.Logger // constant

	warned atomic.Pointer[time.Time] // nil: never

	mu sync.Mutex
	// guarded by mu
	open map[net.Conn]*list.Element // with their places in idle; nil while a request is served
	idle list.List                  // the oldest first
}

// changed is http.Server.ConnState. The server reports a new connection before it accepts the next.
func (c *crowd) changed(nc net.Conn, state http.ConnState) {
	if evicted := c.note(nc, state); evicted != nil {
		if last := c.warned.Load(); last == nil || time.Since(*last) >= warnEvery {
			c.warned.Store(new(time.Now()))
			c.log.Warn("an HTTP port is full; closing idle connections, or new ones if none is idle",
				"address", nc.LocalAddr(), "limit", c.max)
		}
		if secure, ok := evicted.(*adminConn); ok {
			evicted = secure.Conn // closing TLS would write, and may wait
		}
		_ = evicted.Close() // its goroutine ends
	}
}

func (c *crowd) note(nc net.Conn, state http.ConnState) (evicted net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	place, known := c.open[nc]
	if !known && state != http.StateNew {
		return nil // it was evicted
	}
	if place != nil {
		c.idle.Remove(place)
	}
	switch state {
	case http.StateNew, http.StateIdle:
		c.open[nc] = c.idle.PushBack(nc)
	case http.StateActive:
		c.open[nc] = nil
	default:
		delete(c.open, nc)
	}
	if len(c.open) <= c.max {
		return nil
	}
	evicted, _ = c.idle.Remove(c.idle.Front()).(net.Conn) // the new one, if all others are busy
	delete(c.open, evicted)
	return evicted
}
