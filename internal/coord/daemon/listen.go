package daemon

import (
	"cmp"
	"context"
	"net"
	"syscall"
	"time"

	"gopherwood/internal/platform/sock"
)

// keepAliveEvery is how often a silent connection is probed at the election port, and a client's if clientTcpKeepAlive
// asks for it. Sessions have timeouts of their own.
const keepAliveEvery = 15 * time.Second

// listen binds a port.
func (c *Config) listen(kind Part, addr Address) (l net.Listener, err error) {
	if c.Env.Listen != nil {
		l, err = c.Env.Listen(addr.String())
	} else {
		lc := net.ListenConfig{KeepAlive: -1} // sessions have timeouts of their own
		if kind == partElectionPort || c.Clients.KeepAlive && (kind == PartClientPort || kind == PartSecurePort) {
			lc.KeepAlive = keepAliveEvery
		}
		l, err = lc.Listen(context.Background(), "tcp", addr.String())
	}
	if err != nil {
		return nil, &SetupError{Part: kind, Err: err, Address: addr}
	}
	return l, nil
}

// listenClients is listen with the socket options for clients' connections.
func (c *Config) listenClients(kind Part, addr Address) (net.Listener, error) {
	l, err := c.listen(kind, addr)
	if err != nil {
		return nil, err
	}
	if c.Clients.Backlog > 0 {
		if err := setBacklog(l, c.Clients.Backlog); err != nil {
			l.Close()
			return nil, &SetupError{Part: PartBacklog, Err: err}
		}
	}
	if c.Clients.KeepAlive {
		return l, nil // WrapListener would turn it off
	}
	return sock.WrapListener(l)
}

// setBacklog bounds the connections that wait to be accepted: listening a second time changes nothing else.
func setBacklog(l net.Listener, n int) error {
	sc, ok := l.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { failed = syscall.Listen(int(fd), n) })
	return cmp.Or(err, failed)
}
