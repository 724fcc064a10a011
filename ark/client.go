package ark

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/client"
)

// Config says where the file system is.
type Config struct {
	// Servers are the masters, as host:port. One that answers is enough.
	Servers []string
	// TLS protects all connections; nil: they are plain. The servers need this client's certificate, and it theirs.
	TLS *TLS
	// Timeout is for how long an operation may make no progress. A slow transfer may take longer: use
	// a context to limit the total time. Default: a minute.
	Timeout time.Duration
	// Dial connects to a server. Default: TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// TLS has the names of PEM files: a certificate, its key (empty: with it), and the authorities that sign everybody's.
type TLS struct{ CertFile, KeyFile, CAFile string }

// Client is a connection to the file system.
type Client struct {
	core   *client.Client
	ctx    context.Context // ends when it is closed
	owners atomic.Uint64   // of locks
}

// Dial connects to the file system. It fails if no server answers within ten seconds.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	core, err := client.Dial(ctx, client.Config{Servers: cfg.Servers, TLS: (*client.TLS)(cfg.TLS), Timeout: cfg.Timeout, Dial: cfg.Dial})
	if err != nil {
		return nil, err
	}
	return &Client{core: core, ctx: core.Context()}, nil
}

// Close ends the connection. Files that are being written should be closed before.
func (c *Client) Close() error { return c.core.Close() }
