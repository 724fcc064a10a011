package entrypoint

import (
	"net"
	"slices"
	"strings"
)

// listenerFlags are the flags of gopherwood serve for variables that restrict a listener. Every image obeys those of
// all images, and flags win over a mounted zoo.cfg: a port must never be more open than a variable says.
func (c *call) listenerFlags() []string {
	var flags []string
	if slices.ContainsFunc([]string{"ZOO_ADMINSERVER_ENABLED", "ZOO_ENABLE_ADMIN_SERVER", "ZOOKEEPER_ADMIN_ENABLE_SERVER"}, c.isNo) {
		flags = append(flags, "--admin-port", "0")
	}
	if host := c.restrictedAddress("ZOOKEEPER_ADMIN_SERVER_ADDRESS"); host != "" {
		flags = append(flags, "--admin-address", host)
	}
	if host := c.clientAddress(); host != "" {
		flags = append(flags, "--client-address", host)
	}
	return flags
}

// clientAddress is the only address on which the variables allow clients; "" if they allow all.
func (c *call) clientAddress() string { return c.restrictedAddress("ZOOKEEPER_CLIENT_PORT_ADDRESS") }

// restrictedAddress is the address in a variable; "" if it stands for all interfaces.
func (c *call) restrictedAddress(variable string) string {
	host := strings.Trim(c.getenv(variable), "[] ")
	if net.ParseIP(host).IsUnspecified() {
		return ""
	}
	return host
}

// isNo says whether a variable turns something off.
func (c *call) isNo(name string) bool {
	return slices.Contains([]string{"no", "false", "0"}, strings.ToLower(strings.TrimSpace(c.getenv(name))))
}
