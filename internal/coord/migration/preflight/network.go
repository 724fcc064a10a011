package preflight

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// probeTimeout is how long a port may take to accept or refuse a connection.
const probeTimeout = 3 * time.Second

// checkNetwork tests the connections with all old servers at once.
func (c *Check) checkNetwork(ctx context.Context) findings {
	return slices.Concat(concurrent.Map(c.Old.IDs(), func(id uint64) findings {
		old := c.Old[id]
		if c.Gone[id] || old.Unspecified() {
			return nil
		}
		f := c.checkOutbound(ctx, old)
		if c.Method == ByReconfig && len(f) == 0 {
			return c.checkInbound(old)
		}
		return f
	})...)
}

// checkOutbound tests this server's connections to an old one. A refusal proves the path: only ZooKeeper's leader listens
// on its quorum port, and whether a server runs is for the command to judge.
func (c *Check) checkOutbound(ctx context.Context, old member.Line) (f findings) {
	addrs := []string{old.ElectionAddr()}
	if old.ClientAddr() != "" {
		addrs = append(addrs, old.ClientAddr())
	}
	if !old.Observer {
		addrs = append(addrs, old.PeerAddr())
	}
	errs := concurrent.Map(addrs, func(addr string) error { return c.Network.Probe(ctx, addr, probeTimeout) })
	severity := Error
	if c.Method == Back { // a majority is enough
		severity = Warning
	}
	for i, err := range errs {
		if err != nil && !errors.Is(err, syscall.ECONNREFUSED) {
			f.add(severity, "open the firewall from the new servers to that port, or correct the name's resolution here",
				"server %d can't reach ZooKeeper's server %d at %s: %v", c.ID, old.ID, addrs[i], err)
		}
	}
	return f
}

// checkInbound has an old server connect to both ports of this one, as it will after the cutover.
func (c *Check) checkInbound(old member.Line) (f findings) {
	for _, election := range []bool{false, true} {
		addr := c.Own.PeerAddr()
		if election {
			addr = c.Own.ElectionAddr()
		}
		switch _, err := c.AskToCall(old, c.Own, election); {
		case errors.Is(err, standby.ErrNoCall):
			f.add(Error, "open the firewall from the old servers to that port; check that the name resolves there, to an address on which the server listens, and that TLS is configured identically on both sides",
				"ZooKeeper's server %d can't connect to server %d at %s", old.ID, c.ID, addr)
		case err != nil:
			f.add(Error, "start it, or give the new servers the same TLS and SASL settings for connections between servers",
				"server %d can't use the election port of ZooKeeper's server %d: %v", c.ID, old.ID, err)
			return f
		}
	}
	return f
}
