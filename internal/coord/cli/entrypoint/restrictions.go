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
// (listenerFlags), and otherwise stops the start.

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

// listenerSwitches are the variables of the official image and of Bitnami's for the admin port.
func (c *call) listenerSwitches() lines {
	l := lines{
		{variable: "ZOO_ADMINSERVER_ENABLED", key: adminKey, value: c.getenv("ZOO_ADMINSERVER_ENABLED")},
		{variable: "ZOO_ADMIN_SERVER_ADDRESS", key: adminAddressKey, value: c.getenv("ZOO_ADMIN_SERVER_ADDRESS")},
	}
	if name := "ZOO_ENABLE_ADMIN_SERVER"; c.getenv(name) != "" { // whatever is not yes is no
		l = append(l, line{variable: name, key: adminKey, value: c.truth(name)})
	}
	return l
}

// listenerFlags are the flags of gopherwood serve for the restrictions of a listener, and changes cfg as they do.
// Flags win over a mounted zoo.cfg: a port must never be more open than a variable says.
func listenerFlags(asked lines, cfg *config.Config) []string {
	var flags []string
	if slices.ContainsFunc(asked, func(r line) bool { return r.key == adminKey && isNo(r.value) }) {
		flags, cfg.AdminDisabled = append(flags, "--admin-port", "0"), true
	}
	if host := narrowed(asked, adminAddressKey, cfg.Admin.HTTP.Host); host != "" {
		flags, cfg.Admin.HTTP.Host = append(flags, "--admin-address", host), host
	}
	if host := narrowed(asked, clientAddressKey, cfg.Clients.Plain.Host); host != "" {
		flags, cfg.Clients.Plain.Host = append(flags, "--client-address", host), host
	}
	return flags
}

// narrowed is the address that replaces a listener's configured one; "" if that one stays. Only Confluent's variable
// for the key moves a listener away from loopback.
func narrowed(asked lines, key, configured string) string {
	for _, r := range asked {
		host := restrictedAddress(r.value)
		if r.key == key && host != "" && (r.variable == confluentVariable(key) || !isBound(configured, host)) {
			return host
		}
	}
	return ""
}

// narrowWords gives a configuration without a list of four-letter words the first one that the default would exceed.
func (c *call) narrowWords(asked lines, cfg *config.Config, file string) {
	for _, r := range asked {
		if r.key == wordsKey && cfg.Operator.FourLetterWords == nil && !allowsOnly(cfg, r.value) {
			c.setenv("SERVER_JVMFLAGS", c.getenv("SERVER_JVMFLAGS")+" -Dzookeeper."+wordsKey+"="+strings.Join(list(r.value), ","))
			if changed, err := config.LoadWith(file, c.getenv); err == nil { // java.env may replace the variable
				cfg.Operator.FourLetterWords = changed.Operator.FourLetterWords
			}
		}
	}
}

// isNo says whether a variable turns something off.
func (c *call) isNo(name string) bool { return isNo(c.getenv(name)) }

func isNo(value string) bool {
	return slices.Contains([]string{"no", "false", "0"}, strings.ToLower(strings.TrimSpace(value)))
}
