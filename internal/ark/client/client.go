// Package client is Ark's inode-level client: the session, chunk transfers, and open files. Package ark adds paths and
// streams, and the mount adds a cache.
//
// Metadata commands go to the metadata servers (session.go), and data to the head of each chunk's chain (extents.go,
// chunk.go). A write is durable when it returns, but the file's length grows only with a report: a command that gives
// the metadata servers the length and the written ranges (report.go).
//
// No data are buffered here; [Buffered] is for callers that have a buffer. Any goroutine may use a [Client] and a
// [File].
package client

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/leaseclock"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/common/workerpool"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/concurrent"
)

// Config configures a Client. See ark.Config.
type Config struct {
	Servers []string
	TLS     *TLS
	Timeout time.Duration
	Dial    func(ctx context.Context, addr string) (net.Conn, error)

	Purpose string       // of a mount or an agent, for the list of clients
	Logger  *slog.Logger // is told of long waits and of reloaded certificates; may be nil

	LeaseClock func() time.Time // measures the leases on names; nil: a leaseclock.Clock. For tests

	UID *uint32 // is reported instead of the process's. For tests

	Inherited routing.Identity // of the client that this one replaces
}

// TLS has the names of PEM files. See ark.TLS.
type TLS struct{ CertFile, KeyFile, CAFile string }

// Client is a connection to the file system.
type Client struct {
	cfg             Config
	router          *routing.Router
	source          *certs.Source
	commandChannels chan *channel // idle channels for metadata commands
	writes          [channels]*channel
	time            atomic.Int64 // cluster time, in microseconds, as last heard
	ctx             context.Context
	end             context.CancelFunc
	tasks           sync.WaitGroup
	sessionSem      concurrent.Semaphore // held while a session is being created
	identity        identity
	refresher       refresher
	holds           holds
	names           Names

	started sync.Once
	files   atomic.Uint64 // the number of files opened so far

	commitTime atomic.Int64 // latency of the last completed command, in nanoseconds
	resolving  atomic.Int32 // timed-out commands that resolveLater is resolving

	uploads, downloads    window
	smallReads, bulkReads combiner[*piece]
	lookups               combiner[*Lookup]

	mu      sync.Mutex // guards the fields below
	closed  bool
	session *session // nil: none yet
}

// channel is a sequence of requests, numbered for deduplication, with at most one in flight. It is not a connection.
type channel struct {
	number uint32
	seq    uint64
	free   chan struct{} // holds a token while idle; write channels only
}

// Dial connects to the file system. It fails if no server responds within ten seconds.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	c, err := New(cfg)
	if err != nil {
		return nil, err
	}
	first := wire.WithIdleTimeout(ctx, DialTime)
	defer first.Cancel()
	if err := c.Connect(first); err != nil {
		c.shut()
		return nil, err
	}
	return c, nil
}

// New returns an unconnected client. Until Connect succeeds, only Close may be called.
func New(cfg Config) (*Client, error) {
	if len(cfg.Servers) == 0 {
		return nil, errors.New("ark: Config.Servers is empty")
	}
	cfg.Timeout = min(cmp.Or(cfg.Timeout, defaultTimeout), Forever)
	if cfg.LeaseClock == nil {
		cfg.LeaseClock = leaseclock.New().Now
	}
	c := &Client{cfg: cfg, commandChannels: make(chan *channel, maxCommands), sessionSem: make(chan struct{}, 1)}
	d, log := &wire.Dialer{Dial: cfg.Dial}, cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.TLS != nil {
		var err error
		if c.source, err = wire.Certs(cfg.TLS.CertFile, cfg.TLS.KeyFile, cfg.TLS.CAFile, log); err != nil {
			return nil, fmt.Errorf("ark: %w", err)
		}
		d.TLS = c.source
	}
	c.router = routing.New(cfg.Servers, d)
	c.router.Inherit(cfg.Inherited)
	c.router.LogWaits(log)
	c.ctx, c.end = context.WithCancel(context.Background())
	c.identity.init(cfg.Purpose, cfg.UID)
	c.holds.init(c)
	c.names.init(c)
	pool := workerpool.Until(c.ctx.Done())
	read := func(ctx context.Context, pieces []*piece) { c.askServer(ctx, pieces) }
	c.smallReads.init(c.ctx, pool, wire.SmallBytes, read) // they stay on the shared connection, ahead of bulk data
	c.bulkReads.init(c.ctx, pool, combinedBytes, read)
	c.lookups.init(c.ctx, pool, combinedLookups, func(ctx context.Context, batch []*Lookup) { _ = c.askBatch(ctx, batch) }) // each gets the error
	for i := range uint32(maxCommands) {
		c.commandChannels <- &channel{number: i}
	}
	for i := range c.writes {
		c.writes[i] = &channel{number: uint32(maxCommands + i), free: make(chan struct{}, 1)}
		c.writes[i].free <- struct{}{}
	}
	return c, nil
}

// Connect waits until a server responds, or ctx ends.
func (c *Client) Connect(ctx context.Context) error {
	if err := c.router.Refresh(ctx); err != nil {
		return fmt.Errorf("ark: %w", err)
	}
	c.started.Do(func() {
		c.background(func() { c.router.Run(c.ctx) })
		c.background(func() { c.router.Observe(c.ctx, 0, nil) })
		c.background(c.holds.run)
	})
	return nil
}

func (c *Client) shut() {
	c.end()
	c.router.Close()
	c.tasks.Wait()
	if c.source != nil {
		c.source.Close()
	}
}

// Close ends the session and the connection.
func (c *Client) Close() error {
	// Not simply Config.Timeout: a program should exit soon when the cluster is down.
	ctx, cancel := context.WithTimeout(c.ctx, DialTime+min(closeCommits*time.Duration(c.commitTime.Load()), c.cfg.Timeout))
	defer cancel()
	c.holds.drain(ctx)
	c.names.leases.abandon()
	c.mu.Lock()
	s := c.session
	c.session, c.closed = nil, true
	c.mu.Unlock()
	var err error
	if s != nil {
		err = c.router.Call(ctx, wire.KindCommand, c.addressed(&wire.Command{Op: wire.OpCloseSession, Session: s.id, Seq: 1 << 62}), &wire.Result{})
	}
	c.shut()
	return err
}

// background runs a task that ends with the client's context, and reports false if the client is closed.
func (c *Client) background(task func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.tasks.Go(task)
	}
	return !c.closed
}

// Context ends when the client is closed.
func (c *Client) Context() context.Context { return c.ctx }

// Timeout returns how long an operation may go without progress.
func (c *Client) Timeout() time.Duration { return c.cfg.Timeout }

// opContext returns the context of an operation. It ends after Config.Timeout without progress, or when the client is
// closed.
func (c *Client) opContext(parent context.Context) (*wire.IdleContext, context.CancelFunc) {
	ctx := wire.WithIdleTimeout(parent, c.cfg.Timeout)
	if parent == c.ctx { // as for a File's background work
		return ctx, ctx.Cancel
	}
	stop := context.AfterFunc(c.ctx, ctx.Cancel)
	return ctx, func() {
		stop()
		ctx.Cancel()
	}
}

// WhileWriting returns a context that ends when the client's writes have made no progress for limit.
func (c *Client) WhileWriting(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx := wire.WithIdleTimeout(parent, limit)
	ctx.QueueBehind(&c.uploads.progress)
	return ctx, ctx.Cancel
}

// sleep ends early if the client is closed.
func (c *Client) sleep(d time.Duration) { concurrent.Sleep(c.ctx, d) }

// Identity returns the value for a successor's Config.Inherited.
func (c *Client) Identity() routing.Identity { return c.router.Identity() }

// Certificate returns the client's certificate, or nil without TLS.
func (c *Client) Certificate() *x509.Certificate {
	if c.source == nil {
		return nil
	}
	return c.source.Own()
}

// Cluster returns the last known topology.
func (c *Client) Cluster() topology.Cluster {
	f, _ := c.router.Cluster()
	return f
}

// Ask sends a query to the metadata servers.
func (c *Client) Ask(ctx context.Context, q *wire.Query) (*wire.QueryResult, error) {
	if len(q.Path) > wire.MaxPath {
		return nil, fmt.Errorf("%w: a path has %d bytes; the limit is %d", namespace.TooLong, len(q.Path), wire.MaxPath)
	}
	if err := cmp.Or(c.identity.check(), c.beforeQuery(ctx)); err != nil {
		return nil, err
	}
	q.Within = within(ctx)
	if q.IsLookup() {
		return c.askCombined(ctx, q)
	}
	return c.askAlone(ctx, q)
}

func (c *Client) askAlone(ctx context.Context, q *wire.Query) (*wire.QueryResult, error) {
	ctx, cancel := c.opContext(ctx)
	defer cancel()
	a := &wire.QueryResult{}
	q.POSIX, q.Shares, q.FileSystem = true, true, c.Cluster().ID
	c.holds.noteRequest()
	if err := c.router.Lookup(ctx, wire.KindQuery, q, a); err != nil {
		return nil, mapRefusal(err)
	}
	return a, mapError(a.Error)
}

// Read sends a request that any metadata server can answer.
func (c *Client) Read(ctx context.Context, k wire.Kind, v, answer any) error {
	if err := c.AwaitUsable(ctx); err != nil {
		return err
	}
	ctx, cancel := c.opContext(ctx)
	defer cancel()
	return c.router.Call(ctx, k, v, answer)
}

// Lead sends a request that only the metadata leader can answer.
func (c *Client) Lead(ctx context.Context, k wire.Kind, v, answer any) error {
	ctx, cancel := c.opContext(ctx)
	defer cancel()
	return c.router.CallLeader(ctx, k, v, answer)
}
