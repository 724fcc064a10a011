package daemon

import (
	"errors"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/history/historyapi"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/platform/adminport"
)

// adminPorts are the HTTP servers for people and monitors.
type adminPorts struct {
	mux       *http.ServeMux
	http      *http.Server
	metrics   *http.Server // for metricsProvider.httpPort: has nothing else, because it is plain and asks nobody who they are
	listeners []adminport.Listener
	history   *historyapi.API
}

func (a *adminPorts) close() {
	a.history.Close()
	_ = a.http.Close()
	_ = a.metrics.Close()
	for _, l := range a.listeners { // those that were not served yet
		_ = l.Close()
	}
}

// openAdmin serves the admin port, and ZooKeeper's port for Prometheus, always without TLS, if there is one.
func openAdmin(c *Config, op *adminserver.Operator, history *historyapi.API) (*adminPorts, error) {
	mux := http.NewServeMux()
	mux.Handle("/", op.Handler())
	if !strings.HasPrefix(c.Operator.CommandURL+"/", historywire.PathChanges+"/") { // else admin.commandURL was there first
		routes := history.Handler()
		mux.Handle(historywire.PathChanges, routes)
		mux.Handle(historywire.PathChanges+"/", routes)
	}
	if c.Admin.Pprof {
		mux.HandleFunc("/debug/pprof/", pprof.Index)
		mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
		mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
		mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	}
	plain := http.NewServeMux()
	plain.Handle("GET /metrics", op.Handler())
	a := &adminPorts{
		mux: mux, history: history,
		http:    c.newHTTP(adminserver.Guard(op, mux), c.Admin.HTTP.MaxConns),
		metrics: c.newHTTP(plain, c.Admin.Metrics.MaxConns),
	}
	if err := a.listen(c); err != nil {
		a.close()
		return nil, err
	}
	for _, l := range a.listeners {
		h := a.http
		if l.Metrics {
			h = a.metrics
		}
		go func() {
			if err := h.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				c.Log.Error("the admin port has failed", "error", err)
			}
		}()
	}
	return a, nil
}

func (c *Config) newHTTP(h http.Handler, maxConns int) *http.Server {
	srv := adminport.NewServer(h, maxConns, c.Admin.Idle, c.Log)
	srv.ReadTimeout, srv.WriteTimeout = adminTimeout, adminTimeout
	return srv
}

// listen binds the ports.
func (a *adminPorts) listen(c *Config) error {
	l, err := c.listenHTTP(PartAdminPort, c.Admin.HTTP)
	switch source := c.Admin.TLS; {
	case err != nil:
		return err
	case l != nil && source != nil:
		secure := adminport.Listener{Listener: l, Scheme: "https", Config: source.ServerConfig(), Mixed: c.Admin.AlsoPlain}
		a.listeners = append(a.listeners, secure)
	case l != nil && c.Clients.TLS != nil: // clients can then read history and export as they connect to the client port
		both := adminport.Listener{Listener: l, Scheme: "http", Config: c.Clients.TLS.ServerConfig(), Mixed: true}
		a.listeners = append(a.listeners, both)
	case l != nil:
		a.listeners = append(a.listeners, adminport.Listener{Listener: l, Scheme: "http"})
	}
	if c.Admin.Metrics.Port == c.Admin.HTTP.Port {
		return nil
	}
	if l, err = c.listenHTTP(PartMetricsPort, c.Admin.Metrics); l != nil {
		a.listeners = append(a.listeners, adminport.Listener{Listener: l, Scheme: "http", Metrics: true})
	}
	return err
}

// listenHTTP returns no listener for a port that is disabled, or optional and unavailable.
func (c *Config) listenHTTP(kind Part, port HTTPPort) (net.Listener, error) {
	if port.Port == 0 {
		return nil, nil
	}
	l, err := c.listen(kind, port.Address)
	if err != nil && !port.Required {
		c.Log.Warn(string(kind)+" disabled: "+c.Explain(err).Error(), "port", port.Port)
		return nil, nil
	}
	return l, err
}
