package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/sock"
)

// An observer behind a NAT or a firewall cannot be dialled. While a peer does not connect to it, it keeps one reverse
// connection open to that peer, which takes it in place of its next dial. The roles are then swapped, and everything
// proceeds as on a dialled connection, from TLS and the login on.

// reverseConn is a reverse connection at either end.
type reverseConn struct {
	net.Conn
	closed   func()
	instance uint64      // of the observer
	used     func() bool // called once bytes have arrived
}

func (c *reverseConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.used()
	}
	return n, err
}

// dropUnusedReverse closes the reverse connections with the peer on which nothing has arrived yet. Both ends call it
// when the observer has replaced its main connection: a NAT that forgot that one has forgotten these too.
func (p *outbound) dropUnusedReverse() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dropUnused()
	p.unused, p.dropUnused = context.WithCancel(p.ctx)
}

// closeIfUnused closes conn at the next dropUnusedReverse, unless used was called by then.
func (p *outbound) closeIfUnused(conn net.Conn) (dropped <-chan struct{}, used func() bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.unused.Done(), sync.OnceValue(context.AfterFunc(p.unused, func() { conn.Close() }))
}

func (c *reverseConn) Close() error {
	defer c.closed()
	return c.Conn.Close()
}

func isReverse(conn net.Conn) bool {
	_, ok := conn.(*reverseConn)
	return ok
}

// keepReverse is the observer's side. It runs until p is stopped.
func (p *outbound) keepReverse() {
	for concurrent.Sleep(p.ctx, reverseAfter) {
		if !p.needsReverse() || !concurrent.Sleep(p.ctx, reverseAfter) {
			continue
		}
		for p.needsReverse() {
			err := p.openReverse()
			if err == nil {
				continue
			}
			level := slog.LevelDebug
			if refusalOf(err) == RefusedInstance && p.t.tellRefusal(refusalKey{p.server, RefusedPurpose}) {
				level = slog.LevelWarn
			}
			p.t.log.Log(p.ctx, level, "peer: no reverse connection; retrying", "to", member.Number(p.server), "err", err)
			if !concurrent.Sleep(p.ctx, backoffMax) {
				return
			}
		}
	}
}

// needsReverse reports whether the peer supports reverse connections, and has not connected otherwise.
func (p *outbound) needsReverse() bool {
	t, r := p.t, route{addr: p.whereabouts().addr}
	t.mu.Lock()
	in := t.inbound[p.server]
	t.mu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	supported := p.answers[r] != 0 || p.connected()
	return (in == nil || in.reverse) && supported && !p.reversed && t.isObserver(t.cfg.ServerID)
}

// openReverse returns once the peer has begun to use a new reverse connection, or has let it expire.
func (p *outbound) openReverse() error {
	t, r := p.t, route{addr: p.whereabouts().addr}
	conn, release, err := p.openSide(p.ctx, r, t.cfg.SnapshotIdle)
	if err != nil {
		return err
	}
	first := make([]byte, 1)
	_, used := p.closeIfUnused(conn)
	defer used()
	if err = greet(conn, p.hello(purposeReverse, r), t.cfg.HandshakeTimeout); err == nil {
		_ = conn.SetReadDeadline(time.Now().Add(reverseLifetime + stalledTimeout)) // or else the read fails too
		if _, err = io.ReadFull(conn, first); err == nil {
			t.accept(&reverseConn{sock.Unread(conn, first), release, t.cfg.Instance.ID, used})
			return nil
		}
	}
	release()
	return err
}

// serveReverse hands conn to the next dial of its sender, and returns when that has closed it. An error is one of the
// handshake.
func (t *Transport) serveReverse(conn net.Conn, h hello) error {
	p := (*t.peers.Load())[h.from]
	if why := t.doubtReverse(p, h, remoteIP(conn)); why != "" {
		return &RefusedError{RefusedInstance, fmt.Sprintf("server %d cannot connect to server %d, and does not use that "+
			"server's own connection instead, because %s", member.Number(t.cfg.ServerID), member.Number(h.from), why)}
	}
	if _, err := conn.Write(t.answer(h, nil)); err != nil {
		return err
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	closed := make(chan struct{})
	dropped, used := p.closeIfUnused(conn)
	defer used()
	if !p.connected() {
		p.showedUp()
	}
	select {
	case p.reverse <- &reverseConn{conn, sync.OnceFunc(func() { close(closed) }), h.instance.ID, used}:
		<-closed
	case <-time.After(reverseLifetime):
	case <-dropped: // also when p is stopped
	}
	return nil
}

// doubtReverse says why a reverse connection may be that of a copy (instance.go); "" if it is taken. No call back can
// tell, so this goes by the caller's list, and by who has been there before.
func (t *Transport) doubtReverse(p *outbound, h hello, ip netip.Addr) string {
	if p == nil || !t.isObserver(h.from) {
		return "it is not known as an observer; voters must be reachable"
	}
	trusted := h.clusterID == 0 || t.instances.wasAdmittedLast(h)
	follows := t.instances.successorIP(h.from) == ip
	moved := h.instance.Moving && !strings.Contains(string(h.list), string(digestEntry(h.from, p.address())))
	foreign := moved || ((h.unlisted || h.instance.Moving) && t.agreement(h.list) <= 1) // its own entry proves nothing
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.connected() && p.instance != h.instance.ID:
		return "another server with that ID is connected; give each server a unique ID"
	case trusted:
	case foreign:
		return "its server list has other addresses, so it may be a copy; correct the lists"
	case p.wasDialled && !follows:
		return "another server with that ID was reachable before, so it may be a copy; if it is none, " +
			"start it with an empty data directory"
	}
	return ""
}

// ConnectsOnlyOutwards reports whether a server is connected, but does not answer at its address. It must not become a
// voter, whose reverse connections are refused.
func (t *Transport) ConnectsOnlyOutwards(server uint16) bool {
	p := (*t.peers.Load())[server]
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connected() && !p.direct
}

// awaitDirect runs beside a reverse main connection, until the peer answers at its address. The cause may have been
// temporary, such as a name that did not resolve yet. If another instance answers there, conn is that of a copy.
func (p *outbound) awaitDirect(ctx context.Context, conn net.Conn) {
	instance := p.instanceAtAddress(ctx)
	for instance == 0 {
		if !concurrent.Sleep(ctx, reverseAfter) {
			return
		}
		instance = p.instanceAtAddress(ctx)
	}
	p.mu.Lock()
	same := instance == p.instance
	p.direct, p.wasDialled = same, p.wasDialled || !same
	p.mu.Unlock()
	if !same {
		p.dropUnusedReverse()
		p.retryNow()
		p.main.drop(conn, errOriginalAnswers)
	}
}

var errOriginalAnswers = errors.New("peer: another server with this ID answers at its address, so this may be a copy")

// instanceAtAddress returns the instance of the peer that answers at its address, or 0.
func (p *outbound) instanceAtAddress(ctx context.Context) uint64 {
	r := route{addr: p.whereabouts().addr}
	dialling, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	tcp, _, err := p.t.dialFirst(dialling, []route{r})
	if err != nil {
		return 0
	}
	conn, release, err := p.secureSide(ctx, tcp, r)
	if err != nil {
		return 0
	}
	defer release()
	answer, err := exchange(conn, versionQuery(p.t.cfg.ServerID, p.server), p.t.cfg.HandshakeTimeout)
	if err != nil || answer.instance == 0 {
		return 0
	}
	// Any server answers that query, and an address behind a NAT may lead to a different one. A hello names the peer.
	err = greet(conn, p.hello(purposeEcho, r), p.t.cfg.HandshakeTimeout)
	if err != nil && refusalOf(err) != RefusedInstance {
		return 0
	}
	return answer.instance
}
