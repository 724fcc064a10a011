package config

import (
	"fmt"
	"path/filepath"
	"strings"

	"gopherwood/internal/coord/zoocfg"
)

// prometheusPort is the default port of ZooKeeper's class for Prometheus.
const prometheusPort = 7000

// Load reads a zoo.cfg, its dynamicConfigFile and myid. What they don't say is zero. The error is a *zoocfg.Error.
func Load(path string) (*Config, error) {
	return LoadWith(path, func(string) string { return "" })
}

// LoadWith is Load with the system properties that ZooKeeper's scripts would start Java with: from the environment, and
// from the shell files beside the zoo.cfg. Without a path there is the environment alone.
func LoadWith(path string, getenv func(string) string) (*Config, error) {
	c := New()
	if err := c.load(path, getenv); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Config) load(path string, getenv func(string) string) error {
	if path == "" {
		return c.loadEnvironment(getenv, "")
	}
	if err := c.ZooCfg.Read(path, excludeKey, c.setLine); err != nil {
		return err
	}
	c.Warnings = append(c.ZooCfg.Warnings, c.Warnings...)
	c.Server.ID, c.Operator.ConfigText = c.ZooCfg.MyID, c.ZooCfg.Text
	if err := c.loadEnvironment(getenv, filepath.Dir(path)); err != nil {
		return err
	}
	switch {
	case c.Operator.Prometheus && !c.Has("metricsProvider.httpPort"):
		c.Admin.Metrics.Port = prometheusPort
	case c.Has("metricsProvider.className") && !c.Operator.Prometheus: // another class, which has no port
		c.Admin.Metrics.Port = 0
	}
	if problem := c.checkKeys(); problem != "" {
		return &zoocfg.Error{File: path, Text: problem}
	}
	return nil
}

// checkKeys checks the keys that depend on each other.
func (c *Config) checkKeys() (problem string) {
	low, high, q := c.Server.MinSessionTimeoutMs, c.Server.MaxSessionTimeoutMs, c.Auth.Quorum
	switch {
	case c.Clients.Secure.Host != "" && c.Clients.Secure.Port == 0:
		return "secureClientPortAddress is set without secureClientPort; add the port, or remove the address"
	case high > 0 && low > high:
		return fmt.Sprintf("minSessionTimeout=%d is above maxSessionTimeout=%d; lower the first or raise the second",
			low, high)
	case !q.Enabled && (q.LearnerRequires || q.ServerRequires):
		return "quorum.auth.learnerRequireSasl and quorum.auth.serverRequireSasl need quorum.auth.enableSasl=true; " +
			"add it, or remove them"
	case q.ServerRequires && !q.LearnerRequires:
		return "quorum.auth.serverRequireSasl needs quorum.auth.learnerRequireSasl=true, " +
			"or this server could not reach the others; add it"
	}
	return ""
}

func (c *Config) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

// setLine applies a line of a file.
func (c *Config) setLine(p zoocfg.Property) error {
	// ZooKeeper makes a system property of such a line that nobody reads. People have had them for years, so they must
	// not begin to mean something.
	rest, prefixed := strings.CutPrefix(p.Key, zoocfg.SystemPrefix)
	switch {
	case !prefixed:
		return c.report(p, c.set(p.Key, p.Key, p.Value))
	case c.knows(rest):
		c.warn("%s is ignored, as in ZooKeeper, which adds the prefix %s itself; write %s to apply it, or remove it",
			p.Key, zoocfg.SystemPrefix, rest)
	default:
		c.Unknown = append(c.Unknown, p.Key)
	}
	return nil
}

// report returns the error for a problem with a property, unless it only matters with TLS.
func (c *Config) report(p zoocfg.Property, problem string) error {
	if problem == "" {
		return nil
	}
	key, deferred := strings.TrimPrefix(p.Key, zoocfg.SystemPrefix), &c.TLS.ClientError
	switch {
	case strings.HasPrefix(key, "ssl.quorum."):
		deferred = &c.TLS.PeerError
	case !strings.HasPrefix(key, "ssl."):
		return p.Errorf("%s", problem)
	}
	if *deferred == nil {
		*deferred = p.Errorf("%s", problem)
	}
	return nil
}

// knows reports whether a key means something here or in ZooKeeper.
func (c *Config) knows(key string) bool {
	return c.lookup(key) != nil || zoocfg.IsUnsupported(key) || zoocfg.IsMeaningless(key)
}

func (c *Config) protects(key string) bool {
	s := c.lookup(key)
	return s != nil && s.Protects
}

// set applies a key, or returns a sentence about what is wrong. name is how the key was written.
func (c *Config) set(name, key, value string) (problem string) {
	c.givenKeys[key] = true
	switch s := c.lookup(key); {
	case s != nil:
		in := input{text: value, strict: zoocfg.IsStrict(key), restricts: s.Protects || s.LimitsLoad}
		lower := strings.ToLower(key)
		if strings.Contains(lower, "password") || strings.Contains(lower, "superdigest") {
			value = "…"
		}
		if problem := s.Value.parse(&in); problem != "" {
			return fmt.Sprintf("%s=%s %s", name, value, problem)
		}
		if in.warning != "" {
			c.warn("%s=%s %s", name, value, in.warning)
		}
		if in.ignored {
			c.Ignored = append(c.Ignored, name)
		}
	case value != "" && (key == "metricsProvider.httpsPort" || strings.HasPrefix(key, "metricsProvider.ssl.")):
		return name + " asks for a metrics port with TLS, which is not supported; remove the metricsProvider keys, " +
			"and scrape /metrics on the admin port with admin.forceHttps=true"
	case c.knows(key):
		c.Ignored = append(c.Ignored, name)
	default:
		c.Unknown = append(c.Unknown, name)
	}
	return ""
}

// loadEnvironment applies the system properties of the environment, and of the shell files in dir.
func (c *Config) loadEnvironment(getenv func(string) string, dir string) error {
	jvm, err := zoocfg.ReadJVM(getenv, dir)
	if err != nil {
		return err
	}
	c.System = jvm.System
	c.Warnings = append(c.Warnings, jvm.Warnings...)
	for _, p := range jvm.Properties {
		if err := c.report(p, c.setProperty(p.Key, p.Value)); err != nil {
			return err
		}
	}
	for _, p := range jvm.Unevaluated {
		key := strings.TrimPrefix(p.Key, zoocfg.SystemPrefix)
		if c.protects(key) && !zoocfg.IsFileKey(key) && !c.Has(key) {
			return p.Errorf("-D%s is set under a condition or by a command, which is not evaluated, "+
				"and the server would run without it; set it unconditionally, or remove it", p.Key)
		}
	}
	return nil
}

// setProperty applies a system property, unless the file has that key: as in ZooKeeper, the file wins.
func (c *Config) setProperty(name, value string) (problem string) {
	key, isRead := zoocfg.KeyOfProperty(name)
	switch {
	case !isRead && zoocfg.IsFileKey(key) && c.protects(key):
		c.warn("-D%s is ignored, as in ZooKeeper; write %s in the configuration file to apply it", name, key)
	case !isRead || c.lookup(key) == nil && !zoocfg.IsUnsupported(key):
		c.Properties = append(c.Properties, name)
	case c.Has(key) && key != name && key != excludeKey: // ZooKeeper finds a key without the prefix only here
	case zoocfg.UsesCommand(value) && c.protects(key):
		return fmt.Sprintf("-D%s uses the output of a command, which is not run; use a literal value", name)
	case zoocfg.UsesCommand(value):
		c.warn("-D%s is ignored because it uses command substitution; use a literal value", name)
	default:
		c.Auth.JAASFromJVM = c.Auth.JAASFromJVM || key == JAASKey
		return c.set("-D"+name, key, value)
	}
	return ""
}
