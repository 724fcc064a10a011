package peer

import (
	"context"
	"errors"
	"net"
	"time"
)

// connect opens the main connection to the peer at addr. If the handshake fails on one route, another server may have that IP
// address now, so the other route is tried too.
func (p *outbound) connect(addr string) (net.Conn, error) {
	byName := route{addr: addr}
	conn, taken, err := p.dial(func() []route { return p.routes(addr) })
	if err != nil {
		return nil, err
	}
	reached := remoteIP(conn)
	if conn, err = p.shake(conn, taken); err == nil || errors.Is(err, errHelloAgain) {
		return conn, err
	}
	if taken != byName && refusalOf(err) == RefusedInstance { // it is about to call back
		return nil, err
	}
	if taken != byName {
		return p.connectBy(byName)
	}
	if routes := p.routes(addr); len(routes) > 1 && routes[1].ip != reached {
		if conn, failed := p.connectBy(routes[1]); failed == nil || errors.Is(failed, errHelloAgain) {
			return conn, failed
		}
	}
	return nil, err
}

func (p *outbound) connectBy(r route) (net.Conn, error) {
	conn, _, err := p.dial(func() []route { return []route{r} })
	if err != nil {
		return nil, err
	}
	return p.shake(conn, r)
}

// dial opens a connection. If that hangs and the peer shows up meanwhile (retryNow), it starts over: the SYN went to a
// machine that was down, and the kernel repeats it only after a second, in which the peer would hold an election without
// hearing from this server.
func (p *outbound) dial(routes func() []route) (net.Conn, route, error) {
	ctx, cancel := context.WithTimeout(p.ctx, dialTimeout)
	defer cancel()
	conn, taken, retry, err := p.dialUntilRetry(ctx, routes())
	if retry {
		defer p.retryNow() // the request still holds if this attempt fails
	}
	for retry && err != nil && ctx.Err() == nil {
		conn, taken, retry, err = p.dialUntilRetry(ctx, routes())
	}
	return conn, taken, err
}

func (p *outbound) dialUntilRetry(ctx context.Context, routes []route) (conn net.Conn, taken route, retry bool, err error) {
	ctx, abandon := context.WithCancel(ctx)
	retried := make(chan bool, 1)
	watcher := time.AfterFunc(redialAfter, func() {
		select {
		case <-p.retry:
			abandon()
			retried <- true
		case <-ctx.Done():
			retried <- false
		}
	})
	conn, taken, err = p.t.dialFirst(ctx, routes)
	abandon()
	return conn, taken, !watcher.Stop() && <-retried, err
}
