package ark

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
)

// Config configures a [Client].
type Config struct {
	// Servers are the addresses of the metadata servers, as host:port. One reachable server is enough.
	Servers []string
	// TLS enables mutual TLS on all connections. If it is nil, connections are unencrypted.
	TLS *TLS
	// Timeout is how long an operation may go without progress. A slow transfer may take longer in total; use a context
	// to limit that. Default: one minute.
	Timeout time.Duration
	// Dial connects to a server. Default: TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// TLS names the PEM files for mutual TLS: the client's certificate, its private key, and the CAs that sign the
// certificates of servers and clients. KeyFile may be empty if CertFile contains the key.
type TLS struct{ CertFile, KeyFile, CAFile string }

// Client is a connection to the file system. It is safe for concurrent use.
type Client struct {
	core    *client.Client
	ctx     context.Context // canceled by Close
	owners  atomic.Uint64   // the last lock owner ID assigned
	buffers filecache.Pool
	claimed *unixmode.User // nil: the user of the process
}

// Dial connects to the file system. It fails if no server responds within ten seconds.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	config := client.Config{Servers: cfg.Servers, TLS: (*client.TLS)(cfg.TLS), Timeout: cfg.Timeout, Dial: cfg.Dial}
	claimed := access.Claimed(ctx)
	if claimed != nil {
		config.UID = &claimed.UID
	}
	core, err := client.Dial(ctx, config)
	if err != nil {
		return nil, err
	}
	return &Client{core: core, ctx: core.Context(), buffers: filecache.NewPool(core, streamBytes), claimed: claimed}, nil
}

// Close ends the session and closes the connection. Close any files that are open for writing first.
func (c *Client) Close() error { return c.core.Close() }

// convert returns what f makes of each item. The result is not nil, so that its JSON is a list.
func convert[T, R any](items []T, f func(T) R) []R {
	all := make([]R, len(items))
	for i, item := range items {
		all[i] = f(item)
	}
	return all
}

// user returns who the process is now. An administrator's certificate gives it the rights of root.
func (c *Client) user() *access.Caller {
	who := &access.Caller{Client: c.core}
	if c.claimed != nil {
		who.User = *c.claimed
	} else {
		who.User = unixmode.Process()
	}
	if cert := c.core.Certificate(); cert != nil {
		who.Exempt = wire.RoleOf(cert) >= wire.RoleAdmin
	}
	return who
}
