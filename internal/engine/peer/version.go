package peer

import (
	"fmt"
	"net"
	"time"
)

// upgradeStep is for servers that are too old. They refuse this version's hello, and it refuses theirs.
const upgradeStep = "upgrade the servers to 0.5.0 first, or stop them all and start this version on their data"

// versionQuery is a hello that changes nothing: it announces a snapshot, and has no IDs. A server answers with its
// instance, and reads any real hello on the same connection. Servers of 0.5.0 send one before their first hello.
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
	h, err := readHello(conn)
	if err == nil && h.instance.ID == 0 {
		err = fmt.Errorf("%w: a second version query", ErrMalformed)
	}
	return h, err
}

// isListed reports whether a route is the one in this server's configuration.
func (p *outbound) isListed(r route) bool {
	listed := p.t.cfg.Listed
	return !r.ip.IsValid() && (listed == nil || listed[p.server] == r.addr)
}
