package peer

import (
	"context"
	"net"
	"time"
)

// dial opens a connection. If that hangs and the peer shows up meanwhile (retryNow), it starts over: the SYN went to a
// machine that was down, and the kernel repeats it only after a second, in which the peer would hold an election without
// hearing from this server.
func (p *outbound) dial(addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.ctx, dialTimeout)
	defer cancel()
	conn, retry, err := p.dialUntilRetry(ctx, addr)
	if retry {
		defer p.retryNow() // the request still holds if this attempt fails
	}
	for retry && err != nil && ctx.Err() == nil {
		conn, retry, err = p.dialUntilRetry(ctx, addr)
	}
	return conn, err
}

func (p *outbound) dialUntilRetry(ctx context.Context, addr string) (conn net.Conn, retry bool, err error) {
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
	conn, err = p.t.cfg.Dial(ctx, addr)
	abandon()
	return conn, !watcher.Stop() && <-retried, err
}
