package peer

import (
	"errors"
	"net"
	"time"
)

// Older versions refuse a hello that they don't know, and take any that they know for a member's. So a server first
// asks which version the other one reads, with a hello that all read and that changes nothing: it announces a snapshot,
// and has no IDs. A server of this version answers with its instance, and reads the real hello on the same connection.

var (
	errHelloAgain    = errors.New("peer: repeating the handshake in an earlier version")
	errOlderUnlisted = errors.New("peer: this address is not in the server list, and its server runs 0.4.0 or older, " +
		"which cannot tell a copy from a member; list the address if it belongs to this ensemble")
)

func versionQuery(from, to uint16) hello { return hello{purpose: purposeSnapshot, from: from, to: to} }

// answerVersionQuery returns the hello that follows h if that is a query, and otherwise h.
func (t *Transport) answerVersionQuery(conn net.Conn, h hello) (hello, error) {
	if h != versionQuery(h.from, h.to) {
		return h, nil
	}
	if _, err := conn.Write(appendExtendedAnswer(nil, offer{instance: t.cfg.Instance.ID})); err != nil {
		return h, err
	}
	if err := conn.SetDeadline(time.Now().Add(t.cfg.HandshakeTimeout)); err != nil {
		return h, err
	}
	return readHello(conn)
}

// negotiate finds out which hello the peer reads, unless that is known. After errHelloAgain it needs a new connection.
func (p *outbound) negotiate(conn net.Conn, r route) error {
	if p.reads == 0 {
		a, err := exchange(conn, versionQuery(p.t.cfg.ServerID, p.server), p.t.cfg.HandshakeTimeout)
		if err != nil && refusalOf(err) != RefusedBusy {
			return err
		}
		if a.instance == 0 {
			return p.downgrade(r, a)
		}
		p.reads = instanceVersion
	}
	if p.reads != instanceVersion && !p.mayDowngrade(r) {
		return errOlderUnlisted
	}
	return nil
}

// downgrade takes the answer of an older version, and returns the error that ends its connection.
func (p *outbound) downgrade(r route, a offer) error {
	if p.reads = 0; !p.mayDowngrade(r) {
		return errOlderUnlisted
	}
	if p.reads = greetingVersion; a.extended {
		p.reads = extendedVersion
	}
	return errHelloAgain
}

// mayDowngrade reports whether an older version may be greeted on a route. If this server is a copy, an address that it
// only remembers is its original's, which never calls it.
func (p *outbound) mayDowngrade(r route) bool {
	return p.isListed(r) || p.t.instances.olderHasCalled(p.server)
}

// isListed reports whether a route is the one in this server's configuration.
func (p *outbound) isListed(r route) bool {
	listed := p.t.cfg.Listed
	return !r.ip.IsValid() && (listed == nil || listed[p.server] == r.addr)
}
