package entrypoint

import (
	"net"
	"slices"
	"strings"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/config"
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
type rule func(c *config.Config, value string) bool

// rules has the keys that can restrict access.
var rules = withTLSRules(map[string]rule{
	clientAddressKey: func(c *config.Config, v string) bool { return isBound(c.Clients.Plain.Host, v) },
	adminAddressKey:  func(c *config.Config, v string) bool { return c.AdminDisabled || isBound(c.Admin.HTTP.Host, v) },
	"secureClientPortAddress": func(c *config.Config, v string) bool {
		return c.Clients.Secure.Port == 0 || isBound(c.Clients.Secure.Host, v)
	},
	"metricsProvider.httpHost": func(c *config.Config, v string) bool {
		return c.Admin.Metrics.Port == 0 || isBound(c.Admin.Metrics.Host, v)
	},
	wordsKey: allowsOnly,

	adminKey:                 ifOff(func(c *config.Config) bool { return c.AdminDisabled }),
	"admin.snapshot.enabled": ifOff(func(c *config.Config) bool { return c.AdminDisabled || c.Operator.NoSnapshot }),
	"admin.restore.enabled":  ifOff(func(c *config.Config) bool { return c.AdminDisabled || c.Operator.NoRestore }),
	"admin.forceHttps":       ifOn(func(c *config.Config) bool { return c.AdminDisabled || c.TLS.AdminOnly }),
	"admin.needClientAuth":   ifOn(func(c *config.Config) bool { return c.AdminDisabled || c.TLS.AdminClientAuth }),

	"secureClientPort": func(c *config.Config, _ string) bool { return c.Clients.Secure.Port != 0 },
	"ssl.clientAuth": func(c *config.Config, v string) bool {
		return !hasClientTLS(c) || !strings.EqualFold(v, "need") || c.TLS.Client.ClientAuth == certs.ClientAuthNeed
	},
	"sslQuorum":                      ifOn(func(c *config.Config) bool { return isAlone(c) || c.TLS.Quorum }),
	"quorum.auth.enableSasl":         ifOn(func(c *config.Config) bool { return isAlone(c) || c.Auth.Quorum.Enabled }),
	"quorum.auth.learnerRequireSasl": ifOn(func(c *config.Config) bool { return isAlone(c) || c.Auth.Quorum.LearnerRequires }),
	"quorum.auth.serverRequireSasl":  ifOn(func(c *config.Config) bool { return isAlone(c) || c.Auth.Quorum.ServerRequires }),

	jaasKey:                        func(c *config.Config, _ string) bool { return c.Auth.JAASFile != "" },
	"sessionRequireClientSASLAuth": ifOn(func(c *config.Config) bool { return slices.Equal(c.Auth.Enforced(), []string{"sasl"}) }),
	"enforce.auth.enabled":         ifOn(func(c *config.Config) bool { return c.Auth.Enforced() != nil }),
	"enforce.auth.schemes":         func(c *config.Config, v string) bool { return isSubset(c.Auth.Enforced(), list(v)) },
	"skipACL":                      ifOff(func(c *config.Config) bool { return !c.Server.Security.SkipACL }),
	"fips-mode":                    ifOn(func(c *config.Config) bool { return c.Auth.FIPS || c.Auth.JAASFile == "" }),

	"DigestAuthenticationProvider.enabled": ifOff(func(c *config.Config) bool { return c.Server.Security.NoDigest }),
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
		all["ssl."+key] = func(c *config.Config, v string) bool { return !hasClientTLS(c) || holds(&c.TLS.Client, v) }
		all["ssl.quorum."+key] = func(c *config.Config, v string) bool { return !c.TLS.Quorum || holds(&c.TLS.Peer, v) }
	}
	return all
}

// ifOn is the rule of a key that restricts access when it is true.
func ifOn(holds func(*config.Config) bool) rule {
	return func(c *config.Config, v string) bool { return !isYes(v) || holds(c) }
}

// ifOff is the rule of a key that restricts access when it is false.
func ifOff(holds func(*config.Config) bool) rule {
	return func(c *config.Config, v string) bool { return !isNo(v) || holds(c) }
}

func isAlone(c *config.Config) bool { return len(c.ZooCfg.Servers) <= 1 }

func hasClientTLS(c *config.Config) bool { return c.Clients.Secure.Port != 0 || c.TLS.Unified }

// allowsOnly says whether the server answers no four-letter word beyond a list. It always answers srvr.
func allowsOnly(c *config.Config, words string) bool {
	allowed, asked := c.Operator.FourLetterWords, append(list(words), "srvr")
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
