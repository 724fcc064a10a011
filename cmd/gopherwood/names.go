package main

import (
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/discovery"
	"gopherwood/internal/discovery/catalog"
	"gopherwood/internal/discovery/dnsd"
	"gopherwood/internal/discovery/feeds"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/server"
	"gopherwood/zk"
)

// usualNames are the subtrees in which programs look for each other unless they are told otherwise: Curator and Spring Cloud, Dubbo,
// Patroni, Kafka, Solr and HBase.
const usualNames = "/services,/dubbo,/service,/brokers,/controller,/live_nodes,/hbase"

const (
	defaultZone = "gopherwood"
	// defaultDNSTTL is what resolvers remember for so long that most lookups end there, and dead servers are soon forgotten.
	defaultDNSTTL = 5 * time.Second
	maxDNSTTL     = time.Hour
	// servingPoll is how often it is looked whether the server has its data.
	servingPoll = 50 * time.Millisecond
)

// nameFlags say which services have names, and where they are told.
type nameFlags struct {
	subtrees string
	port     int
	host     string
	zones    string
	ttl      time.Duration
}

func (n *nameFlags) flags(f *pflag.FlagSet) {
	f.StringVar(&n.subtrees, "names", "", "subtrees whose services can be found by DNS and under /names on the admin port, as /services,/staging/services=staging: what is behind = ends their names (with --dns-port: "+usualNames+")")
	f.IntVar(&n.port, "dns-port", 0, "port for DNS, UDP and TCP, such as 8600; 0 for none")
	f.StringVar(&n.host, "dns-address", "", "interface for DNS (default: all)")
	f.StringVar(&n.zones, "dns-zone", defaultZone, "zones that services are found in; with one called consul also as consul has them")
	f.DurationVar(&n.ttl, "dns-ttl", defaultDNSTTL, "for how long resolvers may remember an answer")
}

// roots are the subtrees; none: nothing has a name.
func (n *nameFlags) roots() ([]catalog.Root, error) {
	text := n.subtrees
	if text == "" && n.port != 0 {
		text = usualNames
	}
	var roots []catalog.Root
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		path, label, labelled := strings.Cut(part, "=")
		if err := zk.ValidatePath(path); err != nil {
			return nil, usagef("--names: %w", err)
		}
		if labelled && catalog.Label(label) != label {
			return nil, usagef("--names %s: %q can't end a name; give small letters, digits and -", part, label)
		}
		roots = append(roots, catalog.Root{Path: path, Label: label})
	}
	return roots, nil
}

// nameServer tells where services are. Nil: nobody does.
type nameServer struct {
	dir  *discovery.Directory
	dns  *dnsd.Server // nil: none
	quit chan struct{}
	done chan struct{}
}

// openNames takes the port for DNS. It answers that it can't say yet, until start.
func (s *settings) openNames(log *slog.Logger) (*nameServer, error) {
	f := &s.names
	roots, err := f.roots()
	switch {
	case err != nil:
		return nil, err
	case f.port < 0 || f.port > 65535:
		return nil, usagef("--dns-port %d: give a number from 1 to 65535, or 0 for none", f.port)
	case f.ttl < 0 || f.ttl > maxDNSTTL:
		return nil, usagef("--dns-ttl %v: give a time from 0s to %v", f.ttl, maxDNSTTL)
	case len(roots) == 0:
		return nil, nil
	}
	n := &nameServer{dir: discovery.New(roots), quit: make(chan struct{}), done: make(chan struct{})}
	if f.port == 0 {
		return n, nil
	}
	n.dns, err = dnsd.New(dnsd.Config{Names: n.dir, Zones: strings.Split(f.zones, ","), TTL: uint32(f.ttl / time.Second), Self: s.ownAddrs(), Log: log})
	if err != nil {
		return nil, usagef("--dns-zone: %w", err)
	}
	addr := net.JoinHostPort(f.host, strconv.Itoa(f.port))
	if err := n.dns.Listen(addr); err != nil {
		return nil, usagef("the port for DNS can't be opened (--dns-port, --dns-address): %w", err)
	}
	log.Info("answering DNS", "address", n.dns.Addr(), "zones", f.zones, "names", f.subtrees)
	return n, nil
}

// ownAddrs are those by which others know this server, if it was told one.
func (s *settings) ownAddrs() (addrs []netip.Addr) {
	for _, text := range []string{s.names.host, s.listen, hostOf(s.advertise)} {
		if a, err := netip.ParseAddr(text); err == nil && !a.IsUnspecified() {
			return []netip.Addr{a.Unmap()}
		}
	}
	return nil
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr) // "": none
	return host
}

// start reads the tree once the server has it, and follows it from then on.
func (n *nameServer) start(srv *server.Server) {
	if n == nil {
		return
	}
	go func() {
		defer close(n.done)
		if hasData(srv, n.quit) {
			n.dir.Start(srv)
			<-n.quit
			n.dir.Close()
		}
	}()
}

// hasData waits until a server has its data; false: quit was closed before.
func hasData(srv *server.Server, quit <-chan struct{}) bool {
	for !srv.IsServing() && !srv.IsReadOnly() {
		select {
		case <-time.After(servingPoll):
		case <-quit:
			return false
		}
	}
	return true
}

// close ends what start has begun.
func (n *nameServer) close() {
	if n == nil {
		return
	}
	close(n.quit)
	<-n.done
}

// stopDNS lets go of the port.
func (n *nameServer) stopDNS() {
	if n != nil && n.dns != nil {
		n.dns.Close()
	}
}

// changed is server.Config.Changed.
func (n *nameServer) changed() func(string, bool) {
	if n == nil {
		return nil
	}
	return n.dir.Changed
}

// handle puts the feeds on the admin port, or a sentence in their place.
func (n *nameServer) handle(mux *http.ServeMux) {
	if n == nil {
		none := func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "no services have names here; start the server with --names "+usualNames, http.StatusNotFound)
		}
		mux.HandleFunc("/names", none)
		mux.HandleFunc("/names/", none)
		return
	}
	h := feeds.Handler(n.dir)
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
		full := int64(0)
		if a.Full {
			full = 1
		}
		all := []adminserver.Figure{
			{Name: "names_services", Value: int64(a.Services), Help: "Services that can be found."},
			{Name: "names_znodes", Value: int64(a.Nodes), Help: "Znodes in the subtrees whose services can be found."},
			{Name: "names_incomplete", Value: full, Help: "1 if there are more of those than are kept, so that some services are missing."},
			{Name: "names_lag_ms", Value: srv.OutOfTouch().Milliseconds(), Help: "For how long nothing has proven that this server knows the newest services, in ms. It answers all the same."},
		}
		if n.dns == nil {
			return all
		}
		c := &n.dns.Counts
		return append(all,
			adminserver.Figure{Name: "dns_queries", Value: c.Queries.Load(), Counter: true, Help: "DNS queries."},
			adminserver.Figure{Name: "dns_unknown_names", Value: c.Unknown.Load(), Counter: true, Help: "DNS queries for names that there are not (NXDOMAIN)."},
			adminserver.Figure{Name: "dns_refused", Value: c.Refused.Load(), Counter: true, Help: "DNS queries for other zones."},
			adminserver.Figure{Name: "dns_failures", Value: c.Failed.Load(), Counter: true, Help: "DNS queries that could not be answered yet, or were malformed."},
			adminserver.Figure{Name: "dns_truncated", Value: c.Cut.Load(), Counter: true, Help: "DNS answers that did not fit, so that whoever asked has to ask again over TCP."},
		)
	}
}
