package peer

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/sock"
)

// outbound is the sending direction to one peer. Its run goroutine dials, and serves the main lane while connected.
// mu is taken before a lane's.
type outbound struct {
	// Constant.
	t      *Transport
	server uint16
	ctx    context.Context // ends with stop
	cancel context.CancelFunc
	retry  chan struct{} // capacity 1: dial now and do not wait

	main, urgent lane // see urgent.go

	mu         sync.Mutex
	addr       string
	was        string     // its address before that, where it may still listen: it has not heard of its move yet; "" once addr has answered
	alternates []string   // see SetAlternates
	found      route      // how it answered last; the zero value after a move
	lastIP     netip.Addr // where it answered last
	stopped    bool
	greeted    identity // what the other side of the main connection was told
	opening    net.Conn // before and during the handshake

	// extended says that the peer's last answer has offered the extended hello. It is forgotten when a connection ends,
	// because the peer may come back as an older version.
	extended atomic.Bool

	// Owned by run.
	attempts int // to connect, since there was a stable connection
	logged   refusalKey
	loggedAt time.Time
	failing  time.Time // since when no attempt has succeeded; zero: the last one has
	warned   bool      // of that
}

func newOutbound(t *Transport, server uint16, addr string) *outbound {
	p := &outbound{t: t, server: server, addr: addr, lastIP: t.cfg.LastIPs[server], retry: make(chan struct{}, 1)}
	p.main.init(t, server)
	p.urgent.init(t, server)
	p.ctx, p.cancel = context.WithCancel(t.ctx)
	return p
}

// move gives the peer another address. A connection that there is stays: it may be what the peer hears of its move by.
func (p *outbound) move(addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.was, p.addr, p.found = p.addr, addr, route{}
	p.retryNow()
}

// address is where the peer should be.
func (p *outbound) address() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.addr
}

func (p *outbound) send(m *Message) bool {
	return m.IsUrgent() && p.urgent.send(m) || p.main.send(m)
}

func (p *outbound) connected() bool { return p.main.connected() }

// stop ends the connection and then run, without waiting for it.
func (p *outbound) stop() {
	p.cancel()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	if p.opening != nil {
		p.opening.Close()
	}
	p.main.end(ErrClosed)
}

// renew ends a connection on which another identity than the present one was told.
func (p *outbound) renew() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.connected() && p.greeted != *p.t.own.Load() {
		p.main.end(errRenewed)
		p.retryNow()
	}
}

var errRenewed = errors.New("peer: this server's raft id or ensemble changed; reconnecting")

// retryNow ends a pause between two attempts to connect.
func (p *outbound) retryNow() {
	select {
	case p.retry <- struct{}{}:
	default:
	}
}

// run dials and writes until stop.
func (p *outbound) run() {
	defer p.cancel()
	for p.pause() {
		p.attempts++
		addr := p.next()
		conn, err := p.connect(addr)
		if errors.Is(err, errHelloAgain) { // at the same address: a failure at another would bring back the plain hello
			conn, err = p.connect(addr)
		}
		if errors.Is(err, errHelloAgain) {
			continue
		}
		if p.t.cfg.Dialled != nil {
			p.t.cfg.Dialled(p.server, err)
		}
		if err != nil {
			p.logFailure(addr, err)
			continue
		}
		taken := p.whereabouts()
		p.t.log.Info("peer: connected", "to", member.Number(p.server), "addr", taken.String())
		p.logged, p.failing, p.warned = refusalKey{}, time.Time{}, false
		since := time.Now()
		err = p.serve(conn, taken)
		if p.ctx.Err() != nil {
			return
		}
		p.t.log.Info("peer: connection lost", "to", member.Number(p.server), "addr", taken.String(), "err", err)
		if time.Since(since) >= stableAfter {
			p.attempts = 0
		}
	}
}

// pause waits before the next attempt to connect, and not at all before the first. false means that p was stopped.
func (p *outbound) pause() bool {
	if p.attempts > 0 && p.ctx.Err() == nil {
		timer := time.NewTimer(backoff(p.attempts))
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-p.retry:
		case <-p.ctx.Done():
		}
	}
	return p.ctx.Err() == nil
}

// backoff is the pause after so many attempts, with a jitter of half of it, so that two servers do not keep in step.
func backoff(attempts int) time.Duration {
	d := backoffMax
	if shift := attempts - 1; shift < 6 {
		d = min(backoffMin<<shift, backoffMax)
	}
	return d/2 + rand.N(d/2)
}

// shake greets on a new connection and makes it the one that Send uses.
func (p *outbound) shake(conn net.Conn, r route) (_ net.Conn, err error) {
	tcp, began := conn, time.Now()
	tune(tcp, p.t.cfg.HandshakeTimeout)
	conn = sock.Wrap(conn)
	if !p.open(conn) {
		conn.Close()
		return nil, ErrClosed
	}
	own := *p.t.own.Load()
	if conn, err = p.t.secure(conn, r.addr); err == nil {
		err = p.greet(conn, r, own)
	}
	tune(tcp, stalledTimeout+slowHandshakes*time.Since(began))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.opening = nil
	switch {
	case err != nil:
	case p.stopped:
		err = ErrClosed
	case own != *p.t.own.Load():
		err = errRenewed
		p.retryNow()
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	p.main.attach(conn)
	p.greeted, p.found, p.lastIP = own, r, remoteIP(tcp)
	if r.addr == p.addr {
		p.was = ""
	}
	return conn, nil
}

// hello is the newest form that the peer is known to read.
func (p *outbound) hello(purpose purpose, own identity) hello {
	h := hello{purpose: purpose, from: p.t.cfg.ServerID, to: p.server, identity: own}
	if p.extended.Load() {
		h.extended, h.service, h.member = true, p.t.cfg.Service, p.t.hasMemberOn(p.server)
		h.lineage = p.t.lineage()
	}
	return h
}

// greet does the handshake of the main connection. A peer that refuses a plain hello gets the extended one at once, if it
// reads that: it may act on what that adds. At a guessed IP address there may be a stranger, which gets the plain hello and whose
// refusal has no effect.
func (p *outbound) greet(conn net.Conn, r route, own identity) error {
	h, guessed := p.hello(purposeMessages, own), r.ip.IsValid()
	if guessed {
		h = hello{purpose: h.purpose, from: h.from, to: h.to, identity: own}
	}
	a, err := exchange(conn, h, p.t.cfg.HandshakeTimeout)
	if a.extended && !p.t.cfg.Service.fits(a.service) {
		err = refuseService(p.server, a.service, p.t.cfg.ServerID, p.t.cfg.Service)
	}
	if guessed && err != nil {
		return err
	}
	p.extended.Store(a.extended)
	if a.lineage != "" && p.t.cfg.Offered != nil && refusalOf(err) != RefusedService {
		p.t.cfg.Offered(p.server, a.lineage)
	}
	if err != nil && a.extended && !h.extended {
		if p.retryNow(); refusalOf(err) == RefusedReplaced {
			return errHelloAgain
		}
	}
	return err
}

// errHelloAgain holds back a refusal that stops this server, until the peer has heard what it holds.
var errHelloAgain = errors.New("peer: repeating the handshake in its extended form")

// serve writes what is queued until the main connection ends, and returns why it did.
func (p *outbound) serve(conn net.Conn, r route) error {
	defer p.extended.Store(false)
	if p.extended.Load() {
		ctx, cancel := context.WithCancel(p.ctx)
		var urgent sync.WaitGroup
		urgent.Go(func() { p.keepUrgent(ctx, r) })
		defer urgent.Wait()
		defer cancel()
	}
	return p.main.serve(conn)
}

// open notes a connection that stop has to close.
func (p *outbound) open(conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return false
	}
	p.opening = conn
	return true
}

// logFailure tells of a failed attempt, but not of each one of a row. It is a warning once the other server is more than
// about to start.
func (p *outbound) logFailure(addr string, err error) {
	if p.ctx.Err() != nil {
		return
	}
	if p.failing.IsZero() {
		p.failing = time.Now()
	}
	key := refusalKey{server: p.server, refusal: refusalOf(err)}
	late := key.refusal != refusalOther || time.Since(p.failing) >= startTime
	level := slog.LevelDebug
	if key != p.logged || late && !p.warned || time.Since(p.loggedAt) >= logAgainAfter {
		level = slog.LevelInfo
		if late {
			level = slog.LevelWarn
		}
		p.logged, p.loggedAt, p.warned = key, time.Now(), late
	}
	p.t.log.Log(p.ctx, level, "peer: cannot connect; retrying", "to", member.Number(p.server), "addr", addr, "err", err)
}

// refusalKey is what makes two failures the same for the log.
type refusalKey struct {
	server  uint16
	refusal Refusal
}

// refusalOther stands for every failure that is not a refusal.
const refusalOther Refusal = 255

// refusalTLS stands for those of TLS.
const refusalTLS Refusal = 254

func refusalOf(err error) Refusal {
	var refused *RefusedError
	if errors.As(err, &refused) {
		return refused.Refusal
	}
	if t := (*tlsError)(nil); errors.As(err, &t) {
		return refusalTLS
	}
	return refusalOther
}
