package config

import (
	"crypto/tls"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"gopherwood/history/change"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/bytesize"
	"gopherwood/internal/platform/certs"
	"gopherwood/zk"
)

// This file has the parsers that serve a single setting.

// The lowest bounds that are accepted. Lower ones are most likely a wrong unit, and would delete records.
const (
	minHistoryAge   = time.Second
	minHistoryBytes = 1 << 20
	minAuditBytes   = 1 << 20
)

// A mistake in the history's keys stops the server: a default might record secrets, or delete history.

func parseHistoryAge(text string) (time.Duration, string) {
	d, err := change.ParseDuration(text)
	if err != nil || d != 0 && d < minHistoryAge {
		return 0, "is not a duration of at least 1s; give one such as 12h or 7d, or 0 to disable history"
	}
	return d, ""
}

func parseHistoryBytes(text string) (int64, string) {
	size, err := bytesize.Parse(text)
	if err != nil || size != 0 && size < minHistoryBytes {
		return 0, "is not a size of at least 1MiB; give one such as 512MiB or 4GiB, or 0 to disable history"
	}
	return size, ""
}

// excludeKey may be given several times, and all of its paths apply.
const excludeKey = "history.exclude"

// checkExclusion checks a subtree. A comment or a second path would make it a valid path that matches nothing.
func checkExclusion(path string) (problem string) {
	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune("#,;|", r) }
	if strings.ContainsFunc(path, isSeparator) || strings.Contains(path, ":/") {
		return "looks like several paths, or has a comment; give one path for each entry, " +
			"and exclude the parent of a znode with such a name"
	}
	if zk.ValidatePath(path) != nil {
		return "is not a znode path; give one such as /app/secrets, without a trailing slash"
	}
	return ""
}

func (c *Config) parseExclusions(in *input) string {
	for _, path := range in.items() {
		if problem := checkExclusion(path); problem != "" {
			return fmt.Sprintf("has %q, which %s", path, problem)
		}
		c.Server.HistoryExclude = append(c.Server.HistoryExclude, path)
	}
	return ""
}

// mergeExclusions adds the paths of the flag to those of the key, so that excluding one cannot expose another.
func (c *Config) mergeExclusions() error {
	for _, path := range c.excludeFlag {
		if problem := checkExclusion(path); problem != "" {
			return fmt.Errorf("--history-exclude %q %s", path, problem)
		}
	}
	all := slices.Concat(c.Server.HistoryExclude, c.excludeFlag)
	slices.Sort(all)
	c.Server.HistoryExclude = slices.Compact(all)
	return nil
}

func parsePasswords(text string) (server.Passwords, string) {
	passwords, ok := map[string]server.Passwords{
		"auto": server.PasswordsAuto, "random": server.PasswordsRandom, "zookeeper": server.PasswordsZooKeeper,
	}[text]
	if !ok {
		return passwords, ": give auto, random or zookeeper"
	}
	return passwords, ""
}

var fourLetterWord = regexp.MustCompile(`^([a-z]{4}|\*)$`)
var commentMark = regexp.MustCompile(`(^|[\sa-z*])(#|;|//)`)

// parseWords refuses what looks like a comment, whose words would be enabled. Other stray text enables nothing.
func (c *Config) parseWords(in *input) string {
	c.Operator.FourLetterWords = append([]string{}, in.items()...) // nil would be the default
	for _, word := range c.Operator.FourLetterWords {
		switch {
		case commentMark.MatchString(word):
			return fmt.Sprintf("has %q, which is not a four-letter word; give only words and commas", word)
		case !fourLetterWord.MatchString(word):
			in.tolerate("has %q, which is not a four-letter word and is ignored, as in ZooKeeper", word)
		}
	}
	return ""
}

// parseAdminPort accepts anything, as ZooKeeper does.
func (c *Config) parseAdminPort(in *input) string {
	n, ok := in.integer()
	switch {
	case !ok:
		return in.tolerate("is not a number, so the default applies, as in ZooKeeper")
	case n < 1 || n > math.MaxUint16:
		c.AdminDisabled = true
		return in.tolerate("is not a port, so there is no admin port; " +
			"give a number from 1 to 65535, or admin.enableServer=false")
	}
	c.Admin.HTTP.Port = int(n)
	return ""
}

func (c *Config) parseCommandURL(in *input) string {
	path := strings.TrimRight(in.text, "/")
	if !strings.HasPrefix(path, "/") || strings.ContainsAny(path, "{} \t?#%") || strings.Contains(path, "//") {
		return in.tolerate("is not a valid URL path, so the commands stay at /commands")
	}
	c.Operator.CommandURL = path
	return ""
}

func (c *Config) parseMetricsClass(in *input) string {
	c.Operator.Prometheus = in.text == "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
	return ""
}

func (c *Config) parseSuperDigest(in *input) string {
	if user, hash, _ := strings.Cut(in.text, ":"); user == "" || hash == "" {
		return in.tolerate("is not user:hash, so no superuser is configured; compute it with gopherwood acl-digest")
	}
	c.Server.SuperDigest = in.text
	return ""
}

func (c *Config) parseSuperUser(in *input) string {
	if in.text != "" {
		c.Server.Security.SuperUsers = append(c.Server.Security.SuperUsers, in.text)
	}
	return ""
}

func (c *Config) parseNameRules(in *input) string {
	rules, err := sasl.ParseRules(in.text)
	if err != nil {
		c.Auth.BadNameRules = err
		return in.tolerate("cannot be applied: %v", err)
	}
	c.Auth.Names.Rules = rules
	return ""
}

var builtInProvider = regexp.MustCompile(
	`^org\.apache\.zookeeper\.server\.auth\.(SASL|X509|Digest|IP|Ensemble)AuthenticationProvider$`)

// provider accepts ZooKeeper's classes for the built-in schemes. Another class has the problem, or else is ignored.
func (c *Config) provider(problem string) Value {
	return Value{parse: func(in *input) string {
		match := builtInProvider.FindStringSubmatch(in.text)
		if match == nil {
			in.ignored = true
			return problem
		}
		c.Server.Security.SASLInACLs = c.Server.Security.SASLInACLs || match[1] == "SASL"
		return ""
	}}
}

func parseX509Only(in *input) string {
	if in.text != "x509" {
		return "names a custom class, which can't be loaded; only x509 is supported"
	}
	return ""
}

func storeType(field *string) Value {
	return custom(field, func(in *input) string {
		*field = in.text
		return certs.CheckType(in.text)
	})
}

func clientAuth(field *certs.ClientAuth) Value {
	return custom(field, func(in *input) string {
		auth, ok := certs.ParseClientAuth(in.text)
		if !ok {
			return "is invalid; use none, want or need"
		}
		*field = auth
		return ""
	})
}

const obsolete = "enables only obsolete versions of TLS, which Java disables; use TLSv1.2 or TLSv1.3"

func isObsolete(v certs.Versions) bool { return v.Max != 0 && v.Max < tls.VersionTLS12 }

// protocol is the value of the key protocol under a prefix. enabledProtocols overrides it.
func (c *Config) protocol(field *certs.Versions, prefix string) Value {
	return custom(field, func(in *input) string {
		versions, problem := certs.ParseProtocol(in.text)
		if c.Has(prefix + "enabledProtocols") {
			return problem
		}
		if prefix == "ssl." { // ClientX509Util.getEnabledProtocols
			versions.Min = versions.Max
		}
		*field = versions
		if isObsolete(versions) {
			return in.tolerate(obsolete)
		}
		return problem
	})
}

func protocols(field *certs.Versions) Value {
	return custom(field, func(in *input) (problem string) {
		listed := strings.Split(in.text, ",")
		current := slices.DeleteFunc(slices.Clone(listed), func(name string) bool {
			version, _ := certs.ParseProtocol(strings.TrimSpace(name))
			return isObsolete(version)
		})
		*field, problem = certs.ParseProtocols(strings.Join(current, ","))
		if problem == "" && len(current) < len(listed) {
			return in.tolerate("lists versions before TLSv1.2, which stay disabled, as in Java")
		}
		*field, problem = certs.ParseProtocols(in.text)
		if problem == "" && isObsolete(*field) {
			return in.tolerate(obsolete)
		}
		return problem
	})
}

func cipherSuites(field *certs.Suites) Value {
	return custom(field, func(in *input) (problem string) {
		*field, problem = certs.ParseSuites(in.text)
		const small, large = "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384"
		if problem == "" && field.TLS13 && !(strings.Contains(in.text, small) && strings.Contains(in.text, large)) {
			return "cannot restrict the suites of TLS 1.3, which include ChaCha20; " +
				"list both " + small + " and " + large + ", or only suites of TLS 1.2"
		}
		return problem
	})
}

// The converters of keys for which ZooKeeper gives some numbers a special meaning.

func minSessionTimeout(ms int64) int64 {
	if ms == -1 { // the default
		return 0
	}
	return max(ms, 1)
}

func bindRetries(n int64) int64 {
	if n == 0 { // no limit
		return -1
	}
	return n
}

func idleTimeout(ms int64) int64 {
	if ms <= 0 || ms > maxInt { // no limit
		return maxInt
	}
	return ms
}

func retainedSnapshots(n int64) int64 { return max(n, 3) }

func kibibytes(n int64) int64 { return n << 10 }
