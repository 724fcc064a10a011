package serve

import (
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/cliutil"
)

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
	if s.adminPort == 0 && *flags == (adminFlags{}) {
		return nil, nil
	}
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

// consoleFlags are about the web pages on the admin port.
type consoleFlags struct {
	on    bool
	write bool
}

func (c *consoleFlags) flags(f *pflag.FlagSet) {
	f.BoolVar(&c.on, "ui", true, "serve the web console under /ui/ on the admin port")
	f.BoolVar(&c.write, "ui-write", false, "let logged-in console users modify znodes, subject to ACLs")
}

// adminConfig describes the admin port and the port for Prometheus.
func (s *settings) adminConfig() daemon.AdminConfig {
	f := s.file
	return daemon.AdminConfig{
		HTTP: daemon.HTTPPort{
			Address: daemon.Address{Host: s.adminHost, Port: s.adminPort}, Required: s.adminGiven, MaxConns: s.budget.admin,
		},
		Metrics: daemon.HTTPPort{
			Address:  daemon.Address{Host: f.MetricsAddress, Port: f.MetricsPort},
			Required: f.Has("metricsProvider.httpPort"), MaxConns: s.budget.metrics,
		},
		AlsoPlain: s.adminMixed(), Idle: time.Duration(f.AdminIdleMs) * time.Millisecond, MaxFeeds: s.budget.feeds,
		Pprof: s.pprof, Console: s.console.on, ConsoleWrite: s.console.write,
	}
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
