package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/sock"
)

// Dialer opens connections. Its links share an estimate of the queueing delay.
type Dialer struct {
	TLS  *certs.Source                                            // nil: plaintext
	Dial func(ctx context.Context, addr string) (net.Conn, error) // nil: TCP

	congestion congestion
}

func (d *Dialer) connect(ctx context.Context, addr string) (net.Conn, error) {
	if addr == "" {
		return nil, errors.New("the server has not registered since the metadata servers moved")
	}
	if d.Dial != nil {
		return d.Dial(ctx, addr)
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
}

// conn is a connection on which the preamble has been sent.
type conn struct {
	net.Conn
	raw net.Conn // below TLS; closing it never blocks
}

func (d *Dialer) dial(ctx context.Context, addr string) (conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	raw, err := d.connect(ctx, addr)
	if err != nil {
		return conn{}, err
	}
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	c, err := d.handshake(raw, addr)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		raw.Close()
		return conn{}, err
	}
	return conn{c, raw}, nil
}

func (d *Dialer) handshake(c net.Conn, addr string) (net.Conn, error) {
	if tcp, ok := c.(*net.TCPConn); ok {
		if err := sock.GiveUpAfter(tcp, stallTimeout); err != nil {
			return nil, err
		}
	}
	if d.TLS != nil {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		under := newRecords(c)
		secure := d.TLS.Client(under, host)
		if err := secure.Handshake(); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", addr, certs.Explain(err), err)
		}
		c = secured{secure, under}
	}
	_, err := io.WriteString(c, preamble)
	return c, err
}
