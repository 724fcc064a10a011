package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/sock"
)

// outbound is the sending direction to one peer. Its run goroutine dials, and serves the main lane while connected.
// mu is taken before a lane's.
type outbound struct {
	// Constant.
	t       *Transport
	server  uint16
	ctx     context.Context // ends with stop
	cancel  context.CancelFunc
	retry   chan struct{}     // capacity 1: dial now and do not wait
	reverse chan *reverseConn // see reverse.go

	reversing sync.Once // starts keepReverse

	main, urgent lane // see urgent.go

	mu         sync.Mutex
	addr       string
	was        string     // its address before that, where it may still listen: it has not heard of its move yet; "" once addr has answered
	alternates []string   // see SetAlternates
	found      route      // how it answered last; the zero value after a move
	lastIP     netip.Addr // where it answered last
	stopped    bool
	greeted    identity         // what the other side of the main connection was told
	opening    net.Conn         // before and during the handshake
	openedAt   time.Time        // of opening
	handshake  time.Duration    // of the latest main connection; 0: not known
	instance   uint64           // at its other end
	answers    map[route]uint64 // see noteAnswer
	reversed   bool             // the latest main connection was a reverse one
	direct     bool             // the peer has answered at its address since that connection was made
	unused     context.Context  // ends with dropUnusedReverse
	dropUnused context.CancelFunc
	wasDialled bool // some main connection was not

	// Owned by run.
	attempts int                   // to connect, since there was a stable connection
	loggedAt map[Refusal]time.Time // by kind of failure, as the addresses of a peer may fail differently
	doubted  time.Time             // of the first RefusedInstance since the last connection
	failing  time.Time             // since when no attempt has succeeded; zero: the last one has
	warned   bool                  // of that
}

func newOutbound(t *Transport, server uint16, addr string) *outbound {
	p := &outbound{t: t, server: server, addr: addr, lastIP: t.cfg.LastIPs[server], retry: make(chan struct{}, 1)}
	p.answers, p.loggedAt = map[route]uint64{}, map[Refusal]time.Time{}
	p.reverse = make(chan *reverseConn)
	p.main.init(t, server)
	p.urgent.init(t, server)
	p.ctx, p.cancel = context.WithCancel(t.ctx)
	p.unused, p.dropUnused = context.WithCancel(p.ctx)
	return p
}

// move gives the peer another address. A connection that there is stays: it may be what the peer hears of its move by.
func (p *outbound) move(addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.connected() && p.found.addr == addr { // it has arrived already
		p.was, p.addr = "", addr
		return
	}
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
func (p *outbound) retryNow() { concurrent.Notify(p.retry) }

// showedUp is retryNow for a peer that has just called. A handshake that has taken much longer than the last one is
// stuck in a proxy, which was connecting while the peer was away.
func (p *outbound) showedUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.opening != nil && p.handshake != 0 && time.Since(p.openedAt) > receiptPatience+slowHandshakes*p.handshake {
		p.opening.Close()
		p.handshake = 0 // the link may have become slow, so the next one is left alone
	}
	p.retryNow()
}

// run dials and writes until stop.
func (p *outbound) run() {
	defer p.cancel()
	for p.pause() {
		p.attempts++
		addr := p.next()
		conn, err := p.connect(addr)
		if p.t.cfg.Dialled != nil {
			p.t.cfg.Dialled(p.server, err)
		}
		if err != nil {
			if refusalOf(err) == RefusedInstance && p.doubted.IsZero() {
				p.attempts = 1 // the peer is back, and may be just about to read this server's answer to its own call
			}
			p.logFailure(addr, err)
			continue
		}
		taken := p.whereabouts()
		p.t.log.Info("peer: connected", "to", member.Number(p.server), "addr", taken.String())
		p.failing, p.doubted, p.warned = time.Time{}, time.Time{}, false
		clear(p.loggedAt)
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
		select {
		case <-time.After(backoff(p.attempts)):
		case <-p.retry:
		case <-p.ctx.Done():
		}
	}
	return p.ctx.Err() == nil
}

// backoff is the pause after so many attempts, with a jitter of half of it, so that two servers do not keep in step.
func backoff(attempts int) time.Duration {
	d := min(backoffMin<<min(attempts-1, 6), backoffMax)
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
	var instance uint64
	if conn, err = p.t.secure(conn, r.addr); err == nil {
		instance, err = p.greet(conn, r, own)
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
	p.reversed, p.wasDialled = isReverse(tcp), p.wasDialled || !isReverse(tcp)
	p.direct = !p.reversed
	p.greeted, p.found, p.lastIP = own, r, remoteIP(tcp)
	p.instance, p.handshake = instance, time.Since(began)
	if r.addr == p.addr {
		p.was = ""
	}
	return conn, nil
}

// hello returns the hello for a route.
func (p *outbound) hello(purpose purpose, r route) hello {
	cfg := &p.t.cfg
	h := hello{purpose: purpose, from: cfg.ServerID, to: p.server, identity: *p.t.own.Load()}
	if !r.ip.IsValid() { // a stranger at a guessed IP address is told nothing that it might act on
		h.service, h.member, h.lineage = cfg.Service, p.t.hasMemberOn(p.server), p.t.lineage()
	}
	h.instance, h.list = cfg.Instance, digestOf(cfg.Listed)
	h.unlisted = !p.isListed(r)
	return h
}

// greet does the handshake of the main connection, and returns the instance that has answered.
func (p *outbound) greet(conn net.Conn, r route, own identity) (instance uint64, err error) {
	h := p.hello(purposeMessages, r)
	h.identity = own // shake finds out whether it has changed since
	a, err := exchange(conn, h, p.t.cfg.HandshakeTimeout)
	if refusalOf(err) == RefusedVersion {
		return 0, fmt.Errorf("%w; if it runs Gopherwood 0.4.0 or older, %s", err, upgradeStep)
	}
	if !p.t.cfg.Service.fits(a.service) {
		return 0, refuseService(p.server, a.service, p.t.cfg.ServerID, p.t.cfg.Service)
	}
	if why := refusalOf(err); err == nil || ((why == RefusedInstance || why == RefusedTwin) && a.instance != 0) {
		p.noteAnswer(r, a.instance)
	}
	if a.lineage != "" && p.t.cfg.Offered != nil && (err == nil || !r.ip.IsValid()) {
		p.t.cfg.Offered(p.server, a.lineage)
	}
	return a.instance, err
}

// serve writes what is queued until the main connection ends, and returns why it did.
func (p *outbound) serve(conn net.Conn, r route) error {
	ctx, cancel := context.WithCancel(p.ctx)
	var beside sync.WaitGroup
	defer beside.Wait()
	defer cancel()
	beside.Go(func() { p.keepUrgent(ctx, r) })
	if p.reversed { // only this goroutine writes it
		beside.Go(func() { p.awaitDirect(ctx, conn) })
	} else {
		p.dropUnusedReverse()
	}
	return p.main.serve(conn, p.answersAnew)
}

// open notes a connection that stop has to close.
func (p *outbound) open(conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return false
	}
	p.opening, p.openedAt = conn, time.Now()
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
	refusal := refusalOf(err)
	late := refusal != refusalOther || time.Since(p.failing) >= startTime
	if refusal == RefusedInstance && !p.isRefusedForLong() {
		return
	}
	level := slog.LevelDebug
	if time.Since(p.loggedAt[refusal]) >= logAgainAfter || (late && !p.warned) {
		level = slog.LevelInfo
		if late {
			level = slog.LevelWarn
		}
		p.loggedAt[refusal], p.warned = time.Now(), p.warned || late
	}
	p.t.log.Log(p.ctx, level, "peer: cannot connect; retrying", "to", member.Number(p.server), "addr", addr, "err", err)
}

// isRefusedForLong reports whether RefusedInstance has outlasted the time that a peer needs to call back.
func (p *outbound) isRefusedForLong() bool {
	if p.doubted.IsZero() {
		p.doubted = time.Now()
	}
	return time.Since(p.doubted) >= startTime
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
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return refused.Refusal
	}
	if _, ok := errors.AsType[*tlsError](err); ok {
		return refusalTLS
	}
	return refusalOther
}
