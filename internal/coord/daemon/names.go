package daemon

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/discovery"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/discovery/dnsd"
	"gopherwood/internal/coord/discovery/feeds"
	"gopherwood/internal/coord/discovery/hosts"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/concurrent"
)

// nameServer tells where services are. Nil: nobody does.
type nameServer struct {
	dir      *discovery.Directory
	dns      *dnsd.Server // nil: none
	hosts    *hosts.Cache
	maxStale time.Duration                 // 0: no limit
	srv      atomic.Pointer[server.Server] // nil until run
}

// stale says whether the server has been cut off from the quorum for longer than its services may be trusted.
func (n *nameServer) stale() bool {
	srv := n.srv.Load()
	return srv != nil && n.maxStale > 0 && srv.OutOfTouch() > n.maxStale
}

// openNames takes the port for DNS. It answers that it can't say yet, until run.
func openNames(c *Config) (_ *nameServer, err error) {
	f, log := &c.Names, c.Log
	if len(f.Roots) == 0 {
		return nil, nil
	}
	n := &nameServer{dir: discovery.New(f.Roots), maxStale: f.MaxStale}
	n.hosts = hosts.New(hosts.Config{Self: f.Self, Log: log})
	if f.DNS.Port == 0 {
		return n, nil
	}
	n.dns, err = dnsd.New(dnsd.Config{
		Names: n.dir, Zones: strings.Split(f.Zones, ","), TTL: uint32(f.TTL / time.Second), Self: f.Self, Hosts: n.hosts, Stale: n.stale,
		MaxConns: f.MaxDNSConns, Log: log,
	})
	if err != nil {
		return nil, &SetupError{Part: PartDNSZones, Err: err}
	}
	if err := n.dns.Listen(f.DNS.String()); err != nil {
		return nil, &SetupError{Part: PartDNSPort, Err: err}
	}
	log.Info("serving DNS", "address", n.dns.Addr(), "zones", f.Zones, "names", f.Subtrees)
	return n, nil
}

// run reads the tree once the server has it, and follows it until ctx ends.
func (n *nameServer) run(ctx context.Context, srv *server.Server) {
	if n == nil {
		return
	}
	n.srv.Store(srv)
	if hasData(ctx, srv) {
		n.dir.Start(srv)
		<-ctx.Done()
		n.dir.Close()
	}
}

// hasData waits until a server has its data; false: ctx ended before.
func hasData(ctx context.Context, srv *server.Server) bool {
	for !srv.IsServing() && !srv.IsReadOnly() {
		if !concurrent.Sleep(ctx, servingPoll) {
			return false
		}
	}
	return true
}

// handle puts the feeds on the admin port, or a sentence in their place.
func (n *nameServer) handle(mux *http.ServeMux) {
	if n == nil {
		none := func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "service discovery is disabled; start the server with --names "+catalog.DefaultSubtrees, http.StatusNotFound)
		}
		mux.HandleFunc("/names", none)
		mux.HandleFunc("/names/", none)
		return
	}
	h := feeds.Handler(feeds.Config{Directory: n.dir, Hosts: n.hosts, Stale: n.stale})
	for _, pattern := range []string{"/names", "/names/", "/v3/discovery:endpoints"} {
		mux.Handle(pattern, h)
	}
}

// figures are what monitors are told.
func (n *nameServer) figures(srv *server.Server) func() []adminserver.Figure {
	if n == nil {
		return nil
	}
	return func() []adminserver.Figure {
		a := n.dir.Account()
		gauge := map[bool]int64{true: 1}
		all := []adminserver.Figure{
			{Name: "names_services", Value: int64(a.Services), Help: "Discoverable services."},
			{Name: "names_znodes", Value: int64(a.Nodes), Help: "Znodes in the published subtrees."},
			{Name: "names_incomplete", Value: gauge[a.Full], Help: "1 if the published subtrees exceed the znode limit, so that some services are missing."},
			{Name: "names_lag_ms", Value: srv.OutOfTouch().Milliseconds(), Help: "Time since this server last confirmed with the quorum that its services are current, in ms."},
			{Name: "names_stale", Value: gauge[n.stale()], Help: "1 if names_lag_ms exceeds --names-max-stale, so that role names and the HTTP feeds fail."},
			{Name: "names_conflicts", Value: int64(a.Conflicts), Help: "Names claimed by more than one service."},
		}
		if n.dns == nil {
			return all
		}
		c := &n.dns.Counts
		return append(all,
			adminserver.Figure{Name: "dns_queries", Value: c.Queries.Load(), Counter: true, Help: "DNS queries."},
			adminserver.Figure{Name: "dns_unknown_names", Value: c.Unknown.Load(), Counter: true, Help: "DNS queries for nonexistent names (NXDOMAIN)."},
			adminserver.Figure{Name: "dns_refused", Value: c.Refused.Load(), Counter: true, Help: "DNS queries refused because they are for other zones."},
			adminserver.Figure{Name: "dns_failures", Value: c.Failed.Load(), Counter: true, Help: "DNS queries that failed or were malformed."},
			adminserver.Figure{Name: "dns_truncated", Value: c.Cut.Load(), Counter: true, Help: "Truncated DNS responses, which the client must retry over TCP."},
		)
	}
}
