package zoocfg

import (
	"crypto/tls"
	"math"
	"slices"
	"strings"

	"gopherwood/internal/platform/certs"
)

// Secure is what a file says of TLS (X509Util, ClientX509Util, QuorumX509Util).
type Secure struct {
	Port          int    // secureClientPort; 0: none
	Address       string // interface for it; "" all
	Unified       bool   // client.portUnification: clientPort takes TLS as well
	TLS           certs.Options
	SuperUser     string // distinguished name; "" none
	MaxHandshakes int    // at a time; 0: no limit

	Quorum        bool // sslQuorum: members dial each other with TLS, and take nothing else
	QuorumUnified bool // portUnification: members take connections without TLS as well, and with it also while sslQuorum is off
	QuorumTLS     certs.Options
	AnyMemberName bool // ssl.quorum.clientHostnameVerification=false

	// What is wrong with the first bad key for clients (ssl.) and for members (ssl.quorum.). It matters only where there is
	// TLS: ZooKeeper doesn't look at them before.
	Mistake, QuorumMistake error

	// The admin port has the members' material.
	AdminTLS        bool // admin.forceHttps: it takes TLS
	AdminUnified    bool // admin.portUnification: it takes TLS and plain HTTP
	AdminClientAuth bool // admin.needClientAuth: who comes with TLS has to show a certificate
}

// deferMistake keeps a mistake for those who use TLS. ok is false if the key is none of TLS.
func (s *Secure) deferMistake(key string, err *Error) (ok bool) {
	mistake := &s.Mistake
	switch {
	case strings.HasPrefix(key, "ssl.quorum."):
		mistake = &s.QuorumMistake
	case !strings.HasPrefix(key, "ssl."):
		return false
	}
	if *mistake == nil {
		*mistake = err
	}
	return true
}

// secureKeys are the settings of TLS.
var secureKeys = secureSetters()

func secureSetters() map[string]setter {
	all := map[string]setter{
		"secureClientPort":        port(1, func(c *Config) *int { return &c.Secure.Port }),
		"secureClientPortAddress": host(func(c *Config) *string { return &c.Secure.Address }),
		"client.portUnification":  boolean(func(c *Config, on bool) { c.Secure.Unified = on }),
		"client.certReload":       boolean(func(c *Config, on bool) { c.Secure.TLS.Fixed = !on }),
		"ssl.authProvider": func(_ *Config, v string) string {
			if v != "x509" {
				return "names a custom class, which can't be loaded; only x509 is supported"
			}
			return ""
		},
		"authProvider.x509": func(_ *Config, v string) string {
			if v != "org.apache.zookeeper.server.auth.X509AuthenticationProvider" {
				return "names a custom class, which can't be loaded; remove it to use the built-in x509 scheme"
			}
			return ""
		},
		"X509AuthenticationProvider.superUser": text(func(c *Config) *string { return &c.Secure.SuperUser }),
		"netty.server.outstandingHandshake.limit": within(-1, math.MaxInt32, "of handshakes, -1 for no limit", func(c *Config, n int64) {
			c.Secure.MaxHandshakes = int(max(0, n))
		}),
		"sslQuorum":                boolean(func(c *Config, on bool) { c.Secure.Quorum = on }),
		"portUnification":          boolean(func(c *Config, on bool) { c.Secure.QuorumUnified = on }),
		"sslQuorumReloadCertFiles": boolean(func(c *Config, on bool) { c.Secure.QuorumTLS.Fixed = !on }),
		"admin.forceHttps":         boolean(func(c *Config, on bool) { c.Secure.AdminTLS = on }),
		"admin.portUnification":    boolean(func(c *Config, on bool) { c.Secure.AdminUnified = on }),
		"admin.needClientAuth":     boolean(func(c *Config, on bool) { c.Secure.AdminClientAuth = on }),
		"ssl.clientHostnameVerification": boolean(func(c *Config, on bool) {
			c.Secure.TLS.CheckClientName = on
		}),
		"ssl.quorum.clientHostnameVerification": boolean(func(c *Config, on bool) { c.Secure.AnyMemberName = !on }),
	}
	materialSetters(all, "ssl.", func(c *Config) *certs.Options { return &c.Secure.TLS })
	materialSetters(all, "ssl.quorum.", func(c *Config) *certs.Options { return &c.Secure.QuorumTLS })
	return all
}

// materialSetters adds the keys that there are for clients and for members.
func materialSetters(all map[string]setter, prefix string, of func(*Config) *certs.Options) {
	for name, store := range map[string]func(*Config) *certs.Store{
		"keyStore.":   func(c *Config) *certs.Store { return &of(c).Key },
		"trustStore.": func(c *Config) *certs.Store { return &of(c).Trust },
	} {
		all[prefix+name+"location"] = text(func(c *Config) *string { return &store(c).File })
		all[prefix+name+"passwordPath"] = text(func(c *Config) *string { return &store(c).PasswordFile })
		all[prefix+name+"password"] = func(c *Config, v string) string { store(c).Password = v; return "" } // empty is one, too
		all[prefix+name+"type"] = func(c *Config, v string) string { store(c).Type = v; return certs.CheckType(v) }
	}
	all[prefix+"clientAuth"] = func(c *Config, v string) string {
		a, ok := certs.ParseClientAuth(v)
		if !ok {
			return "is invalid; use none, want or need"
		}
		of(c).ClientAuth = a
		return ""
	}
	all[prefix+"protocol"] = func(c *Config, v string) string {
		versions, bad := certs.ParseProtocol(v)
		if prefix == "ssl." { // ClientX509Util.getEnabledProtocols
			versions.Min = versions.Max
		}
		if !c.Has(prefix + "enabledProtocols") { // which wins
			if of(c).Versions = versions; isObsolete(versions) {
				return c.tolerate(obsolete)
			}
		}
		return bad
	}
	all[prefix+"enabledProtocols"] = func(c *Config, v string) (bad string) {
		current := slices.DeleteFunc(strings.Split(v, ","), func(name string) bool {
			version, _ := certs.ParseProtocol(strings.TrimSpace(name))
			return isObsolete(version)
		})
		if versions, bad := certs.ParseProtocols(strings.Join(current, ",")); bad == "" && len(current) <= strings.Count(v, ",") {
			of(c).Versions = versions
			return c.tolerate("lists versions before TLSv1.2, which stay disabled, as in Java")
		}
		if of(c).Versions, bad = certs.ParseProtocols(v); bad == "" && isObsolete(of(c).Versions) {
			return c.tolerate(obsolete)
		}
		return bad
	}
	all[prefix+"ciphersuites"] = func(c *Config, v string) (bad string) {
		if of(c).Suites, bad = certs.ParseSuites(v); bad == "" && of(c).Suites.TLS13 && !(strings.Contains(v, "TLS_AES_128_GCM_SHA256") && strings.Contains(v, "TLS_AES_256_GCM_SHA384")) {
			return "cannot restrict the suites of TLS 1.3, which include ChaCha20; " +
				"list both TLS_AES_128_GCM_SHA256 and TLS_AES_256_GCM_SHA384, or only suites of TLS 1.2"
		}
		return bad
	}
	all[prefix+"hostnameVerification"] = boolean(func(c *Config, on bool) { of(c).AnyServerName = !on })
	all[prefix+"allowReverseDnsLookup"] = boolean(func(c *Config, on bool) { of(c).ReverseDNS = on })
	const revoked = "enables revocation checks, which are not supported; remove it, and use short-lived certificates"
	all[prefix+"crl"] = onlyFalse(revoked)
	all[prefix+"ocsp"] = onlyFalse(revoked)
	all[prefix+"context.supplier.class"] = refused("names a Java class, which can't be loaded here; give " + prefix + "keyStore.location and trustStore.location")
}

const obsolete = "enables only obsolete versions of TLS, which Java disables; use TLSv1.2 or TLSv1.3"

func isObsolete(v certs.Versions) bool { return v.Max != 0 && v.Max < tls.VersionTLS12 }
