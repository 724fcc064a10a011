package serve

import (
	"log/slog"

	"gopherwood/internal/cli/service"
	"gopherwood/internal/ops/daemon"
	"gopherwood/internal/sasl"
	"gopherwood/internal/sasl/krb5"
	"gopherwood/internal/server"
)

// reloadables are the parts of c that SIGHUP reads again.
func (s *settings) reloadables(c *daemon.Config, srv *server.Server, log *slog.Logger) []service.Reloadable {
	all := service.Certificates(certificates(c)...)
	if i := &s.identities; i.saslUsers == "" && i.jaas == "" && i.keytab == "" && s.file.Security.JAASFile == "" {
		return all
	}
	kerberos := acceptorIn(c.Server.Security.SASL)
	return append(all, service.Reloadable{Name: "SASL users and keys", Reload: func() error {
		security, err := s.security(log)
		if err != nil {
			return err
		}
		if next := acceptorIn(security.SASL); next != nil {
			if kerberos != nil {
				next.Replace(kerberos)
			}
			kerberos = next
		}
		return srv.SetSASL(security.SASL)
	}})
}

// acceptorIn returns the Kerberos mechanism, or nil.
func acceptorIn(mechanisms []sasl.Mechanism) *krb5.Acceptor {
	for _, m := range mechanisms {
		if a, ok := m.(*krb5.Acceptor); ok {
			return a
		}
	}
	return nil
}
