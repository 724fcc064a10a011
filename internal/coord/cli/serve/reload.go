package serve

import (
	"fmt"
	"log/slog"
	"slices"

	"gopherwood/internal/cluster/service"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/sasl/krb5"
	"gopherwood/internal/coord/sasl/peerauth"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/filewatch"
)

// secrets are the passwords and keys in use. After the start they belong to the goroutine that reloads.
type secrets struct {
	files   filewatch.Stamps // of the last attempt to read them
	clients []sasl.Mechanism
	section bool // the JAAS file had a section for clients at the start
	peers   peerauth.Credentials
}

// load reads them into c.
func (k *secrets) load(s *settings, c *daemon.Config, log *slog.Logger) error {
	l := s.newLogins(log)
	if err := l.read(); err != nil {
		return cliutil.UsageError{Err: err}
	}
	k.files, k.clients, c.Server.Security.SASL = l.files, l.clients, l.clients
	k.section = l.sections[l.clientSection()] != nil
	if l.peers == nil {
		return nil
	}
	q := s.Auth.Quorum
	k.peers.Set(l.peers)
	c.Peers.Login = &peer.Login{Credentials: &k.peers, Dial: q.LearnerRequires, Required: q.ServerRequires}
	if q.ServerRequires {
		log.Info("SASL between servers is required")
	} else {
		log.Warn("SASL between servers is enabled, but servers that do not log in are still accepted; finish with quorum.auth.learnerRequireSasl, then quorum.auth.serverRequireSasl")
	}
	return nil
}

func (k *secrets) reload(s *settings, srv *server.Server, log *slog.Logger) error {
	l := s.newLogins(log)
	err := l.read()
	if k.files = l.files; err != nil {
		return err
	}
	if name := l.clientSection(); k.section && l.sections[name] == nil { // as in a file that was truncated
		return l.inJAAS(fmt.Errorf("it has no section %s any more; restore it, or restart the server to disable SASL", name))
	}
	if l.peers != nil {
		k.peers.Set(l.peers)
	}
	krb5.KeepReplays(k.clients, l.clients)
	if slices.ContainsFunc(l.clients, func(m sasl.Mechanism) bool { return m.Name() == krb5.Name }) {
		k.clients = l.clients // otherwise the replay cache stays, for when Kerberos returns
	}
	return srv.SetSASL(l.clients)
}

// reloadables are the parts of c that are read again on SIGHUP, and when their files change.
func (s *settings) reloadables(c *daemon.Config, srv *server.Server, log *slog.Logger) []service.Reloadable {
	all, k := service.Certificates(c.Certificates()...), &s.secrets
	if len(k.files) == 0 {
		return all
	}
	return append(all, service.Reloadable{
		Name: "SASL users and keys", Reload: func() error { return k.reload(s, srv, log) }, Changed: func() bool { return k.files.Changed() },
	})
}
