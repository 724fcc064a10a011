package serve

import (
	"cmp"
	"log/slog"

	"github.com/spf13/pflag"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/certs/keystore"
	"gopherwood/internal/platform/cliutil"
)

// tlsFlags is what serve was told of TLS by flags. For what they do not say there is the file.
type tlsFlags struct {
	port       int
	host       string
	unified    bool
	clients    cliutil.PEMFiles
	clientAuth string
	superUser  string
	members    cliutil.PEMFiles
	mixed      bool
}

func (t *tlsFlags) flags(f *pflag.FlagSet) {
	f.IntVar(&t.port, "secure-client-port", 0, "TLS client port; --client-port is then opened only if set explicitly")
	f.StringVar(&t.host, "secure-client-address", "", "address to bind the TLS client port to (default: all interfaces)")
	f.BoolVar(&t.unified, "tls-on-client-port", false, "also accept TLS on --client-port (port unification)")
	f.StringVar(&t.clients.Cert, "tls-cert", "", "server certificate chain file (PEM, PKCS #12 or JKS)")
	f.StringVar(&t.clients.Key, "tls-key", "", "PEM private key file (default: read from --tls-cert)")
	f.StringVar(&t.clients.CA, "tls-ca", "", "CA file for client certificates; enables mutual TLS")
	f.StringVar(&t.clientAuth, "tls-client-auth", "", "client certificate policy: need, want or none (default: need with --tls-ca, else none)")
	f.StringVar(&t.superUser, "tls-super-user", "", "certificate DN of the superuser, such as CN=admin,O=example")
	t.memberFlags(f)
}

// memberFlags are those of connections between servers.
func (t *tlsFlags) memberFlags(f *pflag.FlagSet) {
	f.StringVar(&t.members.Cert, "peer-tls-cert", "", "certificate file; enables mutual TLS between servers")
	f.StringVar(&t.members.Key, "peer-tls-key", "", "PEM private key file (default: read from --peer-tls-cert)")
	f.StringVar(&t.members.CA, "peer-tls-ca", "", "CA file for verifying other servers")
	f.BoolVar(&t.mixed, "peer-tls-also-plain", false, "also accept plaintext peer connections, for a rolling switch to TLS")
}

// secured says whether clients get TLS on some port.
func (s *settings) secured() bool { return s.securePort() != 0 || s.unified() }

func (s *settings) securePort() int { return cmp.Or(s.tls.port, s.file.Secure.Port) }

func (s *settings) unified() bool {
	return s.tls.unified || s.file.Secure.Unified && (s.file.Secure.TLS.Key.File != "" || s.tls.clients.Cert != "") && (s.plainGiven || s.securePort() == 0)
}

// isPlain says whether there is a port for clients without TLS: always, but for a server that was told a port with TLS
// and none without.
func (s *settings) isPlain() bool { return s.securePort() == 0 || s.plainGiven || s.unified() }

// clientMaterial is TLS for clients. Nil: there is none.
func (s *settings) clientMaterial(log *slog.Logger) (*certs.Source, error) {
	if !s.secured() {
		if s.file.Secure.Unified {
			log.Warn("client.portUnification is ignored without ssl.keyStore.location; the client port accepts only plaintext")
		}
		if s.tls.clients != (cliutil.PEMFiles{}) {
			return nil, cliutil.Usagef("--tls-cert, --tls-key and --tls-ca require a TLS port; add --secure-client-port or --tls-on-client-port")
		}
		return nil, nil
	}
	if err := s.file.Secure.Mistake; err != nil {
		return nil, cliutil.UsageError{Err: err}
	}
	o := s.tls.clients.Material(s.file.Secure.TLS, "ssl.", "--tls-")
	o.Name, o.Log = "clients", log
	o.CheckClientName = o.CheckClientName && !o.AnyServerName
	switch auth, ok := certs.ParseClientAuth(s.tls.clientAuth); {
	case !ok:
		return nil, cliutil.Usagef("--tls-client-auth %q: give need, want or none", s.tls.clientAuth)
	case s.tls.clientAuth != "":
		o.ClientAuth = auth
	case s.tls.clients.Cert != "" && o.Trust.File == "":
		o.ClientAuth = certs.ClientAuthNone
	case o.ClientAuth == certs.ClientAuthWant && o.Trust.File == "":
		log.Warn("ssl.clientAuth=want is ignored without ssl.trustStore.location; clients are not asked for certificates")
		o.ClientAuth = certs.ClientAuthNone
	}
	return openMaterial(o)
}

// memberMaterial is TLS between members. Nil: there is none.
func (s *settings) memberMaterial(log *slog.Logger) (*peer.TLS, error) {
	f := s.file.Secure
	if !f.Quorum && !f.QuorumUnified && s.tls.members.Cert == "" {
		if s.tls.members != (cliutil.PEMFiles{}) || s.tls.mixed {
			return nil, cliutil.Usagef("--peer-tls-key, --peer-tls-ca and --peer-tls-also-plain require --peer-tls-cert")
		}
		return nil, nil
	}
	if f.QuorumUnified && !f.Quorum && s.tls.members.Cert == "" && f.QuorumTLS.Key.File == "" {
		return nil, nil // portUnification alone asks for what there is without TLS
	}
	if s.tls.members.Cert == "" && f.QuorumTLS.Key.File == "" && !s.hasPeers() && s.follow == "" {
		log.Warn("sslQuorum is ignored: this server is standalone")
		return nil, nil
	}
	if f.QuorumMistake != nil {
		return nil, cliutil.UsageError{Err: f.QuorumMistake}
	}
	source, err := openMaterial(s.memberOptions(log))
	if err != nil {
		return nil, err
	}
	return &peer.TLS{Source: source, Dial: f.Quorum || s.tls.members.Cert != "", AlsoPlain: f.QuorumUnified || s.tls.mixed}, nil
}

// memberOptions is the material for connections between servers, and what is checked.
func (s *settings) memberOptions(log *slog.Logger) certs.Options {
	f := s.file
	o := s.tls.members.Material(f.Secure.QuorumTLS, "ssl.quorum.", "--peer-tls-")
	o.Name, o.Log = "members", log
	if s.tls.members.Cert == "" {
		o.CommonNames = true
		o.AnyServerName = o.AnyServerName || !s.checksMemberNames()
		o.ReverseDNS = o.ReverseDNS || !f.Has("ssl.quorum.allowReverseDnsLookup")
		if o.AnyServerName {
			log.Info("peer TLS verifies the CA but not the host name; set ssl.quorum.hostnameVerification=true to verify both")
		}
	}
	o.CheckClientName = !o.AnyServerName && !f.Secure.AnyMemberName
	return o
}

// checksMemberNames says whether the file wants the names in members' certificates checked. ZooKeeper doesn't unless
// fips-mode is off, whatever the two keys for it say; here they hold.
func (s *settings) checksMemberNames() bool {
	f := s.file
	return f.Has("ssl.quorum.hostnameVerification") || f.Has("ssl.quorum.clientHostnameVerification") && !f.Secure.AnyMemberName ||
		f.Has("fips-mode") && !f.Security.FIPS
}

func openMaterial(o certs.Options) (*certs.Source, error) {
	o.KeyStores = keystore.Reader{}
	source, err := certs.Open(o)
	if err != nil {
		return nil, cliutil.UsageError{Err: err}
	}
	source.Watch()
	return source, nil
}
