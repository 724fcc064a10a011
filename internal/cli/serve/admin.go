package serve

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/certs"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/historywire"
	"gopherwood/internal/ops/adminport"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/ops/historyapi"
)

// adminTimeout bounds a request to the admin port; profiles take long.
const adminTimeout = 2 * time.Minute

// adminIdle is how long a connection to the admin port may be idle (admin.idleTimeout).
const adminIdle = 30 * time.Second

// adminFlags is what serve was told of TLS on the admin port by flags. For what they do not say there is the file.
type adminFlags struct {
	files cliutil.PEMFiles
	mixed bool
}

func (a *adminFlags) flags(f *pflag.FlagSet) {
	f.StringVar(&a.files.Cert, "admin-tls-cert", "", "certificate chain file (PEM, PKCS #12 or JKS); enables HTTPS")
	f.StringVar(&a.files.Key, "admin-tls-key", "", "PEM private key file (default: read from --admin-tls-cert)")
	f.StringVar(&a.files.CA, "admin-tls-ca", "", "CA file; requires client certificates on the admin port (mutual TLS)")
	f.BoolVar(&a.mixed, "admin-tls-also-plain", false, "also accept plain HTTP on the admin port")
}

// adminMaterial is TLS for the admin port. Nil: there is none. Without flags it is the members' material, as in
// ZooKeeper.
func (s *settings) adminMaterial(log *slog.Logger) (*certs.Source, error) {
	f, flags := &s.file.Secure, &s.admin
	if !f.AdminTLS && !f.AdminUnified && flags.files.Cert == "" {
		switch {
		case *flags != adminFlags{}:
			return nil, cliutil.Usagef("--admin-tls-key, --admin-tls-ca and --admin-tls-also-plain require --admin-tls-cert")
		case f.AdminClientAuth:
			return nil, cliutil.Usagef("admin.needClientAuth=true requires TLS on the admin port; also set admin.forceHttps=true")
		}
		return nil, nil
	}
	if f.QuorumMistake != nil {
		return nil, cliutil.UsageError{Err: f.QuorumMistake}
	}
	o := flags.files.Material(f.QuorumTLS, "ssl.quorum.", "--admin-tls-")
	o.Name, o.Log, o.CheckClientName = "the admin port", log, false
	o.ClientAuth, o.ClientAuthSetting = certs.ClientAuthNone, "admin.needClientAuth"
	if f.AdminClientAuth || flags.files.CA != "" {
		o.ClientAuth = certs.ClientAuthNeed
	}
	return openMaterial(o)
}

// adminMixed says whether an admin port with TLS takes HTTP, too. admin.forceHttps wins over admin.portUnification.
func (s *settings) adminMixed() bool {
	if s.admin.files.Cert != "" {
		return s.admin.mixed
	}
	return !s.file.Secure.AdminTLS
}

// adminPorts are the HTTP servers for people and monitors.
type adminPorts struct {
	mux       *http.ServeMux
	http      *http.Server
	metrics   *http.Server // for metricsProvider.httpPort: has nothing else, because it is plain and asks nobody who they are
	listeners []adminport.Listener
	source    *certs.Source // nil: no TLS
	history   *historyapi.API
}

func (a *adminPorts) close() {
	a.history.Close()
	for _, h := range []*http.Server{a.http, a.metrics} {
		if err := h.Close(); err != nil {
			slog.Debug("closing the admin port", "error", err)
		}
	}
	for _, l := range a.listeners { // those that were not served yet
		if err := l.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			slog.Debug("closing the admin port", "error", err)
		}
	}
	if a.source != nil {
		a.source.Close()
	}
}

// openAdmin serves the admin port, and ZooKeeper's port for Prometheus, always without TLS, if the file has one.
func (s *settings) openAdmin(op *adminserver.Operator, history *historyapi.API, log *slog.Logger) (*adminPorts, error) {
	mux := http.NewServeMux()
	mux.Handle("/", op.Handler())
	if !strings.HasPrefix(s.file.AdminURL+"/", historywire.PathChanges+"/") { // else admin.commandURL was there first
		routes := history.Handler()
		mux.Handle(historywire.PathChanges, routes)
		mux.Handle(historywire.PathChanges+"/", routes)
	}
	if s.pprof {
		mux.HandleFunc("/debug/pprof/", pprof.Index)
		mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
		mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
		mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	}
	plain := http.NewServeMux()
	plain.Handle("GET /metrics", op.Handler())
	a := &adminPorts{mux: mux, history: history, http: s.newHTTP(adminserver.Guard(op, mux), s.budget.admin, log), metrics: s.newHTTP(plain, s.budget.metrics, log)}
	if err := s.listenAdmin(a, log); err != nil {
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
				log.Error("the admin port has failed", "error", err)
			}
		}()
	}
	return a, nil
}

func (s *settings) newHTTP(h http.Handler, maxConns int, log *slog.Logger) *http.Server {
	srv := adminport.NewServer(h, maxConns, cmp.Or(time.Duration(s.file.AdminIdleMs)*time.Millisecond, adminIdle), log)
	srv.ReadTimeout, srv.WriteTimeout = adminTimeout, adminTimeout
	return srv
}

// adminHosts are the names under which the admin port answers.
func (s *settings) adminHosts() (h adminserver.Hosts) {
	own, _ := os.Hostname() // "": it has none
	advertised, _, _ := net.SplitHostPort(s.advertise)
	h.Own = []string{own, advertised, s.adminHost, s.listen}
	for _, m := range s.members {
		host, _, _ := net.SplitHostPort(m.PeerAddr) // it was checked
		h.Own = append(h.Own, host)
	}
	h.Listed = strings.FieldsFunc(s.adminNames, func(r rune) bool { return r == ',' || r == ' ' })
	return h
}

// isAdminPrivate says whether the admin port is closed to strangers, by its address or by certificates.
func (s *settings) isAdminPrivate() bool {
	certified := (s.file.Secure.AdminClientAuth || s.admin.files.CA != "") && !s.adminMixed()
	return certified || s.adminHost == "localhost" || net.ParseIP(s.adminHost).IsLoopback()
}

// listenAdmin takes the ports.
func (s *settings) listenAdmin(a *adminPorts, log *slog.Logger) (err error) {
	if a.source, err = s.adminMaterial(log); err != nil {
		return err
	}
	if s.adminPort != 0 {
		l, err := listen("admin-port", "admin.serverPort", s.adminHost, s.adminPort)
		switch {
		case err == nil:
			a.listeners = append(a.listeners, adminport.Listener{Listener: l, Scheme: "http"})
			if a.source != nil {
				a.listeners[0] = adminport.Listener{Listener: l, Scheme: "https", Config: a.source.ServerConfig(), Mixed: s.adminMixed()}
			}
		case s.adminGiven:
			return err
		default:
			log.Warn("admin port disabled: "+err.Error(), "port", s.adminPort)
		}
	}
	if f := s.file; f.MetricsPort != 0 && f.MetricsPort != s.adminPort {
		l, err := listen("config", "metricsProvider.httpPort", f.MetricsAddress, f.MetricsPort)
		switch {
		case err == nil:
			a.listeners = append(a.listeners, adminport.Listener{Listener: l, Scheme: "http", Metrics: true})
		case f.Has("metricsProvider.httpPort"):
			return err
		default:
			log.Warn("metrics port disabled: "+err.Error(), "port", f.MetricsPort)
		}
	}
	return nil
}
