package entrypoint

import (
	"net"
	"slices"
	"strings"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/member"
)

const (
	jaasKey          = "java.security.auth.login.config"
	wordsKey         = "4lw.commands.whitelist"
	adminKey         = "admin.enableServer"
	adminAddressKey  = "admin.serverAddress"
	clientAddressKey = "clientPortAddress"
)

// rule says whether a configuration is at least as strict as a value of the rule's key asks for.
type rule func(c *zoocfg.Config, value string) bool

// rules has the keys that can restrict access.
var rules = withTLSRules(map[string]rule{
	clientAddressKey: func(c *zoocfg.Config, v string) bool { return isBound(c.ClientAddress, v) },
	adminAddressKey:  func(c *zoocfg.Config, v string) bool { return c.AdminDisabled || isBound(c.AdminAddress, v) },
	"secureClientPortAddress": func(c *zoocfg.Config, v string) bool {
		return c.Secure.Port == 0 || isBound(c.Secure.Address, v)
	},
	"metricsProvider.httpHost": func(c *zoocfg.Config, v string) bool {
		return c.MetricsPort == 0 || isBound(c.MetricsAddress, v)
	},
	wordsKey: allowsOnly,

	adminKey:                 ifOff(func(c *zoocfg.Config) bool { return c.AdminDisabled }),
	"admin.snapshot.enabled": ifOff(func(c *zoocfg.Config) bool { return c.AdminDisabled || c.NoAdminSnapshot }),
	"admin.restore.enabled":  ifOff(func(c *zoocfg.Config) bool { return c.AdminDisabled || c.NoAdminRestore }),
	"admin.forceHttps":       ifOn(func(c *zoocfg.Config) bool { return c.AdminDisabled || c.Secure.AdminTLS }),
	"admin.needClientAuth":   ifOn(func(c *zoocfg.Config) bool { return c.AdminDisabled || c.Secure.AdminClientAuth }),

	"secureClientPort": func(c *zoocfg.Config, _ string) bool { return c.Secure.Port != 0 },
	"ssl.clientAuth": func(c *zoocfg.Config, v string) bool {
		return !hasClientTLS(c) || !strings.EqualFold(v, "need") || c.Secure.TLS.ClientAuth == certs.ClientAuthNeed
	},
	"sslQuorum":                      ifOn(func(c *zoocfg.Config) bool { return isAlone(c) || c.Secure.Quorum }),
	"quorum.auth.enableSasl":         ifOn(func(c *zoocfg.Config) bool { return isAlone(c) || c.Security.Quorum.Enabled }),
	"quorum.auth.learnerRequireSasl": ifOn(func(c *zoocfg.Config) bool { return isAlone(c) || c.Security.Quorum.LearnerRequires }),
	"quorum.auth.serverRequireSasl":  ifOn(func(c *zoocfg.Config) bool { return isAlone(c) || c.Security.Quorum.ServerRequires }),

	jaasKey:                        func(c *zoocfg.Config, _ string) bool { return c.Security.JAASFile != "" },
	"sessionRequireClientSASLAuth": ifOn(func(c *zoocfg.Config) bool { return slices.Equal(enforced(c), []string{"sasl"}) }),
	"enforce.auth.enabled":         ifOn(func(c *zoocfg.Config) bool { return enforced(c) != nil }),
	"enforce.auth.schemes":         func(c *zoocfg.Config, v string) bool { return isSubset(enforced(c), list(v)) },
	"skipACL":                      ifOff(func(c *zoocfg.Config) bool { return !c.Security.SkipACL }),
	"fips-mode":                    ifOn(func(c *zoocfg.Config) bool { return c.Security.FIPS || c.Security.JAASFile == "" }),

	"DigestAuthenticationProvider.enabled": ifOff(func(c *zoocfg.Config) bool { return c.Security.NoDigest }),
})

// withTLSRules adds the keys that there are for clients and for servers. They restrict nothing while TLS is off.
func withTLSRules(all map[string]rule) map[string]rule {
	for key, holds := range map[string]func(o *certs.Options, value string) bool{
		"trustStore.location":  func(o *certs.Options, v string) bool { return o.Trust.File == v },
		"hostnameVerification": func(o *certs.Options, v string) bool { return !isYes(v) || !o.AnyServerName },
		"crl":                  func(_ *certs.Options, v string) bool { return !isYes(v) },
		"ocsp":                 func(_ *certs.Options, v string) bool { return !isYes(v) },
		"enabledProtocols": func(o *certs.Options, v string) bool {
			versions, _ := certs.ParseProtocols(v)
			return o.Versions.Min >= versions.Min
		},
		"ciphersuites": func(o *certs.Options, v string) bool {
			suites, _ := certs.ParseSuites(v)
			return !suites.Given || o.Suites.Given && isSubset(o.Suites.IDs, suites.IDs)
		},
	} {
		all["ssl."+key] = func(c *zoocfg.Config, v string) bool { return !hasClientTLS(c) || holds(&c.Secure.TLS, v) }
		all["ssl.quorum."+key] = func(c *zoocfg.Config, v string) bool { return !c.Secure.Quorum || holds(&c.Secure.QuorumTLS, v) }
	}
	return all
}

// ifOn is the rule of a key that restricts access when it is true.
func ifOn(holds func(*zoocfg.Config) bool) rule {
	return func(c *zoocfg.Config, v string) bool { return !isYes(v) || holds(c) }
}

// ifOff is the rule of a key that restricts access when it is false.
func ifOff(holds func(*zoocfg.Config) bool) rule {
	return func(c *zoocfg.Config, v string) bool { return !isNo(v) || holds(c) }
}

func isAlone(c *zoocfg.Config) bool { return len(c.Servers) <= 1 }

func hasClientTLS(c *zoocfg.Config) bool { return c.Secure.Port != 0 || c.Secure.Unified }

// enforced are the schemes of which a client must use one; nil if it may stay anonymous.
func enforced(c *zoocfg.Config) []string {
	switch {
	case c.Security.RequireSASL:
		return []string{"sasl"}
	case c.Security.Enforce:
		return c.Security.EnforceSchemes
	}
	return nil
}

// allowsOnly says whether the server answers no four-letter word beyond a list. It always answers srvr.
func allowsOnly(c *zoocfg.Config, words string) bool {
	allowed, asked := c.Whitelist, append(list(words), "srvr")
	if allowed == nil {
		allowed = adminserver.DefaultFourLetterWords
	}
	return slices.Contains(asked, "*") || isSubset(allowed, asked)
}

// isBound says whether a listener on host is no more open than one on the address asked for.
func isBound(host, asked string) bool {
	asked = restrictedAddress(asked)
	return asked == "" || host == asked || host == "localhost" || net.ParseIP(host).IsLoopback()
}

// restrictedAddress is the address in a value; "" if it stands for all interfaces.
func restrictedAddress(value string) string {
	host := member.Host(strings.Trim(value, "[] "))
	if net.ParseIP(host).IsUnspecified() {
		return ""
	}
	return host
}

func isSubset[T comparable](some, all []T) bool {
	return !slices.ContainsFunc(some, func(v T) bool { return !slices.Contains(all, v) })
}
