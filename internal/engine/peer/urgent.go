package peer

import (
	"context"
	"net"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// On a saturated link, seconds of log entries wait in the buffers of a connection. Messages that decide whether a client keeps
// its session therefore have a connection of their own. It lives only as long as the main one, so PeerUp and PeerDown hold
// for both; without it, its messages take the main one.

// IsUrgent reports whether m may overtake the messages that are not: it is a step of a ReadIndex, or a datagram of the state
// machine. Notices are not, because they tell what has arrived before them, except the one about a blocked connection.
func (m *Message) IsUrgent() bool {
	_, blocked := m.Notice(TopicBlocked)
	return confirmsRead(m) || (m.Kind == KindApp && !m.isNotice()) || blocked
}

// keepUrgent keeps the urgent connection open until ctx ends.
func (p *outbound) keepUrgent(ctx context.Context, r route) {
	for attempts := 1; ; attempts++ {
		began := time.Now()
		err := p.serveUrgent(ctx, r)
		if ctx.Err() != nil {
			return
		}
		p.t.log.Debug("peer: no connection for urgent messages; retrying", "to", member.Number(p.server), "addr", r.String(), "err", err)
		if time.Since(began) >= stableAfter {
			attempts = 1
		}
		if !concurrent.Sleep(ctx, backoff(attempts)) {
			return
		}
	}
}

// serveUrgent connects, and writes until the connection or ctx ends.
func (p *outbound) serveUrgent(ctx context.Context, r route) error {
	conn, release, err := p.openSide(ctx, r, stalledTimeout)
	if err != nil {
		return err
	}
	defer release()
	h := p.hello(purposeUrgent, r)
	if err := greet(conn, h, p.t.cfg.HandshakeTimeout); err != nil {
		return err
	}
	p.urgent.attach(conn)
	return p.urgent.serve(conn, p.answersAnew)
}

// serveUrgent delivers a peer's urgent messages until the connection ends. An error is one of the handshake.
func (t *Transport) serveUrgent(conn net.Conn, h hello) error {
	in := t.enterUrgent(conn, h)
	if in == nil {
		return &RefusedError{Refusal: RefusedAlone, Reason: "the connection for its other messages has ended"}
	}
	defer in.urgentReaders.Done()
	select {
	case <-in.up:
	case <-in.done: // its handshake has failed
		return nil
	}
	if _, err := conn.Write(t.answer(h, nil)); err != nil {
		return nil // it was replaced, or the main connection has ended and says why
	}
	if conn.SetDeadline(time.Time{}) == nil {
		err := t.deliver(conn, in)
		t.log.Debug("peer: a connection for urgent messages has ended", "from", member.Number(h.from), "err", err)
	}
	return nil
}

// enterUrgent makes conn the urgent connection of the messages connection that it belongs to, and returns that; nil if there is
// none.
func (t *Transport) enterUrgent(conn net.Conn, h hello) *inbound {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.inbound[h.from]
	if in == nil || in.ending || in.hello.identity != h.identity || in.hello.instance != h.instance {
		return nil
	}
	if in.urgent != nil {
		in.urgent.Close()
	}
	in.urgent = conn
	in.urgentReaders.Add(1)
	return in
}

// endUrgent returns when no more of a peer's urgent messages are delivered. A dead leader's heartbeat after PeerDown would
// put off the election.
func (t *Transport) endUrgent(in *inbound) {
	t.mu.Lock()
	if in.ending = true; in.urgent != nil {
		in.urgent.Close()
	}
	t.mu.Unlock()
	in.urgentReaders.Wait()
}
