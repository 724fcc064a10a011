// Package admin is the HTTP interface of an Ark server, for operators and monitors.
//
//	/healthz      the process has started and works
//	/readyz       its replicas are up to date and can be read; with ?redundancy, so are all others
//	/metrics      for Prometheus: its disks and, on the metadata leader, the cluster
//	/ark/health   the cluster's status, and what is wrong with it
//	/ui/          the same as a web page; / redirects there
//	/replica/…    on metadata servers: package replica/admin
//
// With TLS, everything but the two probes needs a client certificate. Any role may read the status; the guarded routes of package
// replica/admin need the role admin.
package admin

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/concurrent"
	public "gopherwood/replica"
	replicaadmin "gopherwood/replica/admin"
)

// HealthPath is the route that returns a [Health].
const HealthPath = "/ark/health"

// Health is the cluster's state.
type Health struct {
	Status   *ark.Status `json:"status,omitempty"` // nil if no metadata leader answers
	Findings []Finding   `json:"findings"`

	sessions []ark.Session // only for the status page
	quotas   []ark.Quota   // likewise
}

// Handler serves the routes. The caller's listener does TLS, and sets http.Request.TLS.
type Handler struct {
	s      *server.Server
	mux    *http.ServeMux
	client chan *ark.Client // holds the client, or nil before the first use; empty during a dial
}

// New returns the handler of a server, which need not have joined yet.
func New(s *server.Server) *Handler {
	h := &Handler{s: s, mux: http.NewServeMux(), client: make(chan *ark.Client, 1)}
	h.client <- nil
	h.mux.Handle("GET /healthz", probe(func(*http.Request) error { return alive(s) }))
	ready := &readyProbe{local: func() error { return Ready(s) }, status: h.status}
	h.mux.Handle("GET /readyz", probe(ready.check))
	metrics := NewRegistry(func(to chan<- prometheus.Metric) { emitter{to: to}.collect(s) })
	h.mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{Registry: metrics}))
	h.mux.HandleFunc("GET "+HealthPath, func(w http.ResponseWriter, r *http.Request) {
		adminhttp.WriteJSON(w, http.StatusOK, h.examine(r.Context()))
	})
	page := &statusPage{id: s.Config().ID, examine: h.examineForPage, own: func() ownState { return ownStateOf(s) }}
	page.route(h.mux)
	if m := s.Master(); m != nil {
		h.mux.Handle(replicaadmin.Prefix, replicaadmin.Handler((*public.Replica)(m.Replica()), replicaadmin.Options{Logger: s.Config().Logger, Authorize: h.authorizeChange}))
	}
	return h
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/healthz" && r.URL.Path != "/readyz" {
		if _, err := h.authorize(r, wire.RoleReader); err != nil {
			w.Header().Set("Connection", "close") // the client may have a better certificate by its next attempt
			adminhttp.WriteJSON(w, http.StatusForbidden, replicaadmin.Error{Text: err.Error()})
			return
		}
		if r.TLS != nil {
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			go h.endIfWithdrawn(ctx, cancel, r)
			r = r.WithContext(ctx)
		}
	}
	h.mux.ServeHTTP(w, r)
}

// endIfWithdrawn ends a long request, such as a page that updates itself, when its certificate loses its access.
func (h *Handler) endIfWithdrawn(ctx context.Context, end func(), r *http.Request) {
	for concurrent.Sleep(ctx, certs.WatchInterval) {
		if _, err := h.authorize(r, wire.RoleReader); errors.Is(err, wire.ErrForbidden) {
			end()
		}
	}
}

func (h *Handler) authorize(r *http.Request, need wire.Role) (wire.Peer, error) {
	var chain []*x509.Certificate
	if r.TLS != nil {
		chain = r.TLS.PeerCertificates
	}
	p := wire.NewPeer(r.RemoteAddr, chain)
	if h.s.Config().TLS != nil && len(chain) == 0 {
		return p, errors.New("this server uses TLS: connect with HTTPS and a client certificate (--tls-cert, --tls-key, --tls-ca)")
	}
	for _, source := range h.s.Certificates() {
		if verified := slices.Concat(r.TLS.VerifiedChains...); len(verified) > 0 && !source.Trusts(verified) {
			return p, wire.Refused(wire.Forbidden, "permission denied: the CA of this certificate is no longer trusted")
		}
	}
	return p, h.s.Authorize(&p, need)
}

// authorizeChange guards backups, the Raft log and changes of the metadata servers.
func (h *Handler) authorizeChange(r *http.Request) error {
	by, err := h.authorize(r, wire.RoleAdmin)
	if err != nil {
		return err
	}
	if !replicaadmin.FromOwner(r) {
		return errors.New("only local requests from root or the server's user are allowed; send the request to localhost on the server's host (sudo)")
	}
	h.s.Config().Logger.Info("an operator has sent a request to the admin port", "by", by.String(), "what", r.URL.RequestURI())
	return nil
}

// Close ends the handler's connections.
func (h *Handler) Close() {
	c := <-h.client
	if h.client <- nil; c != nil {
		_ = c.Close() // it has no session
	}
}

func (h *Handler) examine(ctx context.Context) Health {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	if status, err := h.status(ctx); err == nil {
		return Health{Status: status, Findings: Examine(status)}
	}
	f := findings{h.noStatus()}
	for _, p := range certs.Problems(certs.Expiries(h.s.Certificates()...), time.Now()) { // it may be the cause
		f.certificate(fmt.Sprint("server ", h.s.Config().ID), ark.CertificateProblem(p))
	}
	return Health{Findings: f}
}

// status asks the leader. If that is this server, it needs no connection, which may be what is broken.
func (h *Handler) status(ctx context.Context) (*ark.Status, error) {
	if m := h.s.Master(); m != nil {
		if own := m.Status(); own != nil && m.Replica().SyncProposals(ctx) == nil {
			return ark.StatusOf(own), nil
		}
	}
	c, err := h.dial(ctx)
	if err != nil {
		return nil, err
	}
	return c.Status(ctx)
}

// examineForPage is examine with a short timeout if the leader is absent, as the page also shows this server's own
// disks.
func (h *Handler) examineForPage(ctx context.Context) Health {
	if !h.leaderResponds() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, pageTimeout)
		defer cancel()
	}
	health := h.examine(ctx)
	if health.Status != nil {
		ctx, cancel := context.WithTimeout(ctx, pageTimeout)
		defer cancel()
		if c, err := h.dial(ctx); err == nil {
			health.sessions, _ = c.Sessions().All(ctx) // the page then has only their number
			health.quotas, _ = c.Quotas().All(ctx)     // the page then lists none
		}
	}
	return health
}

// leaderResponds reports whether this server's heartbeats are being answered.
func (h *Handler) leaderResponds() bool {
	disks := h.s.Storage()
	return disks != nil && disks.Stats().HeartbeatAge <= leader.SilentAfter
}

// noStatus explains why the leader has not reported the status.
func (h *Handler) noStatus() Finding {
	if h.leaderResponds() {
		return Finding{
			Level: Warning, Kind: "slow_leader",
			What: "the metadata leader is slow: it answers heartbeats, " +
				"but has not reported the cluster's status in time",
			Do: "check the metadata servers' load, disks and links",
		}
	}
	return Finding{
		Level: Error, Kind: "no_leader",
		What: "no metadata leader responds to this server, and without one no file can be read or written",
		Do: "start a majority of the servers in --masters, or all of them in a new cluster; " +
			"if they are running, check their disks and links",
	}
}

func (h *Handler) dial(ctx context.Context) (c *ark.Client, err error) {
	select {
	case c = <-h.client:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c == nil {
		own := h.s.Config()
		config := ark.Config{Servers: slices.Sorted(maps.Values(own.Masters)), Dial: own.Env.Dial}
		if own.TLS != nil {
			config.TLS = &ark.TLS{CertFile: own.TLS.CertFile, KeyFile: own.TLS.KeyFile, CAFile: own.TLS.CAFile}
		}
		c, err = ark.Dial(ctx, config)
	}
	h.client <- c
	return c, err
}
