package serve

import (
	"log/slog"
	"net"
	"net/netip"
	"time"

	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/platform/cliutil"
)

const (
	maxDNSTTL = time.Hour
	// minMaxStale outlasts an election.
	minMaxStale = 2 * time.Second
)

// namesConfig checks the flags of service discovery.
func (s *settings) namesConfig(log *slog.Logger) (c daemon.NamesConfig, err error) {
	f := &s.names
	roots, err := f.Roots()
	switch {
	case err != nil:
		return c, err
	case f.Port < 0 || f.Port > 65535:
		return c, cliutil.Usagef("--dns-port %d is out of range; use 1 to 65535, or 0 to disable DNS", f.Port)
	case f.TTL < 0 || f.TTL > maxDNSTTL:
		return c, cliutil.Usagef("--dns-ttl %v is out of range; use 0s to %v", f.TTL, maxDNSTTL)
	case f.MaxStale != 0 && f.MaxStale < minMaxStale:
		return c, cliutil.Usagef("--names-max-stale %v: give %v or more, or 0 for no limit", f.MaxStale, minMaxStale)
	case len(roots) == 0:
		return c, nil
	}
	if f.Port != 0 && (s.file.Security.Enforce || s.file.Security.RequireSASL) {
		log.Warn("clients must authenticate, but DNS is unauthenticated; restrict it with --dns-address or a firewall")
	}
	return daemon.NamesConfig{
		Roots: roots, Subtrees: f.Subtrees, MaxStale: f.MaxStale, Self: s.ownAddrs(net.InterfaceAddrs, log),
		DNS: daemon.Address{Host: f.Host, Port: f.Port}, Zones: f.Zones, TTL: f.TTL, MaxDNSConns: s.budget.dns,
	}, nil
}

// ownAddrs are those by which others know this server: the configured one, or else those of its interfaces.
func (s *settings) ownAddrs(interfaces func() ([]net.Addr, error), log *slog.Logger) (addrs []netip.Addr) {
	for _, text := range []string{s.names.Host, s.listen, hostOf(s.advertise)} {
		if a, err := netip.ParseAddr(text); err == nil && !a.IsUnspecified() {
			return []netip.Addr{a.Unmap()}
		}
	}
	all, err := interfaces()
	if err != nil && s.names.Port != 0 {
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
