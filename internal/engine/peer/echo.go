package peer

import (
	"context"
	"io"
	"net"
	"time"
)

// LosesLargePackets reports whether a connected peer fails to echo several full-sized packets. They take a connection
// of their own, so their loss holds up no message. A peer that is too old for that is assumed to lose none.
func (t *Transport) LosesLargePackets(ctx context.Context, server uint16) bool {
	p := (*t.peers.Load())[server]
	if p == nil || !p.connected() {
		return true
	}
	r := p.whereabouts()
	h := p.hello(purposeEcho, r)
	ctx, cancel := context.WithTimeout(ctx, 2*t.cfg.HandshakeTimeout)
	defer cancel()
	conn, release, err := p.openSide(ctx, r, stalledTimeout)
	if err != nil {
		return true
	}
	defer release()
	payload := make([]byte, echoBytes)
	if err = greet(conn, h, t.cfg.HandshakeTimeout); err == nil {
		_, err = conn.Write(payload)
	}
	if err == nil {
		_, err = io.ReadFull(conn, payload)
	}
	return err != nil
}

// serveEcho is the other side of that. The caller reports a failure.
func (t *Transport) serveEcho(conn net.Conn, h hello) {
	payload := make([]byte, echoBytes)
	_ = conn.SetDeadline(time.Now().Add(t.cfg.HandshakeTimeout))
	_, _ = conn.Write(t.answer(h, nil))
	if _, err := io.ReadFull(conn, payload); err == nil {
		_, _ = conn.Write(payload)
	}
}
