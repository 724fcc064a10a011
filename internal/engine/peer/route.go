package peer

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// A peer that has moved keeps its name, for which DNS caches return the old IP address for a while. So a peer is also dialled
// at the IP address that is known of it. That is only a guess, which NAT or a proxy makes wrong: the name goes first, TLS
// verifies the name, and only what happens by name is reported.

// route is a way to a peer.
type route struct {
	addr string     // host:port, as configured
	ip   netip.Addr // if valid, it is dialled in the host's place
}

// String is what is dialled.
func (r route) String() string {
	if _, port, err := net.SplitHostPort(r.addr); err == nil && r.ip.IsValid() {
		return net.JoinHostPort(r.ip.String(), port)
	}
	return r.addr
}

// LastIPs are the IP addresses at which the peers that have names answered last, for the next Config.LastIPs.
func (t *Transport) LastIPs() map[uint16]netip.Addr {
	ips := map[uint16]netip.Addr{}
	for server, p := range *t.peers.Load() {
		p.mu.Lock()
		if p.lastIP.IsValid() && t.mayBypass(p.addr) {
			ips[server] = p.lastIP
		}
		p.mu.Unlock()
	}
	return ips
}

// mayBypass reports whether addr has a name that this transport resolves, and not the caller's Dial.
func (t *Transport) mayBypass(addr string) bool {
	host, _, _ := net.SplitHostPort(addr) // "" is no IP address, and dialling addr reports the error
	_, err := netip.ParseAddr(host)
	return t.resolves && err != nil
}

// routes are the one by name and, if there is one, that by the address from which the peer has called. Just after the
// start, when this server may have moved and nobody can connect, the address from before the start stands in.
func (p *outbound) routes(addr string) []route {
	t, all := p.t, []route{{addr: addr}}
	if !t.mayBypass(addr) {
		return all
	}
	var ip netip.Addr
	t.mu.Lock()
	if in := t.inbound[p.server]; in != nil {
		ip = remoteIP(in.conn)
	} else if ip = t.instances.successorIP(p.server); !ip.IsValid() && time.Since(t.created) < lastIPLifetime {
		ip = t.cfg.LastIPs[p.server]
	}
	t.mu.Unlock()
	if ip.IsValid() {
		all = append(all, route{addr, ip})
	}
	return all
}

// remoteIP is the zero value for a connection that is not TCP.
func remoteIP(conn net.Conn) netip.Addr {
	if tcp, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// dialFirst returns the first connection that opens, or else the first route's error. There are one or two routes, and the first
// has a head start.
func (t *Transport) dialFirst(ctx context.Context, routes []route) (net.Conn, route, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failed, second := make(chan struct{}), make(chan net.Conn, 1)
	go func() {
		defer close(second)
		if len(routes) == 1 {
			return
		}
		select {
		case <-time.After(nameHeadStart):
		case <-failed:
		case <-ctx.Done():
			return
		}
		if conn, err := t.cfg.Dial(ctx, routes[1].String()); err == nil {
			second <- conn
			cancel()
		}
	}()
	conn, err := t.cfg.Dial(ctx, routes[0].String())
	if err == nil {
		cancel()
	} else {
		close(failed)
	}
	switch other := <-second; {
	case other == nil:
	case err == nil:
		other.Close()
	default:
		return other, routes[1], nil
	}
	return conn, routes[0], err
}
