package peerauth

import (
	"context"
	"net/netip"
	"slices"
	"sync"
)

// Resolver looks up names and addresses. *net.Resolver is one.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
}

// realNames finds the names behind the aliases and addresses in server lines. Any goroutine may use it.
type realNames struct {
	last sync.Map // by host, for when DNS fails; it has only hosts from server lines
}

// of returns the name that the reverse lookup of host's first address gives, if that name resolves to the same address.
// IPv4 goes first, as in Java. Failing that, it returns the last name that was found, or host. r may be nil.
func (n *realNames) of(ctx context.Context, r Resolver, host string) string {
	if r == nil {
		return canonical(host)
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if addrs := addressesOf(ctx, r, host); len(addrs) > 0 {
		addr := addrs[max(slices.IndexFunc(addrs, netip.Addr.Is4), 0)]
		names, _ := r.LookupAddr(ctx, addr.String()) // an error means no name
		if len(names) > 0 && slices.Contains(addressesOf(ctx, r, names[0]), addr) {
			n.last.Store(host, names[0])
		}
	}
	if name, ok := n.last.Load(host); ok {
		host = name.(string)
	}
	return canonical(host)
}

// includes reports whether name is one of hosts, or the real name of one. A slow lookup does not delay another's match.
func (n *realNames) includes(r Resolver, hosts []string, name string) bool {
	if listed := slices.ContainsFunc(hosts, func(h string) bool { return canonical(h) == name }); listed || r == nil {
		return listed
	}
	ctx, found := context.WithCancel(context.Background())
	defer found()
	var wg sync.WaitGroup
	for _, host := range slices.Compact(slices.Sorted(slices.Values(hosts))) {
		wg.Go(func() {
			if n.of(ctx, r, host) == name {
				found()
			}
		})
	}
	wg.Wait()
	return ctx.Err() != nil
}

func addressesOf(ctx context.Context, r Resolver, host string) []netip.Addr {
	addrs, _ := r.LookupNetIP(ctx, "ip", host) // an error means no address
	for i := range addrs {
		addrs[i] = addrs[i].Unmap()
	}
	return addrs
}
