package zoocfg

import (
	"slices"
	"strings"

	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/sasl/krb5"
	"gopherwood/internal/platform/bytesize"
)

// Security is what a file says of clients' identities.
type Security struct {
	JAASFile       string      // java.security.auth.login.config; "" none
	JAASFromJVM    bool        // the environment names it: the file may be there for other programs
	LoginSection   string      // sasl.serverconfig: the section of the JAAS file; "" is Server
	SASLProvider   bool        // an authProvider.* line names ZooKeeper's class for SASL
	RequireSASL    bool        // sessionRequireClientSASLAuth
	Enforce        bool        // enforce.auth.enabled
	EnforceSchemes []string    // enforce.auth.schemes
	KeepFailedSASL bool        // allowSaslFailedClients
	SuperUsers     []string    // superUser, superUser.*
	SuperPassword  string      // SASLAuthenticationProvider.superPassword
	DigestAlg      string      // DigestAuthenticationProvider.digestAlg; "" is SHA1
	NoDigest       bool        // DigestAuthenticationProvider.enabled=false
	SkipACL        bool        // skipACL=yes
	CanonicalHosts bool        // kerberos.canonicalizeHostNames
	RemoveHost     bool        // kerberos.removeHostFromPrincipal
	RemoveRealm    bool        // kerberos.removeRealmFromPrincipal
	NameRules      sasl.Rules  // security.auth_to_local
	BadNameRules   error       // what is wrong with them, which matters only with Kerberos
	AnySASLUser    string      // letAnySaslUserDoX; "" none
	FIPS           bool        // fips-mode=true: no DIGEST-MD5
	Audit          bool        // audit.enable
	AuditBytes     int64       // audit.maxBytes, which ZooKeeper does not have
	Realms         krb5.Realms // java.security.krb5.*
	Quorum         QuorumAuth
}

// QuorumAuth is what a file says of SASL between servers (quorum.auth.*).
type QuorumAuth struct {
	Enabled, LearnerRequires, ServerRequires bool
	LearnerSection, ServerSection            string // of the JAAS file; "": QuorumLearner, QuorumServer
	ServicePrincipal                         string // "": zkquorum/localhost
}

// check says which step of enabling it was skipped; "" if none was.
func (q *QuorumAuth) check() (bad string) {
	switch {
	case !q.Enabled && (q.LearnerRequires || q.ServerRequires):
		return "quorum.auth.learnerRequireSasl and quorum.auth.serverRequireSasl need quorum.auth.enableSasl=true; add it, or remove them"
	case q.ServerRequires && !q.LearnerRequires:
		return "quorum.auth.serverRequireSasl needs quorum.auth.learnerRequireSasl=true, or this server could not reach the others; add it"
	}
	return ""
}

// securityKeys are settings of Security.
var securityKeys = map[string]setter{
	"java.security.auth.login.config":          text(func(c *Config) *string { return &c.Security.JAASFile }),
	"java.security.krb5.conf":                  text(func(c *Config) *string { return &c.Security.Realms.File }),
	"java.security.krb5.realm":                 text(func(c *Config) *string { return &c.Security.Realms.Realm }),
	"java.security.krb5.kdc":                   text(func(c *Config) *string { return &c.Security.Realms.KDC }),
	"quorum.auth.enableSasl":                   boolean(func(c *Config, on bool) { c.Security.Quorum.Enabled = on }),
	"quorum.auth.learnerRequireSasl":           boolean(func(c *Config, on bool) { c.Security.Quorum.LearnerRequires = on }),
	"quorum.auth.serverRequireSasl":            boolean(func(c *Config, on bool) { c.Security.Quorum.ServerRequires = on }),
	"quorum.auth.learner.saslLoginContext":     optional(func(c *Config) *string { return &c.Security.Quorum.LearnerSection }),
	"quorum.auth.server.saslLoginContext":      optional(func(c *Config) *string { return &c.Security.Quorum.ServerSection }),
	"quorum.auth.kerberos.servicePrincipal":    optional(func(c *Config) *string { return &c.Security.Quorum.ServicePrincipal }),
	"sasl.serverconfig":                        text(func(c *Config) *string { return &c.Security.LoginSection }),
	"sessionRequireClientSASLAuth":             boolean(func(c *Config, on bool) { c.Security.RequireSASL = on }),
	"enforce.auth.enabled":                     boolean(func(c *Config, on bool) { c.Security.Enforce = on }),
	"allowSaslFailedClients":                   boolean(func(c *Config, on bool) { c.Security.KeepFailedSASL = on }),
	"SASLAuthenticationProvider.superPassword": text(func(c *Config) *string { return &c.Security.SuperPassword }),
	"DigestAuthenticationProvider.digestAlg":   text(func(c *Config) *string { return &c.Security.DigestAlg }),
	"DigestAuthenticationProvider.enabled":     boolean(func(c *Config, on bool) { c.Security.NoDigest = !on }),
	"kerberos.canonicalizeHostNames":           boolean(func(c *Config, on bool) { c.Security.CanonicalHosts = on }),
	"kerberos.removeHostFromPrincipal":         exactly("true", "false", func(c *Config, on bool) { c.Security.RemoveHost = on }),
	"kerberos.removeRealmFromPrincipal":        exactly("true", "false", func(c *Config, on bool) { c.Security.RemoveRealm = on }),
	"letAnySaslUserDoX":                        text(func(c *Config) *string { return &c.Security.AnySASLUser }),
	"audit.enable":                             boolean(func(c *Config, on bool) { c.Security.Audit = on }),
	"fips-mode":                                boolean(func(c *Config, on bool) { c.Security.FIPS = on }),
	"skipACL":                                  exactly("yes", "no", func(c *Config, yes bool) { c.Security.SkipACL = yes }),
	"enforce.auth.schemes": func(c *Config, v string) string {
		for scheme := range strings.SplitSeq(v, ",") {
			if scheme = strings.TrimSpace(scheme); scheme != "" {
				c.Security.EnforceSchemes = append(c.Security.EnforceSchemes, scheme)
			}
		}
		return ""
	},
	"security.auth_to_local": func(c *Config, v string) string {
		rules, err := sasl.ParseRules(v)
		if err != nil {
			c.Security.BadNameRules = err
			return c.tolerate("cannot be applied: %v", err)
		}
		c.Security.NameRules = rules
		return ""
	},
}

// ZooKeeper's classes for the schemes that are built in here.
const (
	providers    = "org.apache.zookeeper.server.auth."
	providerSASL = providers + "SASLAuthenticationProvider"
)

var builtIn = []string{providerSASL, providers + "X509AuthenticationProvider", providers + "DigestAuthenticationProvider", providers + "IPAuthenticationProvider",
	providers + "EnsembleAuthenticationProvider"}

// setSecurity takes a key of a family of keys. known is false if it is none of them.
func (c *Config) setSecurity(key, value string) (known bool) {
	switch {
	case key == "superUser" || strings.HasPrefix(key, "superUser."):
		if value != "" {
			c.Security.SuperUsers = append(c.Security.SuperUsers, value)
		}
		return true
	case strings.HasPrefix(key, "authProvider.") && slices.Contains(builtIn, value):
		c.Security.SASLProvider = c.Security.SASLProvider || value == providerSASL
		return true
	}
	return false
}

// protects reports whether a key may restrict access.
func protects(key string) bool {
	_, security := securityKeys[key]
	_, secure := secureKeys[key]
	return security || secure || restrictingKeys[key]
}

// restrictingKeys are the keys besides those of security and TLS that protect data.
var restrictingKeys = set(`4lw.commands.whitelist admin.enableServer admin.serverAddress admin.snapshot.enabled
	admin.restore.enabled history.exclude enforceQuota`)

// loadLimits are the keys whose default, in place of an unreadable number, would lift a limit on clients.
var loadLimits = set(`maxCnxns connection_throttle_tokens request_throttle_max_requests admin.rateLimiterIntervalInMS`)

// shown is a value as an error may repeat it.
func shown(key, value string) string {
	lower := strings.ToLower(key)
	if strings.Contains(lower, "password") || strings.Contains(lower, "superdigest") {
		return "…"
	}
	return value
}

// MinAuditBytes is the lowest limit for the audit log. A lower one is most likely a wrong unit.
const MinAuditBytes = 1 << 20

func setAuditBytes(c *Config, v string) (bad string) {
	size, err := bytesize.Parse(v)
	if err != nil || size < MinAuditBytes {
		return "is not a size of at least 1MiB; give one such as 512MiB or 4GiB"
	}
	c.Security.AuditBytes = size
	return ""
}
