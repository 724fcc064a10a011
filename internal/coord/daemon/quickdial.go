package daemon

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"gopherwood/internal/coord/migration/migrate"
)

// quickDialer connects to old servers' election ports, which are called many times a second while they are closed. It
// keeps the answers of DNS for a moment, and notices soon when a host has rebooted.
type quickDialer struct {
	network migrate.Network

	mu    sync.Mutex
	hosts map[string]lookedUp // guarded by mu; one for each old server
}

type lookedUp struct {
	ips []string
	err error
	at  time.Time
}

const (
	// resolvedFor is how long an answer of DNS is used.
	resolvedFor = time.Second
	// quickTimeout is how long one address may take to answer. It allows for one lost packet.
	quickTimeout = 1500 * time.Millisecond
)

var quickKeepAlive = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 5}

func (d *quickDialer) lookup(ctx context.Context, host string) ([]string, error) {
	d.mu.Lock()
	r := d.hosts[host]
	d.mu.Unlock()
	if time.Since(r.at) > resolvedFor {
		r.ips, r.err = d.network.Resolve(ctx, host)
		r.at = time.Now()
		d.mu.Lock()
		d.hosts[host] = r
		d.mu.Unlock()
	}
	return r.ips, r.err
}

// dial tries each address of a host.
func (d *quickDialer) dial(addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), followTimeout)
	defer cancel()
	ips, why := d.lookup(ctx, host)
	for _, ip := range ips {
		nc, err := d.dialIP(ctx, net.JoinHostPort(ip, port))
		if err == nil {
			return nc, nil
		}
		why = errors.Join(why, err)
	}
	return nil, why
}

func (d *quickDialer) dialIP(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, quickTimeout)
	defer cancel()
	if d.network.Dial != nil {
		return d.network.Dial(ctx, addr)
	}
	dialer := net.Dialer{KeepAliveConfig: quickKeepAlive}
	return dialer.DialContext(ctx, "tcp", addr)
}
