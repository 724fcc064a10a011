package serve

import (
	"log/slog"
	"net"
	"net/netip"
	"time"

	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/platform/cliutil"
)

// minMaxStale outlasts an election.
const minMaxStale = 2 * time.Second

// namesConfig completes the settings of service discovery.
func (s *settings) namesConfig(log *slog.Logger) (c daemon.NamesConfig, err error) {
	c = s.Names
	subtrees := c.Subtrees
	if subtrees == "" && c.DNS.Port != 0 {
		subtrees = catalog.DefaultSubtrees
	}
	c.Roots, err = flags.ParseRoots(subtrees)
	switch {
	case err != nil:
		return c, err
	case c.MaxStale != 0 && c.MaxStale < minMaxStale:
		return c, cliutil.Usagef("--names-max-stale %v: give %v or more, or 0 for no limit", c.MaxStale, minMaxStale)
	case len(c.Roots) == 0:
		return daemon.NamesConfig{}, nil
	}
	if c.DNS.Port != 0 && (s.Auth.Enforce || s.Auth.RequireSASL) {
		log.Warn("clients must authenticate, but DNS is unauthenticated; restrict it with --dns-address or a firewall")
	}
	c.Self = s.ownAddrs(net.InterfaceAddrs, log)
	return c, nil
}

// ownAddrs are those by which others know this server: the configured one, or else those of its interfaces.
func (s *settings) ownAddrs(interfaces func() ([]net.Addr, error), log *slog.Logger) (addrs []netip.Addr) {
	for _, text := range []string{s.Names.DNS.Host, s.Clients.Plain.Host, hostOf(s.Clients.Advertise)} {
		if a, err := netip.ParseAddr(text); err == nil && !a.IsUnspecified() {
			return []netip.Addr{a.Unmap()}
		}
	}
	all, err := interfaces()
	if err != nil && s.Names.DNS.Port != 0 {
		log.Error("cannot list this machine's addresses, so DNS gives 127.0.0.1 for the name server; set --dns-address, or allow AF_NETLINK sockets", "error", err)
	}
	for _, ifaddr := range all {
		if p, err := netip.ParsePrefix(ifaddr.String()); err == nil && p.Addr().IsGlobalUnicast() {
			addrs = append(addrs, p.Addr().Unmap())
		}
	}
	if len(addrs) == 0 {
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}
	}
	return addrs
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr) // "": none
	return host
}
