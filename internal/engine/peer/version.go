package peer

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"time"
)

// Older versions refuse a hello that they don't know, and take any that they know for a member's. So a server first
// asks which version the other one reads, with a hello that all read and that changes nothing: it announces a snapshot,
// and has no IDs. A server of this version answers with its instance, and reads the real hello on the same connection.

const tooOld = "runs Gopherwood 0.4.0 or older; upgrade the servers to 0.5.0 first, " +
	"or stop them all and start this version on their data"

var errOlder = errors.New("peer: it " + tooOld)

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

// checkVersion refuses a peer that is too old. It asks only once.
func (p *outbound) checkVersion(conn net.Conn) error {
	if p.current {
		return nil
	}
	a, err := exchange(conn, versionQuery(p.t.cfg.ServerID, p.server), p.t.cfg.HandshakeTimeout)
	if err != nil && refusalOf(err) != RefusedBusy {
		return err
	}
	if a.instance == 0 {
		return cmp.Or(err, errOlder)
	}
	p.current = true
	return nil
}

// isListed reports whether a route is the one in this server's configuration.
func (p *outbound) isListed(r route) bool {
	listed := p.t.cfg.Listed
	return !r.ip.IsValid() && (listed == nil || listed[p.server] == r.addr)
}
