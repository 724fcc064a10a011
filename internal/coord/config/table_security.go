package config

import (
	"slices"

	"gopherwood/internal/platform/certs"
)

// JAASKey names the JAAS file.
const JAASKey = "java.security.auth.login.config"

// protecting joins rows, and marks all of them with Protects.
func protecting(rows ...[]Setting) []Setting {
	all := slices.Concat(rows...)
	for i := range all {
		all[i].Protects = true
	}
	return all
}

func (c *Config) clientTLS() []Setting {
	t, o := &c.TLS, &c.TLS.Client
	return []Setting{
		{Key: "secureClientPort", Flag: "secure-client-port", Value: port(&c.Clients.Secure.Port, 1), KeepKey: true,
			Help: "TLS client port; the plaintext port is then opened only if set explicitly"},
		{Key: "secureClientPortAddress", Flag: "secure-client-address", Value: host(&c.Clients.Secure.Host),
			KeepKey: true, Default: "all interfaces", Help: "address to bind the TLS client port to"},
		{Key: "client.portUnification", Flag: "tls-on-client-port", Value: boolean(&t.Unified),
			FlagField: &c.Clients.Unified, Default: "false", Help: "also accept TLS on the plaintext client port"},
		{Key: "ssl.keyStore.location", Flag: "tls-cert", Value: text(&o.Key.File), FlagField: &t.ClientFiles.Cert,
			Help: "file with the certificate chain and private key for the client port (PEM, PKCS #12 or JKS)"},
		{Flag: "tls-key", Value: text(&t.ClientFiles.Key), Default: "read from --tls-cert",
			Help: "PEM private key file"},
		{Key: "ssl.trustStore.location", Flag: "tls-ca", Value: text(&o.Trust.File), FlagField: &t.ClientFiles.CA,
			Help: "CA file for client certificates; enables mutual TLS"},
		{Key: "ssl.clientAuth", Flag: "tls-client-auth", Value: clientAuth(&o.ClientAuth), FlagField: &t.ClientAuth,
			Default: "need", Help: "client certificate policy: need, want or none",
			Usage: "client certificate policy: need, want or none (default: need with --tls-ca, else none)"},
		{Key: "X509AuthenticationProvider.superUser", Flag: "tls-super-user", Value: text(&c.Server.X509SuperUser),
			KeepKey: true, Help: "certificate DN of the superuser, such as CN=admin,O=example"},
		{Key: "client.certReload", Value: negated(&o.Fixed), Default: "true",
			Help: "Reload changed certificate files."},
		{Key: "netty.server.outstandingHandshake.limit", Default: "-1",
			Value: number(&c.Server.MaxTLSHandshakes, clamp, -1, maxInt, "of handshakes, -1 for no limit"),
			Help:  "Limit on concurrent TLS handshakes with clients; -1 for no limit."},
		{Key: "ssl.clientHostnameVerification", Value: boolean(&o.CheckClientName), Default: "false",
			Help: "Verify that a client's certificate names its host."},
		{Key: "ssl.hostnameVerification", Value: negated(&o.AnyServerName), Default: "true",
			Help: "false overrides ssl.clientHostnameVerification."},
		{Key: "ssl.allowReverseDnsLookup", Value: boolean(&o.ReverseDNS), Default: "false",
			Help: "Use reverse DNS for host name verification."},
		{Key: "ssl.protocol", Value: c.protocol(&o.Versions, "ssl."), Default: "TLS",
			Help: "The only protocol version for clients, such as TLSv1.3."},
	}
}

func (c *Config) peerTLS() []Setting {
	t, o := &c.TLS, &c.TLS.Peer
	return []Setting{
		{Key: "sslQuorum", Value: boolean(&t.Quorum), Default: "false",
			Help: "Use mutual TLS between servers. --peer-tls-cert implies it."},
		{Key: "ssl.quorum.keyStore.location", Flag: "peer-tls-cert", Value: text(&o.Key.File),
			FlagField: &t.PeerFiles.Cert, Help: "certificate chain and private key for peers and for the admin port",
			Usage: "certificate file; enables mutual TLS between servers"},
		{Flag: "peer-tls-key", Value: text(&t.PeerFiles.Key), Default: "read from --peer-tls-cert",
			Help: "PEM private key file"},
		{Key: "ssl.quorum.trustStore.location", Flag: "peer-tls-ca", Value: text(&o.Trust.File),
			FlagField: &t.PeerFiles.CA, Help: "CAs for peers and for the admin port",
			Usage: "CA file for verifying other servers"},
		{Key: "portUnification", Flag: "peer-tls-also-plain", Value: boolean(&t.QuorumUnified),
			FlagField: &t.PeerAlsoPlain, Default: "false",
			Help: "accept both TLS and plaintext on the peer port, for a rolling switch to TLS"},
		{Key: "sslQuorumReloadCertFiles", Value: negated(&o.Fixed), Default: "true",
			Help: "Reload changed certificate files."},
		{Key: "ssl.quorum.clientAuth", Value: clientAuth(&o.ClientAuth), Default: "need",
			Help: "Certificate policy for peers: need, want or none."},
		{Key: "ssl.quorum.hostnameVerification", Value: negated(&o.AnyServerName), Default: "off, as in ZooKeeper",
			Help: "Verify that a peer's certificate names its host. On by default with --peer-tls-cert."},
		{Key: "ssl.quorum.clientHostnameVerification", Value: negated(&t.AnyPeerName), Default: "off, as in ZooKeeper",
			Help: "The same, on incoming connections."},
		{Key: "ssl.quorum.allowReverseDnsLookup", Value: boolean(&o.ReverseDNS), Default: "true",
			Help: "Use reverse DNS for host name verification."},
		{Key: "ssl.quorum.protocol", Value: c.protocol(&o.Versions, "ssl.quorum."), Default: "TLS",
			Help: "The highest protocol version for peers."},
	}
}

// stores are the keys that mean the same for clients and for peers.
func (c *Config) stores(prefix string, o *certs.Options) []Setting {
	store := func(name string, s *certs.Store) []Setting {
		return []Setting{
			{Key: name + ".password", Value: optional(&s.Password), Help: "Password of the store."},
			{Key: name + ".passwordPath", Value: text(&s.PasswordFile), Help: "File with the password of the store."},
			{Key: name + ".type", Value: storeType(&s.Type), Default: "detected", Help: "PEM, PKCS12 or JKS."},
		}
	}
	return slices.Concat([]Setting{
		{Key: prefix + "enabledProtocols", Value: protocols(&o.Versions), Default: "TLSv1.2,TLSv1.3",
			Help: "Allowed protocol versions; overrides protocol. Those before TLSv1.2 count only if no other is " +
				"listed."},
		{Key: prefix + "ciphersuites", Value: cipherSuites(&o.Suites), Default: "Go's defaults",
			Help: "Allowed cipher suites."},
	}, store(prefix+"keyStore", &o.Key), store(prefix+"trustStore", &o.Trust))
}

func (c *Config) adminTLS() []Setting {
	t := &c.TLS
	return []Setting{
		{Key: "admin.forceHttps", Flag: "admin-tls-cert", Value: boolean(&t.AdminOnly), FlagField: &t.AdminFiles.Cert,
			Default: "false", Help: "accept only HTTPS, with the ssl.quorum key store",
			Usage: "certificate chain file (PEM, PKCS #12 or JKS); enables HTTPS"},
		{Flag: "admin-tls-key", Value: text(&t.AdminFiles.Key), Default: "read from --admin-tls-cert",
			Help: "PEM private key file"},
		{Key: "admin.needClientAuth", Flag: "admin-tls-ca", Value: boolean(&t.AdminClientAuth),
			FlagField: &t.AdminFiles.CA, Default: "false", Help: "require client certificates for HTTPS",
			Usage: "CA file; requires client certificates on the admin port (mutual TLS)"},
		{Key: "admin.portUnification", Flag: "admin-tls-also-plain", Value: boolean(&t.AdminUnified),
			FlagField: &t.AdminAlsoPlain, Default: "false", Help: "accept both HTTPS and plain HTTP on the admin port"},
	}
}

func (c *Config) logins() []Setting {
	a, q, s := &c.Auth, &c.Auth.Quorum, &c.Server.Security
	return []Setting{
		{Flag: "sasl-users", Value: text(&a.UsersFile),
			Help: `SASL users file; "gopherwood sasl-user" generates its lines`},
		{Key: JAASKey, Flag: "jaas", Value: text(&a.JAASFile), FlagField: &a.JAASFlag,
			Help: "JAAS file whose Server section has the SASL users or the Kerberos keytab"},
		{Flag: "krb5-keytab", Value: text(&a.Keytab), Help: "Kerberos keytab file; requires --krb5-principal"},
		{Flag: "krb5-principal", Value: text(&a.Principal),
			Help: "Kerberos principal, such as zookeeper/host.example.com@EXAMPLE.COM"},
		{Key: "java.security.krb5.conf", Value: text(&a.Realms.File), Default: "/etc/krb5.conf",
			Help: "Kerberos configuration: the default realm, the KDCs, permitted_enctypes and clockskew. " +
				"KRB5_CONFIG changes the default."},
		{Key: "java.security.krb5.realm", Value: text(&a.Realms.Realm),
			Help: "Default realm, in place of that file's."},
		{Key: "java.security.krb5.kdc", Value: text(&a.Realms.KDC), Help: "Its KDCs, in place of that file's."},
		{Key: "quorum.auth.enableSasl", Value: boolean(&q.Enabled), Default: "false",
			Help: "Accept SASL logins from other servers."},
		{Key: "quorum.auth.learnerRequireSasl", Value: boolean(&q.LearnerRequires), Default: "false",
			Help: "Log in to other servers."},
		{Key: "quorum.auth.serverRequireSasl", Value: boolean(&q.ServerRequires), Default: "false",
			Help: "Refuse servers that do not log in."},
		{Key: "quorum.auth.learner.saslLoginContext", Value: optional(&q.LearnerSection), Default: "QuorumLearner",
			Help: "JAAS section with this server's credentials."},
		{Key: "quorum.auth.server.saslLoginContext", Value: optional(&q.ServerSection), Default: "QuorumServer",
			Help: "JAAS section with the users or the keytab for accepting servers."},
		{Key: "quorum.auth.kerberos.servicePrincipal", Value: optional(&q.ServicePrincipal),
			Default: "zkquorum/localhost",
			Help:    "Service principal of the other servers; _HOST stands for the host in their server.N line."},
		{Key: "kerberos.canonicalizeHostNames", Value: boolean(&a.CanonicalHosts), Default: "false",
			Help: "For Kerberos between servers, look up the real names of the hosts in server.N lines."},
		{Key: "sasl.serverconfig", Value: text(&a.LoginSection), Default: "Server",
			Help: "Section of the JAAS file to use."},
		{Key: "sessionRequireClientSASLAuth", Value: boolean(&a.RequireSASL), Default: "false",
			Help: "Require SASL authentication from every client."},
		{Key: "enforce.auth.enabled", Value: boolean(&a.Enforce), Default: "false",
			Help: "Require authentication with one of enforce.auth.schemes."},
		{Key: "enforce.auth.schemes", Value: list(&a.EnforceSchemes),
			Help: "Comma-separated schemes, such as sasl,x509."},
		{Key: "allowSaslFailedClients", Value: boolean(&s.KeepFailedSASL), Default: "false",
			Help: "Keep the connection of a client whose SASL authentication fails."},
		{Key: "SASLAuthenticationProvider.superPassword", Value: text(&a.SuperPassword),
			Help: "Password of the SASL user super."},
		{Key: "DigestAuthenticationProvider.digestAlg", Value: text(&s.DigestAlgorithm), Default: "SHA1",
			Help: "Hash algorithm of the digest scheme."},
		{Key: "DigestAuthenticationProvider.enabled", Value: negated(&s.NoDigest), Default: "true",
			Help: "Enable the digest scheme."},
		{Key: "kerberos.removeHostFromPrincipal", Value: literal(&a.Names.RemoveHost, "true", "false"),
			Default: "false", Help: "Strip the host from Kerberos principals."},
		{Key: "kerberos.removeRealmFromPrincipal", Value: literal(&a.Names.RemoveRealm, "true", "false"),
			Default: "false", Help: "Strip the realm from Kerberos principals."},
		{Key: "security.auth_to_local", Value: custom(&a.Names.Rules, c.parseNameRules),
			Help: "Rules that map Kerberos principals to short names."},
		{Key: "letAnySaslUserDoX", Value: text(&s.AnySASLUser),
			Help: "SASL ID that, in an ACL, matches every SASL user."},
		{Key: "skipACL", Value: literal(&s.SkipACL, "yes", "no"), Default: "no", Help: "yes disables all ACL checks."},
		{Key: "fips-mode", Value: boolean(&a.FIPS), Default: "false",
			Help: "true disables DIGEST-MD5. An explicit false enables host name verification between servers."},
		{Key: "audit.enable", Flag: "audit-log", Value: boolean(&a.Audit), FlagField: &c.AuditLog, Default: "false",
			Help: "write the audit log, by default to zookeeper_audit.log",
			Usage: "audit log file: one line per change, with user and address " +
				"(default with audit.enable=true: zookeeper_audit.log)"},
	}
}

// identities are the settings beside those of logins that restrict nothing.
func (c *Config) identities() []Setting {
	s := &c.Server
	return []Setting{
		{Key: "audit.maxBytes", Flag: "audit-log-bytes", Own: true, Default: "1GiB, or a tenth of a smaller volume",
			Value: size(&c.AuditBytes, minAuditBytes, "is not a size of at least 1MiB; give one such as 512MiB or 4GiB"),
			Help:  "maximum size of the audit log and its rotated file, at least 1MiB"},
		{Key: "authProvider.*", Value: c.provider(""),
			Help: "Accepts ZooKeeper's SASL, X.509, digest and IP provider classes; the SASL class enables the sasl " +
				"scheme in ACLs. Other classes are ignored with a warning."},
		{Key: "superUser superUser.*", Value: custom(&s.Security.SuperUsers, c.parseSuperUser),
			Help: "SASL identity of a superuser."},
		{Key: "DigestAuthenticationProvider.superDigest", Value: custom(&s.SuperDigest, c.parseSuperDigest),
			Help: "super:HASH for the digest superuser; gopherwood acl-digest computes it."},
		{Key: "ensembleAuthName", Value: list(&s.EnsembleNames),
			Help: "Comma-separated names that clients may verify with the ensemble scheme."},
	}
}

func (c *Config) refused() []Setting {
	supplier := func(prefix string) Setting {
		return Setting{Key: prefix + "context.supplier.class",
			Value: only("names a Java class, which can't be loaded here; give "+prefix+
				"keyStore.location and trustStore.location", ""),
			Help: "Java classes cannot be loaded; configure a key store and a trust store."}
	}
	const builtInOnly = "Refused unless it names ZooKeeper's built-in X.509 provider."
	return []Setting{
		{Key: "ssl.crl ssl.quorum.crl ssl.ocsp ssl.quorum.ocsp",
			Value: only("enables revocation checks, which are not supported; "+
				"remove it, and use short-lived certificates", "", "false"),
			Help: "Refused if true. Certificate revocation is not checked; use short-lived certificates."},
		supplier("ssl."),
		supplier("ssl.quorum."),
		{Key: "ssl.authProvider", Value: Value{parse: parseX509Only}, Help: builtInOnly},
		{Key: "authProvider.x509", Help: builtInOnly,
			Value: c.provider("names a custom class, which can't be loaded; remove it to use the built-in x509 scheme")},
	}
}
