package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/sock"
	"gopherwood/zk"
)

// run is the client's life: find a server, talk to it until the connection is lost, again. It returns why that is over.
func (c *Client) run() error {
	for flaps := 0; ; { // connections in a row that were lost before anything was heard on them
		cn, err := c.establish()
		if err != nil {
			return err
		}
		err = c.converse(cn)
		if isEnd(err) {
			return err
		}
		c.dropped(cn, err)
		if cn.heard {
			flaps = 0
			continue
		}
		flaps++ // a server that grants sessions and hangs up must not be called in a tight loop
		if !c.pause(c.backoff(flaps)) {
			return ErrClosed
		}
	}
}

// backoff draws the pause before attempt n, counted from 0.
func (c *Client) backoff(n int) time.Duration {
	bound := min(retryBase<<min(n, 10), retryMax)
	return time.Duration(c.rand.Int64N(int64(bound)))
}

// isEnd says whether the error ends the client and not only a connection.
func isEnd(err error) bool {
	var ce *ConnectError
	return errors.Is(err, ErrClosed) || errors.Is(err, zk.ErrSessionExpired) || errors.Is(err, zk.ErrAuthFailed) || errors.As(err, &ce)
}

// conn is one connection with a session granted on it.
type conn struct {
	net.Conn
	server   string
	timeout  time.Duration // the session's, as granted
	prologue []byte        // identities and watches, to be sent before anything else
	rearming int           // setWatches requests in it that were not answered yet; owned by the reader
	proving  int           // identities in it that were not accepted yet; owned by the reader
	heard    bool          // a frame has arrived; owned by the reader
	gone     chan struct{} // closed when the reader has ended
}

// establish tries servers until one grants the session. Its error ends the client.
func (c *Client) establish() (*conn, error) {
	everReady, timeout := concurrent.IsClosed(c.ready), c.opts.ConnectTimeout
	for round := 0; ; round++ {
		for _, i := range c.order() {
			if c.life.Err() != nil {
				return nil, ErrClosed
			}
			began := time.Now()
			cn, err := c.attempt(c.servers[i], timeout)
			if err == nil {
				return cn, nil
			}
			if isEnd(err) {
				return nil, err
			}
			if c.patient && c.SessionID() == 0 && time.Since(began) >= timeout { // a new session takes a write, which may be slow
				timeout = max(timeout, min(2*timeout, maxConnectTimeout))
			}
			c.failures[i] = err
			c.opts.Logger.Info("client: cannot open a session", "server", c.servers[i], "err", err)
		}
		if rounds := c.opts.ConnectRounds; !everReady && rounds > 0 && round+1 >= rounds {
			return nil, &ConnectError{Servers: c.servers, Errs: c.failures}
		}
		if !c.pause(c.backoff(round)) {
			return nil, ErrClosed
		}
	}
}

// order is a random order of the servers, with the one that was lost last at the end, so that clients of a dead server
// spread evenly.
func (c *Client) order() []int {
	order := c.rand.Perm(len(c.servers))
	if at := slices.IndexFunc(order, func(i int) bool { return c.servers[i] == c.lost }); at >= 0 {
		return slices.Concat(order[:at], order[at+1:], order[at:at+1])
	}
	return order
}

// pause waits, and says false if the client was closed meanwhile.
func (c *Client) pause(d time.Duration) bool { return concurrent.Sleep(c.life, d) }

// attempt connects to one server and asks for the session.
func (c *Client) attempt(server string, timeout time.Duration) (*conn, error) {
	ctx, cancel := context.WithTimeout(c.life, timeout)
	defer cancel()
	nc, err := c.opts.Dial(ctx, "tcp", server)
	if err != nil {
		return nil, err
	}
	nc = sock.Wrap(nc)
	var resp wire.ConnectResponse
	var steps []func(context.Context) error
	if c.opts.TLS != nil {
		steps = append(steps, func(ctx context.Context) (err error) {
			nc, err = secure(ctx, nc, c.opts.TLS, server)
			return err
		})
	}
	steps = append(steps, func(context.Context) error { return c.handshake(nc, &resp) })
	if c.opts.SASL != nil {
		steps = append(steps, func(context.Context) error {
			c.keep(&resp)
			return c.proveSASL(nc)
		})
	}
	socket := nc
	for _, step := range steps {
		stop := context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })
		if err = step(ctx); !stop() && err == nil { // the deadline struck; it must not strike later
			err = ctx.Err()
		}
		if err != nil {
			_ = nc.Close()
			return nil, err
		}
		if c.patient { // in a reconnect storm each step waits in a queue, and starting over would waste those that are done
			ctx, cancel = context.WithTimeout(c.life, timeout)
			defer cancel()
		}
	}
	return c.granted(nc, server, &resp), nil
}

func secure(ctx context.Context, nc net.Conn, config *tls.Config, server string) (net.Conn, error) {
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(server)
	}
	tc := tls.Client(nc, config)
	err := tc.HandshakeContext(ctx)
	if errors.Is(err, io.EOF) || sock.IsReset(err) {
		err = errNoTLS
	}
	if record, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		if why, full := wire.ParseLimitNotice(record.RecordHeader[:]); full {
			err = limitError(why)
		}
	}
	return tc, err
}

var errNoTLS = errors.New("the server closed the connection during the TLS handshake (a port without TLS?)")

// limitError is the reason of a server that is at its connection limit. It matches ErrNotServing.
type limitError string

// Error implements error.
func (e limitError) Error() string {
	why := strings.Map(func(r rune) rune { return min(max(r, ' '), '~') }, string(e)) // it goes to terminals
	return "the server's connection limit is reached: " + cmp.Or(why, "there are too many connections (maxCnxns, maxClientCnxns)")
}

// Is matches ErrNotServing. It does not wrap it, because a ConnectError prints only the innermost error.
func (limitError) Is(target error) bool { return target == ErrNotServing }

// handshake sends the ConnectRequest and reads the answer.
func (c *Client) handshake(nc net.Conn, resp *wire.ConnectResponse) error {
	c.mu.Lock()
	req := wire.ConnectRequest{
		LastZxidSeen: c.lastZxid,
		TimeOut:      int32(c.opts.SessionTimeout / time.Millisecond),
		SessionID:    c.session.ID,
		Passwd:       c.session.Passwd,
		HasReadOnly:  true,
	}
	c.mu.Unlock()
	if req.Passwd == nil {
		req.Passwd = make([]byte, passwdSize)
	}
	b, mark := wire.BeginFrame(nil)
	b = req.Append(b)
	_ = wire.EndFrame(b, mark) // it is short
	frame, err := exchange(nc, b, connectResponseBytes)
	if err != nil {
		return err
	}
	switch err := wire.Decode(frame, resp); {
	case err != nil:
		return err
	case resp.TimeOut <= 0 || resp.SessionID == 0:
		return zk.ErrSessionExpired
	case resp.ReadOnly:
		return ErrNotServing
	}
	return nil
}

// exchange sends a frame on a connection that is being set up, and reads the answer of at most limit bytes.
func exchange(nc net.Conn, request []byte, limit int) ([]byte, error) {
	if _, err := nc.Write(request); err != nil {
		return nil, fmt.Errorf("%w: %w", err, ErrNotServing)
	}
	var received bytes.Buffer
	frame, err := readFrame(io.TeeReader(nc, &received), limit)
	if why, full := wire.ParseLimitNotice(received.Bytes()); full {
		return nil, limitError(why)
	}
	if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) || sock.IsReset(err) {
		return nil, ErrNotServing
	}
	return frame, err
}

// keep notes the session, so that the next attempt takes it up again.
func (c *Client) keep(resp *wire.ConnectResponse) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session = Session{ID: resp.SessionID, Passwd: resp.Passwd}
}

// granted records the session and prepares what must be said first on the new connection.
func (c *Client) granted(nc net.Conn, server string, resp *wire.ConnectResponse) *conn {
	cn := &conn{Conn: nc, server: server, timeout: time.Duration(resp.TimeOut) * time.Millisecond, gone: make(chan struct{})}
	c.keep(resp)
	c.mu.Lock()
	c.timeout, c.age = cn.timeout, ageUnknown
	for _, a := range c.auth {
		k := authCall(a)
		k.setXid(zk.XidAuth)
		k.internal, k.abandoned = true, true
		cn.prologue = append(cn.prologue, k.frame...)
		c.auths.push(k)
		cn.proving++
	}
	cn.prologue, cn.rearming = c.watches.appendRearm(cn.prologue, c.lastZxid)
	c.mu.Unlock()
	_ = nc.SetDeadline(time.Time{})
	c.states.publish(StateChange{State: zk.StateSyncConnected, Server: server, SessionID: resp.SessionID})
	c.opts.Logger.Info("client: connected", "server", server, "session", fmt.Sprintf("%#x", resp.SessionID))
	if cn.proving == 0 {
		c.becomeReady()
	}
	return cn
}

// becomeReady lets Connect return: there is a session, and the identities asked for are its own.
func (c *Client) becomeReady() {
	if !concurrent.IsClosed(c.ready) {
		close(c.ready)
	}
}

// dropped deals with a lost connection: reads go back to the head of the queue in their order, writes fail.
func (c *Client) dropped(cn *conn, err error) {
	c.lost = cn.server
	c.mu.Lock()
	var failed []*call
	queued := c.queue.take() // they go back behind those that were sent
	for _, k := range append(c.auths.take(), c.sent.take()...) {
		switch {
		case k.abandoned, k.pipe != nil, !k.again, k.sends >= maxSends:
			failed = append(failed, k)
			k.state = callFinished
			if k.pipe != nil {
				k.pipe.broken = true
			}
		default:
			c.enqueueLocked(k)
		}
	}
	for _, k := range queued {
		if k.pipe != nil && k.pipe.broken {
			failed = append(failed, k)
			k.state = callFinished
			continue
		}
		c.queue.push(k)
	}
	id := c.session.ID
	c.mu.Unlock()
	c.states.publish(StateChange{State: zk.StateDisconnected, Server: cn.server, SessionID: id, Err: err})
	c.opts.Logger.Info("client: connection lost", "server", cn.server, "session", fmt.Sprintf("%#x", id), "err", err)
	for _, k := range failed {
		c.abort(k, zk.ErrConnectionLoss)
	}
}

// end makes the client over: everything that waits fails, watches end.
func (c *Client) end(err error) {
	state := zk.StateClosed
	switch {
	case errors.Is(err, zk.ErrSessionExpired):
		state = zk.StateExpired
	case errors.Is(err, zk.ErrAuthFailed):
		state = zk.StateAuthFailed
	}
	c.mu.Lock()
	c.endErr = err
	failed := slices.Concat(c.auths.take(), c.sent.take(), c.queue.take())
	for _, k := range failed {
		k.state = callFinished
	}
	c.watches.endAll(err)
	c.alive.end(err)
	id := c.session.ID
	close(c.ended)
	c.mu.Unlock()
	c.endLife()
	for _, k := range failed {
		c.abort(k, err)
	}
	if state != zk.StateClosed {
		c.opts.Logger.Warn("client: session ended", "session", fmt.Sprintf("%#x", id), "err", err)
	}
	c.states.publish(StateChange{State: state, SessionID: id, Err: err})
}
