package ark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/routing"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/certs"
)

// Config says where the file system is.
type Config struct {
	// Servers are the masters, as host:port. One that answers is enough.
	Servers []string
	// TLS protects all connections; nil: they are plain. The servers need this client's certificate, and it theirs.
	TLS *TLS
	// Timeout is for how long an operation may make no progress, up to a minute. A slow transfer may take longer: use
	// a context to limit the total time. Default: a minute.
	Timeout time.Duration
	// Dial connects to a server. Default: TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// TLS has the names of PEM files: a certificate, its key (empty: with it), and the authorities that sign everybody's.
type TLS struct{ CertFile, KeyFile, CAFile string }

// Client is a connection to the file system.
type Client struct {
	cfg    Config
	chart  *routing.Chart
	source *certs.Source
	orders chan *channel // for the masters, that have nothing under way
	writes [channels]*channel
	time   atomic.Int64 // the masters', in microseconds, as last heard
	ctx    context.Context
	end    context.CancelFunc
	tasks  sync.WaitGroup
	begins chan struct{} // has one while a session is being made

	uploads, downloads window

	mu      sync.Mutex // what follows
	closed  bool
	session uint64 // 0: none yet
	drafts  []namespace.Attr
	more    int // drafts to be made the next time
}

// channel has one request at a time under way; it counts them.
type channel struct {
	number uint32
	seq    uint64
	free   chan struct{} // has one when nothing is under way; of those for writes
}

// Dial connects to the file system. It fails if no server answers within ten seconds.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	if len(cfg.Servers) == 0 {
		return nil, errors.New("ark: Config.Servers is empty")
	}
	cfg.Timeout = min(cmp.Or(cfg.Timeout, defaultTimeout), maxTimeout)
	c := &Client{cfg: cfg, orders: make(chan *channel, orders), begins: make(chan struct{}, 1)}
	d := &wire.Dialer{Dial: cfg.Dial}
	if cfg.TLS != nil {
		var err error
		if c.source, err = wire.Certs(cfg.TLS.CertFile, cfg.TLS.KeyFile, cfg.TLS.CAFile, slog.New(slog.DiscardHandler)); err != nil {
			return nil, fmt.Errorf("ark: %w", err)
		}
		d.TLS = c.source
	}
	c.chart = routing.New(cfg.Servers, d)
	c.ctx, c.end = context.WithCancel(context.Background())
	for i := range uint32(orders) {
		c.orders <- &channel{number: i}
	}
	for i := range c.writes {
		c.writes[i] = &channel{number: uint32(orders + i), free: make(chan struct{}, 1)}
		c.writes[i].free <- struct{}{}
	}
	first := wire.WithIdleTimeout(ctx, dialTime)
	defer first.Cancel()
	if err := c.chart.Refresh(first); err != nil {
		c.shut()
		return nil, fmt.Errorf("ark: %w", err)
	}
	c.tasks.Go(func() { c.chart.Run(c.ctx) })
	c.tasks.Go(c.stayAlive)
	return c, nil
}

func (c *Client) shut() {
	c.end()
	c.chart.Close()
	c.tasks.Wait()
	if c.source != nil {
		c.source.Close()
	}
}

// Close ends the connection. Files that are being written should be closed before.
func (c *Client) Close() error {
	c.mu.Lock()
	session := c.session
	c.session, c.closed = 0, true
	c.mu.Unlock()
	var err error
	if session != 0 {
		ctx, cancel := context.WithTimeout(c.ctx, dialTime)
		defer cancel()
		err = c.chart.Call(ctx, wire.Do, &wire.Command{Do: wire.End, Session: session, Seq: 1 << 62}, &wire.Done{})
	}
	c.shut()
	return err
}

// within returns the context of an operation. It ends after Config.Timeout without progress, or when the client is closed.
func (c *Client) within(parent context.Context) (*wire.IdleContext, context.CancelFunc) {
	ctx := wire.WithIdleTimeout(parent, c.cfg.Timeout)
	if parent == c.ctx { // as for all that a File does by itself
		return ctx, ctx.Cancel
	}
	stop := context.AfterFunc(c.ctx, ctx.Cancel)
	return ctx, func() {
		stop()
		ctx.Cancel()
	}
}

// stayAlive says now and then that the session goes on.
func (c *Client) stayAlive() {
	clock := time.NewTicker(aliveEvery)
	defer clock.Stop()
	for {
		select {
		case <-clock.C:
		case <-c.ctx.Done():
			return
		}
		if session, err := c.present(); session != 0 && err == nil {
			_, _ = c.do(c.ctx, &wire.Command{Do: wire.Alive}) // the next one may come through
		}
	}
}

// present is the session; 0 if there is none.
func (c *Client) present() (uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return 0, errClosed
	}
	return c.session, nil
}

// begin returns the session, a new one if there is none.
func (c *Client) begin(ctx context.Context) (uint64, error) {
	if session, err := c.present(); session != 0 || err != nil {
		return session, err
	}
	select {
	case c.begins <- struct{}{}:
		defer func() { <-c.begins }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if session, err := c.present(); session != 0 || err != nil { // somebody else has made it
		return session, err
	}
	d := &wire.Done{}
	err := c.chart.Call(ctx, wire.Do, &wire.Command{Do: wire.Begin}, d)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return 0, errClosed
	case err != nil:
		return 0, err
	}
	c.hear(d.Time)
	c.session, c.drafts, c.more = d.Session, nil, 1
	return c.session, nil
}

// gone forgets a session that the masters have given up.
func (c *Client) gone(session uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.session == session {
		c.session = 0
	}
}

// channelOf waits for the channel for a chunk's writes. It is always the same one, as disks remember each that has
// written a chunk lately.
func (c *Client) channelOf(ctx *wire.IdleContext, id namespace.Inode, index uint32) (*channel, error) {
	ch := c.writes[(uint64(id)*31+uint64(index))%channels]
	if err := c.uploads.await(ctx, ch.free); err != nil {
		return nil, err
	}
	ch.seq++
	return ch, nil
}

// ready waits until the file system has disks.
func (c *Client) ready(ctx context.Context) error {
	for {
		f, changed := c.chart.Fleet()
		if len(f.Tables) > 0 {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ErrNoDisks
		}
	}
}

// do has the masters carry out a command, once.
func (c *Client) do(ctx context.Context, cmd *wire.Command) (*wire.Done, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	if cmd.Do == wire.Draft || cmd.Do == wire.Create {
		if err := c.ready(ctx); err != nil {
			return nil, err
		}
	}
	for try := 1; ; try++ {
		session, err := c.begin(ctx)
		if err != nil {
			return nil, err
		}
		var ch *channel
		select {
		case ch = <-c.orders:
		case <-ctx.Done():
			c.closeLater(*cmd, session, nil)
			return nil, ctx.Err()
		}
		ch.seq++
		cmd.Session, cmd.Channel, cmd.Seq = session, ch.number, ch.seq
		d := &wire.Done{}
		err = c.chart.Call(ctx, wire.Do, cmd, d)
		if err == nil || ctx.Err() == nil || !c.closeLater(*cmd, session, ch) {
			c.orders <- ch
		}
		c.hear(d.Time)
		switch {
		case err != nil && ctx.Err() != nil:
			return nil, fmt.Errorf("%w: %w", ErrUnknown, err)
		case err != nil:
			return nil, err
		case d.Gone:
			c.gone(session)
			if cmd.Inode != 0 || try > 3 {
				return nil, ErrSession
			}
			continue
		case d.Text != "":
			return nil, errors.New(d.Text)
		}
		return d, outcome(cmd.Do, d)
	}
}

// ask asks the masters.
func (c *Client) ask(ctx context.Context, q *wire.Query) (*wire.Answer, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	a := &wire.Answer{}
	if err := c.chart.Call(ctx, wire.Ask, q, a); err != nil {
		return nil, err
	}
	return a, is(a.Error)
}
