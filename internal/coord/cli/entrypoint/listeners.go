package entrypoint

import (
	"slices"
	"strings"

	"gopherwood/internal/coord/config"
)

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
