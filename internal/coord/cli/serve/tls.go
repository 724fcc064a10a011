package serve

import (
	"log/slog"

	"gopherwood/internal/coord/config"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/certs/keystore"
	"gopherwood/internal/platform/cliutil"
)

// secured says whether clients get TLS on some port.
func (s *settings) secured() bool { return s.Clients.Secure.Port != 0 || s.unified() }

func (s *settings) unified() bool {
	hasKey := s.TLS.Client.Key.File != "" || s.TLS.ClientFiles.Cert != ""
	return s.Clients.Unified || s.TLS.Unified && hasKey && (s.plainGiven || s.Clients.Secure.Port == 0)
}

// isPlain says whether there is a port for clients without TLS: always, but for a server that was told a port with TLS
// and none without.
func (s *settings) isPlain() bool { return s.Clients.Secure.Port == 0 || s.plainGiven || s.unified() }

// clientMaterial is TLS for clients. Nil: there is none.
func (s *settings) clientMaterial(log *slog.Logger) (*certs.Source, error) {
	if !s.secured() {
		if s.TLS.Unified {
			log.Warn("client.portUnification is ignored without ssl.keyStore.location; the client port accepts only plaintext")
		}
		if s.TLS.ClientFiles != (config.PEMFiles{}) {
			return nil, cliutil.Usagef("--tls-cert, --tls-key and --tls-ca require a TLS port; add --secure-client-port or --tls-on-client-port")
		}
		return nil, nil
	}
	if err := s.TLS.ClientError; err != nil {
		return nil, cliutil.UsageError{Err: err}
	}
	o := s.TLS.ClientFiles.Override(s.TLS.Client, "ssl.", "--tls-")
	o.Name, o.Log = "clients", log
	o.CheckClientName = o.CheckClientName && !o.AnyServerName
	switch auth, ok := certs.ParseClientAuth(s.TLS.ClientAuth); {
	case !ok:
		return nil, cliutil.Usagef("--tls-client-auth %q: give need, want or none", s.TLS.ClientAuth)
	case s.TLS.ClientAuth != "":
		o.ClientAuth = auth
	case s.TLS.ClientFiles.Cert != "" && o.Trust.File == "":
		o.ClientAuth = certs.ClientAuthNone
	case o.ClientAuth == certs.ClientAuthWant && o.Trust.File == "":
		log.Warn("ssl.clientAuth=want is ignored without ssl.trustStore.location; clients are not asked for certificates")
		o.ClientAuth = certs.ClientAuthNone
	}
	return openMaterial(o)
}

// memberMaterial is TLS between members. Nil: there is none.
func (s *settings) memberMaterial(log *slog.Logger) (*peer.TLS, error) {
	f := &s.TLS
	if !f.Quorum && !f.QuorumUnified && s.TLS.PeerFiles.Cert == "" {
		if s.TLS.PeerFiles != (config.PEMFiles{}) || s.TLS.PeerAlsoPlain {
			return nil, cliutil.Usagef("--peer-tls-key, --peer-tls-ca and --peer-tls-also-plain require --peer-tls-cert")
		}
		return nil, nil
	}
	if f.QuorumUnified && !f.Quorum && s.TLS.PeerFiles.Cert == "" && f.Peer.Key.File == "" {
		return nil, nil // portUnification alone asks for what there is without TLS
	}
	if s.TLS.PeerFiles.Cert == "" && f.Peer.Key.File == "" && !s.IsEnsemble() && s.Follow == "" {
		log.Warn("sslQuorum is ignored: this server is standalone")
		return nil, nil
	}
	if f.PeerError != nil {
		return nil, cliutil.UsageError{Err: f.PeerError}
	}
	source, err := openMaterial(s.memberOptions(log))
	if err != nil {
		return nil, err
	}
	dial := f.Quorum || f.PeerFiles.Cert != ""
	return &peer.TLS{Source: source, Dial: dial, AlsoPlain: f.QuorumUnified || f.PeerAlsoPlain}, nil
}

// memberOptions is the material for connections between servers, and what is checked.
func (s *settings) memberOptions(log *slog.Logger) certs.Options {
	f := s.Config
	o := s.TLS.PeerFiles.Override(f.TLS.Peer, "ssl.quorum.", "--peer-tls-")
	o.Name, o.Log = "members", log
	if s.TLS.PeerFiles.Cert == "" {
		o.CommonNames = true
		o.AnyServerName = o.AnyServerName || !s.checksMemberNames()
		o.ReverseDNS = o.ReverseDNS || !f.Has("ssl.quorum.allowReverseDnsLookup")
		if o.AnyServerName {
			log.Info("peer TLS verifies the CA but not the host name; set ssl.quorum.hostnameVerification=true to verify both")
		}
	}
	o.CheckClientName = !o.AnyServerName && !f.TLS.AnyPeerName
	return o
}

// checksMemberNames says whether the file wants the names in members' certificates checked. ZooKeeper doesn't unless
// fips-mode is off, whatever the two keys for it say; here they hold.
func (s *settings) checksMemberNames() bool {
	f := s.Config
	return f.Has("ssl.quorum.hostnameVerification") || f.Has("ssl.quorum.clientHostnameVerification") && !f.TLS.AnyPeerName ||
		f.Has("fips-mode") && !f.Auth.FIPS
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

// adminMaterial is TLS for the admin port. Nil: there is none. Without flags it is the members' material, as in
// ZooKeeper.
func (s *settings) adminMaterial(log *slog.Logger) (*certs.Source, error) {
	f := &s.TLS
	hasFlags := f.AdminFiles != config.PEMFiles{} || f.AdminAlsoPlain
	if s.Admin.HTTP.Port == 0 && !hasFlags {
		return nil, nil
	}
	if !f.AdminOnly && !f.AdminUnified && f.AdminFiles.Cert == "" {
		switch {
		case hasFlags:
			return nil, cliutil.Usagef("--admin-tls-key, --admin-tls-ca and --admin-tls-also-plain require --admin-tls-cert")
		case f.AdminClientAuth:
			return nil, cliutil.Usagef("admin.needClientAuth=true requires TLS on the admin port; also set admin.forceHttps=true")
		}
		return nil, nil
	}
	if f.PeerError != nil {
		return nil, cliutil.UsageError{Err: f.PeerError}
	}
	o := f.AdminFiles.Override(f.Peer, "ssl.quorum.", "--admin-tls-")
	o.Name, o.Log, o.CheckClientName = "the admin port", log, false
	o.ClientAuth, o.ClientAuthSetting = certs.ClientAuthNone, "admin.needClientAuth"
	if f.AdminClientAuth || f.AdminFiles.CA != "" {
		o.ClientAuth = certs.ClientAuthNeed
	}
	return openMaterial(o)
}

// adminMixed says whether an admin port with TLS takes HTTP, too. admin.forceHttps wins over admin.portUnification.
func (s *settings) adminMixed() bool {
	if s.TLS.AdminFiles.Cert != "" {
		return s.TLS.AdminAlsoPlain
	}
	return !s.TLS.AdminOnly
}
