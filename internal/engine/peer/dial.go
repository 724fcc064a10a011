package peer

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"gopherwood/internal/platform/sock"
)

// connect opens the main connection to the peer at addr. If the handshake fails on one route, another server may have that IP
// address now, so the other route is tried too.
func (p *outbound) connect(addr string) (net.Conn, error) {
	byName := route{addr: addr}
	conn, taken, err := p.dialMain(func() []route { return p.routes(addr) })
	if err != nil {
		return nil, err
	}
	reached := remoteIP(conn)
	if conn, err = p.shake(conn, taken); err == nil {
		return conn, err
	}
	if taken != byName && refusalOf(err) == RefusedInstance { // it is about to call back
		return nil, err
	}
	if taken != byName {
		return p.connectBy(byName)
	}
	if routes := p.routes(addr); len(routes) > 1 && routes[1].ip != reached {
		if conn, failed := p.connectBy(routes[1]); failed == nil {
			return conn, failed
		}
	}
	return nil, err
}

func (p *outbound) connectBy(r route) (net.Conn, error) {
	conn, _, err := p.dialMain(func() []route { return []route{r} })
	if err != nil {
		return nil, err
	}
	return p.shake(conn, r)
}

// dialMain opens a connection for run.
func (p *outbound) dialMain(routes func() []route) (net.Conn, route, error) {
	ctx, cancel := context.WithTimeout(p.ctx, dialTimeout)
	defer cancel()
	return p.dial(ctx, routes, min(time.Duration(p.attempts)*dialAgainAfter, backoffMax), p.retry)
}

// dialled is the outcome of one dial.
type dialled struct {
	conn  net.Conn
	taken route
	err   error
}

// dial opens a connection, or takes a reverse one. The kernel repeats a lost SYN only after a second or more, so while
// a dial hangs, further ones run beside it: at intervals, and when retry says that the peer has shown up.
func (p *outbound) dial(
	ctx context.Context, routes func() []route, interval time.Duration, retry <-chan struct{},
) (net.Conn, route, error) {
	select {
	case conn := <-p.reverse:
		return conn, routes()[0], nil
	default:
	}
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes, decided := make(chan dialled), make(chan struct{})
	defer close(decided)
	asked := false
	defer func() {
		if asked {
			p.retryNow() // the request still holds if this attempt fails
		}
	}()
	for {
		began := time.Now()
		attempts.Go(func() {
			conn, taken, err := p.t.dialFirst(ctx, routes())
			select {
			case outcomes <- dialled{conn, taken, err}:
			case <-decided:
				if err == nil {
					conn.Close()
				}
			}
		})
		for next, sign := time.After(interval), retry; next != nil; {
			select {
			case d := <-outcomes:
				return d.conn, d.taken, d.err
			case conn := <-p.reverse:
				return conn, routes()[0], nil
			case <-sign:
				next, sign, asked = time.After(redialAfter-time.Since(began)), nil, true
			case <-next:
				next = nil
			}
		}
	}
}

// openSide opens a connection beside the main one, up to its hello. It ends with ctx or release, or when the other side
// takes nothing for the time stalled, to which a slow link adds.
func (p *outbound) openSide(
	ctx context.Context, r route, stalled time.Duration,
) (_ net.Conn, release func(), _ error) {
	began := time.Now()
	tcp, err := p.dialSide(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	tune(tcp, stalled+slowHandshakes*time.Since(began))
	return p.secureSide(ctx, tcp, r)
}

// secureSide is the rest of openSide, once tcp is connected.
func (p *outbound) secureSide(ctx context.Context, tcp net.Conn, r route) (_ net.Conn, release func(), _ error) {
	stop := context.AfterFunc(ctx, func() { tcp.Close() })
	release = func() {
		stop()
		tcp.Close()
	}
	conn, err := p.t.secure(sock.Wrap(tcp), r.addr)
	if err != nil {
		release()
		return nil, nil, err
	}
	return conn, release, nil
}

func (p *outbound) dialSide(ctx context.Context, r route) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, p.t.cfg.HandshakeTimeout)
	defer cancel()
	p.mu.Lock()
	reversed, instance := p.reversed, p.instance
	p.mu.Unlock()
	if !reversed || !p.t.isObserver(p.server) {
		conn, _, err := p.dial(ctx, func() []route { return []route{r} }, dialAgainAfter, nil)
		return conn, err
	}
	for {
		select {
		case conn := <-p.reverse:
			if conn.instance == instance {
				return conn, nil
			}
			conn.Close()
		case <-ctx.Done():
			return nil, fmt.Errorf("peer: wait for a reverse connection: %w", ctx.Err())
		}
	}
}

// answersAnew reports whether the peer answers on a new connection. The question changes nothing there.
func (p *outbound) answersAnew(ctx context.Context) bool {
	conn, release, err := p.openSide(ctx, p.whereabouts(), stalledTimeout)
	if err != nil {
		return false
	}
	defer release()
	return greet(conn, versionQuery(p.t.cfg.ServerID, p.server), p.t.cfg.HandshakeTimeout) == nil
}
