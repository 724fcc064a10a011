package zoocfg

import (
	"maps"
	"slices"
)

// KeyDoc describes one key, or several that work alike, for the reference documentation.
type KeyDoc struct {
	Keys    string // separated by spaces; a family of keys ends in .N or .*
	Flag    string // of serve, without dashes; "" if there is none
	Default string
	Text    string
}

// Section is the supported keys of one topic.
type Section struct {
	Title string
	Keys  []KeyDoc
}

// SupportedKeys describes the keys that have an effect.
func SupportedKeys() []Section { return slices.Clone(supported) }

// RefusedKeys describes the keys that stop the server from starting, rather than let it run less securely.
func RefusedKeys() []KeyDoc {
	return []KeyDoc{
		{Keys: "ssl.crl ssl.quorum.crl ssl.ocsp ssl.quorum.ocsp", Text: "Refused if true. Certificate revocation is not checked; use short-lived certificates."},
		{Keys: "ssl.context.supplier.class ssl.quorum.context.supplier.class", Text: "Java classes cannot be loaded; configure a key store and a trust store."},
		{Keys: "ssl.authProvider authProvider.x509", Text: "Refused unless they name ZooKeeper's built-in X.509 provider."},
	}
}

// IgnoredKeys describes ZooKeeper's keys that have no effect, grouped by the reason.
func IgnoredKeys() (all []KeyDoc) {
	add := func(key, why string) {
		if i := slices.IndexFunc(all, func(d KeyDoc) bool { return d.Text == why }); i >= 0 {
			all[i].Keys += " " + key
		} else {
			all = append(all, KeyDoc{Keys: key, Text: why})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(meaningless)) {
		add(key, meaningless[key])
	}
	add("metricsProvider.*", whyMetrics)
	for _, key := range slices.Sorted(maps.Keys(pending)) {
		add(key, "not supported; logs a warning")
	}
	return all
}

var supported = []Section{
	{"Ensemble", []KeyDoc{
		{"server.N", "peers", "", "A member: host:peerPort:electionPort[:observer][;[host:]clientPort]. The election port is used only during a live migration."},
		{"dynamicConfigFile", "", "", "File with the server.N lines. It is kept up to date as the membership changes."},
		{"peerType", "", "participant", "This server's role: participant or observer."},
		{"reconfigEnabled", "reconfig", "false", "Allow dynamic reconfiguration by clients that may write /zookeeper/config."},
		{"electionTimeout", "election-timeout", "1000", "Milliseconds for which the leader may be silent before another is elected, from 200 to 60000; the actual time is up to twice that. It need not cover slow disks or long round trips. Gopherwood only."},
		{"leaderPriority", "leader-priority", "0", "How much this server is preferred as the leader, from -1000 to 1000. With a negative one it leads only if no other server can. Gopherwood only."},
		{"ensembleName", "ensemble-name", "", "Up to 128 bytes. Servers with different names refuse each other's connections and data directories; one without a name joins any. Gopherwood only."},
		{"syncLimit", "", "5", "The slowest sync or round trip, in ticks, that elections and peer connections wait for; at least 1 s. A server whose disk hangs for ten times as long exits, if the others can serve without it. In a migration it also applies to ZooKeeper standbys."},
		{"standaloneEnabled", "", "true", "If false, a single server.N line starts a one-member ensemble, and a reconfig may leave a single voter."},
		{"quorumListenOnAllIPs", "peer-listen", "false", "Bind the peer port to all interfaces instead of the host in server.N."},
		{"electionPortBindRetry", "", "3", "Retries, one per second, to bind the peer port; 0 for no limit."},
		{"group.N weight.N", "", "", "Hierarchical quorums. Accepted only if they are equivalent to a simple majority."},
		{"follow", "follow", "", "Client addresses of a ZooKeeper ensemble to replicate. Gopherwood only."},
	}},
	{"Storage", []KeyDoc{
		{"dataDir", "data-dir", "required", "Directory for the Raft log, snapshots and myid."},
		{"dataLogDir", "data-log-dir", "dataDir", "Directory for the Raft log, on a disk of its own. An existing log stays in dataDir until gopherwood cluster move-log moves it."},
		{"datadir.autocreate", "", "true", "Create dataDir if it is missing."},
		{"autopurge.snapRetainCount", "", "2", "Snapshots to keep. A configured value below 3 counts as 3."},
		{"snapSizeLimitInKb", "", "65536", "Raft log size, in KiB, that triggers a snapshot. The size of the last snapshot applies if it is larger."},
		{"znode.container.checkIntervalMs", "", "60000", "Interval between sweeps for empty containers and expired TTL znodes."},
		{"znode.container.maxPerMinute", "", "10000", "Limit on container and TTL znodes deleted per minute."},
	}},
	{"History", []KeyDoc{
		{"history.maxAge", "history", "7d", "How long old values and their authors are kept; 0 disables history and deletes it. Gopherwood only."},
		{"history.maxBytes", "history-bytes", "1GiB", "Limit on the history's size on disk, at least 1MiB; 0 disables history and deletes it. Gopherwood only."},
		{"history.exclude", "history-exclude", "", "Comma-separated subtrees whose data is not recorded. The flag and further lines add to them. Gopherwood only."},
	}},
	{"Clients and sessions", []KeyDoc{
		{"clientPort", "client-port", "2181", "Client port; 0 picks a free one."},
		{"clientPortAddress", "client-address", "all", "Address to bind the client port to."},
		{"advertise", "advertise", "", "host:port advertised to clients, or none. Gopherwood only."},
		{"clientPortListenBacklog", "", "system default", "Accept backlog of the client ports."},
		{"clientTcpKeepAlive", "", "false", "Enable TCP keep-alive on client connections."},
		{"tickTime", "tick-ms", "3000; 2000 without a zoo.cfg", "Granularity of session expiry, in ms, and the unit of syncLimit."},
		{"minSessionTimeout", "min-session-timeout-ms", "2 ticks", "Minimum session timeout, in ms."},
		{"maxSessionTimeout", "max-session-timeout-ms", "20 ticks", "Maximum session timeout, in ms."},
		{"maxClientCnxns", "max-client-cnxns", "60; 0 without a zoo.cfg", "Connection limit per client IP address; 0 for no limit."},
		{"maxCnxns", "", "65536", "Connection limit of the server. The limit on open files may lower it."},
		{"nio.sessionlessCnxnTimeout", "", "10000", "Time for a new connection to establish a session, in ms."},
		{"jute.maxbuffer", "", "1048575", "Maximum request size, in bytes."},
		{"readonlymode.enabled", "read-only-mode", "false", "Serve read-only clients during quorum loss."},
		{"keeperExtensions", "keeper-extensions", "false", "Offer ClickHouse Keeper's feature flags 0 to 4 and 64-bit xids. Gopherwood only."},
		{"localSessionsEnabled", "", "false", "Create local sessions, which only this server knows and which cannot create ephemeral znodes."},
		{"localSessionsUpgradingEnabled", "", "false", "Upgrade a local session to a global one when it creates an ephemeral znode."},
	}},
	{"Quotas and throttling", []KeyDoc{
		{"memoryLimitError", "", "QUOTAEXCEEDED", "The error of writes that are refused at a memory limit. Set `SYSTEMERROR` if some clients do not know QUOTAEXCEEDED. Gopherwood only."},
		{"enforceQuota", "", "", "Which hard quotas reject writes: all if true, none if false, and without the key those set by Gopherwood's commands."},
		{"globalOutstandingLimit", "", "no limit", "Above this many outstanding requests, stop reading from connections that have one."},
		{"request_throttle_max_requests", "", "0", "Limit on writes and syncs in flight; others queue. 0 for no limit."},
		{"throttled_op_wait_time", "", "0", "Queue time, in ms, after which a request fails with THROTTLEDOP; 0 for no limit."},
		{"largeRequestThreshold", "", "-1", "Size, in bytes, from which a request counts as large; -1 for none."},
		{"largeRequestMaxBytes", "", "104857600", "Limit on the total size of large requests in flight."},
		{"connection_throttle_tokens", "", "0", "Size of the token bucket for session requests; 0 disables connection throttling."},
		{"connection_throttle_fill_time", "", "1", "Refill interval, in ms."},
		{"connection_throttle_fill_count", "", "1", "Tokens added per interval."},
		{"connection_throttle_freeze_time", "", "-1", "Interval, in ms, between adjustments of the drop probability; -1 disables random drops."},
		{"connection_throttle_drop_increase", "", "0.02", "Increase of the drop probability while the bucket is empty."},
		{"connection_throttle_drop_decrease", "", "0.002", "Decrease of the drop probability."},
		{"connection_throttle_decrease_ratio", "", "0", "The drop probability decreases while at most this fraction of the bucket is used."},
		{"connection_throttle_weight_enabled", "", "false", "Weight session requests by their kind."},
		{"connection_throttle_global_session_weight", "", "3", "Tokens for a new session."},
		{"connection_throttle_renew_session_weight", "", "2", "Tokens for a reconnecting session."},
		{"connection_throttle_local_session_weight", "", "1", "Tokens for a new local session."},
	}},
	{"Authentication and audit", []KeyDoc{
		{"java.security.auth.login.config", "jaas", "", "JAAS file with the SASL users or the Kerberos keytab."},
		{"java.security.krb5.conf", "", "/etc/krb5.conf", "Kerberos configuration: the default realm, the KDCs, permitted_enctypes and clockskew. KRB5_CONFIG changes the default."},
		{"java.security.krb5.realm java.security.krb5.kdc", "", "", "Default realm and its KDCs, in place of that file's."},
		{"quorum.auth.enableSasl", "", "false", "Accept SASL logins from other servers."},
		{"quorum.auth.learnerRequireSasl", "", "false", "Log in to other servers."},
		{"quorum.auth.serverRequireSasl", "", "false", "Refuse servers that do not log in."},
		{"quorum.auth.learner.saslLoginContext", "", "QuorumLearner", "JAAS section with this server's credentials."},
		{"quorum.auth.server.saslLoginContext", "", "QuorumServer", "JAAS section with the users or the keytab for accepting servers."},
		{"quorum.auth.kerberos.servicePrincipal", "", "zkquorum/localhost", "Service principal of the other servers; _HOST stands for the host in their server.N line."},
		{"kerberos.canonicalizeHostNames", "", "false", "For Kerberos between servers, look up the real names of the hosts in server.N lines."},
		{"sasl.serverconfig", "", "Server", "Section of the JAAS file to use."},
		{"authProvider.*", "", "", "Accepts ZooKeeper's SASL, X.509, digest and IP provider classes; the SASL class enables the sasl scheme in ACLs. Other classes are ignored with a warning."},
		{"sessionRequireClientSASLAuth", "", "false", "Require SASL authentication from every client."},
		{"enforce.auth.enabled", "", "false", "Require authentication with one of enforce.auth.schemes."},
		{"enforce.auth.schemes", "", "", "Comma-separated schemes, such as sasl,x509."},
		{"allowSaslFailedClients", "", "false", "Keep the connection of a client whose SASL authentication fails."},
		{"superUser superUser.*", "", "", "SASL identity of a superuser."},
		{"SASLAuthenticationProvider.superPassword", "", "", "Password of the SASL user super."},
		{"DigestAuthenticationProvider.superDigest", "", "", "super:HASH for the digest superuser; gopherwood acl-digest computes it."},
		{"DigestAuthenticationProvider.digestAlg", "", "SHA1", "Hash algorithm of the digest scheme."},
		{"DigestAuthenticationProvider.enabled", "", "true", "Enable the digest scheme."},
		{"X509AuthenticationProvider.superUser", "tls-super-user", "", "Certificate DN of the superuser."},
		{"kerberos.removeHostFromPrincipal", "", "false", "Strip the host from Kerberos principals."},
		{"kerberos.removeRealmFromPrincipal", "", "false", "Strip the realm from Kerberos principals."},
		{"security.auth_to_local", "", "", "Rules that map Kerberos principals to short names."},
		{"letAnySaslUserDoX", "", "", "SASL ID that, in an ACL, matches every SASL user."},
		{"ensembleAuthName", "", "", "Comma-separated names that clients may verify with the ensemble scheme."},
		{"skipACL", "", "no", "yes disables all ACL checks."},
		{"fips-mode", "", "false", "true disables DIGEST-MD5. An explicit false enables host name verification between servers."},
		{"audit.enable", "audit-log", "false", "Write the audit log, by default to zookeeper_audit.log."},
		{"audit.maxBytes", "audit-log-bytes", "1GiB", "Limit on the audit log and its rotated file, at least 1MiB. " +
			"The default is at most a tenth of the volume. Gopherwood only."},
	}},
	{"TLS", []KeyDoc{
		{"secureClientPort", "secure-client-port", "", "TLS client port."},
		{"secureClientPortAddress", "secure-client-address", "all", "Address to bind the TLS client port to."},
		{"client.portUnification", "tls-on-client-port", "false", "Also accept TLS on clientPort."},
		{"sslQuorum", "peer-tls-cert", "false", "Use mutual TLS between servers."},
		{"portUnification", "peer-tls-also-plain", "false", "Accept both TLS and plaintext on the peer port."},
		{"client.certReload sslQuorumReloadCertFiles", "", "true", "Reload changed certificate files, for clients and for peers."},
		{"netty.server.outstandingHandshake.limit", "", "-1", "Limit on concurrent TLS handshakes with clients; -1 for no limit."},
		{"ssl.keyStore.location", "tls-cert", "", "Certificate chain and private key for the client port."},
		{"ssl.trustStore.location", "tls-ca", "", "CAs for client certificates."},
		{"ssl.quorum.keyStore.location", "peer-tls-cert", "", "Certificate chain and private key for peers and for the admin port."},
		{"ssl.quorum.trustStore.location", "peer-tls-ca", "", "CAs for peers and for the admin port."},
		{"ssl.keyStore.password ssl.quorum.keyStore.password ssl.trustStore.password ssl.quorum.trustStore.password", "", "", "Password of the store."},
		{"ssl.keyStore.passwordPath ssl.quorum.keyStore.passwordPath ssl.trustStore.passwordPath ssl.quorum.trustStore.passwordPath", "", "", "File with the password of the store."},
		{"ssl.keyStore.type ssl.quorum.keyStore.type ssl.trustStore.type ssl.quorum.trustStore.type", "", "detected", "PEM, PKCS12 or JKS."},
		{"ssl.clientAuth", "tls-client-auth", "need", "Client certificate policy: need, want or none."},
		{"ssl.quorum.clientAuth", "", "need", "The same for peers."},
		{"ssl.protocol", "", "TLS", "The only protocol version for clients, such as TLSv1.3."},
		{"ssl.quorum.protocol", "", "TLS", "The highest one for peers."},
		{"ssl.enabledProtocols ssl.quorum.enabledProtocols", "", "TLSv1.2,TLSv1.3", "Allowed protocol versions; overrides protocol. Those before TLSv1.2 count only if no other is listed."},
		{"ssl.ciphersuites ssl.quorum.ciphersuites", "", "Go's defaults", "Allowed cipher suites."},
		{"ssl.clientHostnameVerification", "", "false", "Verify that a client's certificate names its host."},
		{"ssl.hostnameVerification", "", "true", "false overrides ssl.clientHostnameVerification."},
		{"ssl.quorum.hostnameVerification ssl.quorum.clientHostnameVerification", "", "off, as in ZooKeeper", "Verify that a peer's certificate names its host, on outgoing and incoming connections. On by default with --peer-tls-cert."},
		{"ssl.allowReverseDnsLookup", "", "false", "Use reverse DNS for host name verification."},
		{"ssl.quorum.allowReverseDnsLookup", "", "true", "The same for peers."},
	}},
	{"Admin port and monitoring", []KeyDoc{
		{"admin.enableServer", "", "true", "Open the admin port."},
		{"admin.serverPort", "admin-port", "8080", "Admin port."},
		{"admin.serverAddress", "admin-address", "all", "Address to bind the admin port to."},
		{"admin.hostNames", "admin-hosts", "", "Additional allowed Host headers. Gopherwood only."},
		{"admin.commandURL", "", "/commands", "URL path of the admin commands."},
		{"admin.idleTimeout", "", "30000", "Idle timeout of admin connections, in ms."},
		{"admin.forceHttps", "admin-tls-cert", "false", "Accept only HTTPS, with the ssl.quorum key store."},
		{"admin.portUnification", "admin-tls-also-plain", "false", "Accept both HTTPS and HTTP."},
		{"admin.needClientAuth", "admin-tls-ca", "false", "Require client certificates for HTTPS."},
		{"admin.snapshot.enabled admin.restore.enabled", "", "true", "Enable snapshot export, and restore, on the admin port."},
		{"admin.rateLimiterIntervalInMS", "", "300000", "Minimum interval between two snapshots, or two restores, on the admin port."},
		{"IPAuthenticationProvider.usexforwardedfor", "", "false", "Trust X-Forwarded-For on the admin port."},
		{"4lw.commands.whitelist", "", "ruok, srvr, stat, mntr, conf, cons, isro, envi, dirs, wchs", "Allowed four-letter words; * for all. srvr is always allowed."},
		{"metricsProvider.className", "", "", "ZooKeeper's PrometheusMetricsProvider opens a separate metrics port. The admin port always serves /metrics."},
		{"metricsProvider.httpPort", "", "7000 with that class", "Port that serves only /metrics, over plain HTTP."},
		{"metricsProvider.httpHost", "", "all", "Address to bind the metrics port to."},
		{"metricsProvider.exportJvmInfo", "", "true", "Export the metrics of the process and the Go runtime."},
		{"pathStats.maxDepth", "", "2", "Path depth by which top talkers are grouped."},
	}},
}
