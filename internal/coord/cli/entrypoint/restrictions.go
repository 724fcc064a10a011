package entrypoint

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/zoocfg"
)

// A variable that restricts access is never ignored: not if it belongs to another image, and not if a zoo.cfg is
// mounted or left from an earlier start. Before each start, the restrictions of all variables are compared with the
// configuration that the server will have. One that does not hold is applied if that takes no other settings
// (listeners.go), and otherwise stops the start.

// restrict returns the flags of gopherwood serve that the variables need in addition to the file, which may be "". It hides the
// variables in unread from the server: the replaced script does not read them, so they are meant for another container.
func (c *call) restrict(file string, unread ...string) ([]string, error) {
	if err := c.withFiles(); err != nil {
		return nil, err
	}
	asked := c.restrictions()
	for _, name := range unread {
		if c.getenv(name) != "" {
			c.setenv(name, "")
		}
	}
	cfg, err := config.LoadWith(file, c.getenv)
	if err != nil { // the server reports it
		return listenerFlags(asked, &config.Config{}), nil
	}
	flags := append(listenerFlags(asked, cfg), c.logDirFlags(cfg)...)
	c.narrowWords(asked, cfg, file)
	for _, r := range asked {
		if r.key == adminKey && !cfg.AdminDisabled && !isYes(r.value) && !isNo(r.value) {
			return nil, fmt.Errorf("%s is %q, which would leave the admin port open; set it to true or false", r.variable, r.value)
		}
		if !rules[r.key](cfg, r.value) {
			return nil, notApplied(r, file)
		}
	}
	return flags, nil
}

func notApplied(r line, file string) error {
	file = cmp.Or(file, "a zoo.cfg")
	remedy := fmt.Sprintf("set %s=%s in %s or with this image's own variable", r.key, r.value, file)
	switch {
	case strings.HasPrefix(r.key, "quorum.auth."):
		remedy = fmt.Sprintf("set %s=true in %s, with the JAAS sections QuorumServer and QuorumLearner", r.key, file)
	case strings.HasSuffix(r.key, ".crl") || strings.HasSuffix(r.key, ".ocsp"):
		remedy = "revocation checks are not supported, so use short-lived certificates"
	case r.key == jaasKey:
		remedy = fmt.Sprintf("name a JAAS file with %s in %s or in the JVM flags", r.key, file)
	}
	return fmt.Errorf("%s restricts access, but would have no effect; %s, or remove it from the environment", r.variable, remedy)
}

// restrictions are the settings with a rule that the variables of any image ask for.
func (c *call) restrictions() lines {
	all := slices.Concat(c.listenerSwitches(), c.zooSettings(), c.confluentSettings(), c.javaSettings())
	return slices.DeleteFunc(all, func(l line) bool {
		// Docker's links and Kubernetes make variables out of the names of services; those hold a URL.
		return rules[l.key] == nil || l.value == "" || strings.Contains(l.value, "://")
	})
}

// zooSettings are those of the official image and of Bitnami's, in which a key's own variable overrides the others.
func (c *call) zooSettings() lines {
	var l lines
	l.set("ZOO_4LW_COMMANDS_WHITELIST", wordsKey, c.getenv("ZOO_4LW_COMMANDS_WHITELIST"))
	c.bitnamiTLS(&l)
	if c.is("ZOO_TLS_CLIENT_ENABLE") { // the port's own variable may be unset
		l.set("ZOO_TLS_CLIENT_ENABLE", "secureClientPort", cmp.Or(c.getenv("ZOO_TLS_PORT_NUMBER"), "3181"))
	}
	c.bitnamiQuorumKeys(&l)
	if c.is("ZOO_FIPS_MODE") {
		l.set("ZOO_FIPS_MODE", "fips-mode", "true")
	}
	if name := c.forbidsAnonymous(); name != "" {
		l.set(name, jaasKey, "FILE")
	}
	if c.is("ZOO_ENABLE_AUTH") {
		l.set("ZOO_ENABLE_AUTH", jaasKey, "FILE")
		c.bitnamiRequireLogin(&l)
	}
	c.bitnamiKeys(&l)
	for pair := range strings.FieldsSeq(c.getenv("ZOO_CFG_EXTRA")) {
		key, value, _ := strings.Cut(pair, "=")
		l.set("ZOO_CFG_EXTRA", key, value)
	}
	return l
}

// confluentSettings includes variables that are named after a key in Confluent's manner, but that its image lacks.
func (c *call) confluentSettings() (l lines) {
	letters := strings.NewReplacer("_", "", ".", "", "-", "")
	for _, name := range c.prefixed("ZOOKEEPER_") {
		for key := range rules {
			if name == confluentVariable(key) || strings.EqualFold(letters.Replace(name), "zookeeper"+letters.Replace(key)) {
				l = append(l, line{variable: name, key: key, value: c.getenv(name)})
			}
		}
	}
	return l
}

// javaSettings are ZooKeeper's system properties. Of one that is given twice, the last counts.
func (c *call) javaSettings() (l lines) {
	for _, name := range zoocfg.FlagVariables() {
		for word := range strings.FieldsSeq(c.getenv(name)) {
			if property, ok := strings.CutPrefix(strings.Trim(word, `"'`), "-Dzookeeper."); ok {
				key, value, _ := strings.Cut(property, "=")
				l.set("-Dzookeeper."+key, key, strings.Trim(value, `"'`))
			}
		}
	}
	return l
}
