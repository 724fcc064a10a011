package history

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/platform/adminhttp"
)

// Options says how a Client behaves. The zero value works.
type Options struct {
	// Authorization holds the reader's credentials, such as "digest user:password". Each is sent as a header of that
	// name.
	Authorization []string
	// TLS configures HTTPS, and makes it the default for addresses without a scheme.
	TLS *tls.Config
	// HTTP makes the requests, in place of a client with TLS. It should have no Timeout.
	HTTP *http.Client
	// Timeout bounds the silence of a server during one request, not counting a feed's wait for changes. It is also how long an undo
	// retries while no server answers. Zero is 30 s.
	Timeout time.Duration
	// Ensemble is the ID of the ensemble that the servers must belong to. Empty: that of the first to answer.
	Ensemble string
	// Export reads history without applying ACLs, as an archive needs it. Servers allow that only to operators.
	Export bool
	// Stale reads what the servers have without asking a quorum, as during an outage. The latest writes may be missing then.
	Stale bool
	// Archive supplies what no server has. Nil: there is none.
	Archive Source
	// OnRetry is called with the reason whenever a feed or an undo is about to pause and try again. It may be nil.
	OnRetry func(error)
}

// Client reads the history of one ensemble. It is safe for concurrent use.
type Client struct {
	options   Options
	http      *http.Client
	servers   []server
	preferred atomic.Int32           // the index of the server to ask first
	ensemble  atomic.Pointer[string] // nil until it is known

	maxBatch, maxHeld int // change.MaxRevivals and maxHeldBytes, except in tests
}

// server is one admin port.
type server struct {
	addr string // for messages
	url  string // without a final slash
}

// New returns a client of the given admin ports, each "host:port" or a URL. It does not connect yet.
func New(addrs []string, o Options) (*Client, error) {
	if len(addrs) == 0 {
		return nil, errors.New("history: no admin address was given")
	}
	if o.Timeout < 0 {
		return nil, fmt.Errorf("history: the timeout %v is negative", o.Timeout)
	}
	o.Timeout, o.Authorization = cmp.Or(o.Timeout, defaultTimeout), slices.Clone(o.Authorization)
	c := &Client{options: o, http: o.HTTP, maxBatch: change.MaxRevivals, maxHeld: maxHeldBytes}
	for _, addr := range addrs {
		s, err := parseServer(addr, o.TLS != nil)
		if err != nil {
			return nil, err
		}
		c.servers = append(c.servers, s)
	}
	if o.Ensemble != "" {
		c.ensemble.Store(&o.Ensemble)
	}
	if c.http == nil {
		c.http = &http.Client{
			Transport: &http.Transport{
				Proxy: adminhttp.Proxy, DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext,
				TLSClientConfig: o.TLS.Clone(), IdleConnTimeout: idleTimeout,
			},
			// No history route redirects, and credentials are for the given addresses only.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}
	}
	return c, nil
}

func parseServer(addr string, secure bool) (server, error) {
	base := adminhttp.URL(addr, secure)
	u, err := url.Parse(base)
	if err == nil && u.User != nil {
		return server{}, fmt.Errorf("history: the admin address %q must not contain credentials", u.Redacted())
	}
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || strings.ContainsAny(base, "?#") {
		return server{}, fmt.Errorf("history: %q is not an admin address: use host:port, http://host:port or https://host:port", addr)
	}
	return server{addr: addr, url: strings.TrimSuffix(base, "/")}, nil
}

// Close releases idle connections, unless they are those of Options.HTTP.
func (c *Client) Close() {
	if c.options.HTTP == nil {
		c.http.CloseIdleConnections()
	}
}

// pin makes id the client's ensemble if it has none yet, and fails if it has another. An empty id matches any.
func (c *Client) pin(id string) error {
	if id == "" || c.ensemble.CompareAndSwap(nil, &id) || id == c.pinned() {
		return nil
	}
	return fmt.Errorf("%w: %s is not %s (a restore from a backup also starts a new ensemble)", ErrOtherEnsemble, id, c.pinned())
}

// pinned is the client's ensemble, or "".
func (c *Client) pinned() string {
	if id := c.ensemble.Load(); id != nil {
		return *id
	}
	return ""
}
