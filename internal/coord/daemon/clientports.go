package daemon

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/member"
)

// clientPorts are the ports for clients.
type clientPorts struct {
	secure  net.Listener   // nil: there is none
	source  *certs.Source  // nil: no TLS
	unified *server.Guard  // of plain; nil: it takes no TLS
	srv     *server.Server // set by serve
	failed  chan error     // room for one error per port

	mu    sync.Mutex
	plain net.Listener // nil: there is none; see portMover
}

// openClientPorts takes the ports.
func openClientPorts(c *Config) (_ *clientPorts, err error) {
	p := &clientPorts{source: c.Clients.TLS, failed: make(chan error, 2)}
	if c.Clients.Unified {
		p.unified = &server.Guard{Source: p.source, AlsoPlain: true}
	}
	if !c.Clients.NoPlain {
		p.plain, err = c.listenClients(PartClientPort, c.Clients.Plain)
	}
	if err == nil && c.Clients.Secure.Port != 0 {
		p.secure, err = c.listenClients(PartSecurePort, c.Clients.Secure)
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// requirements returns what each open port asks of a client.
func (p *clientPorts) requirements() (all []access.ClientPort) {
	for _, l := range p.listeners() {
		port := access.ClientPort{Addr: l.Addr().(*net.TCPAddr).AddrPort().Addr().Unmap()}
		if l == p.secure {
			port.NeedsTLS, port.NeedsCertificate = true, p.source.ClientAuth() == certs.ClientAuthNeed
		}
		all = append(all, port)
	}
	return all
}

func (p *clientPorts) listeners() (all []net.Listener) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range []net.Listener{p.plain, p.secure} {
		if l != nil {
			all = append(all, l)
		}
	}
	return all
}

func (p *clientPorts) close() {
	for _, l := range p.listeners() {
		_ = l.Close() // the server may have closed it
	}
}

// serve serves all ports; the first that ends says so.
func (p *clientPorts) serve(srv *server.Server) {
	p.srv = srv
	if p.plain != nil {
		go p.servePlain(p.plain)
	}
	if p.secure != nil {
		go func() { p.failed <- srv.ServeTLS(p.secure, &server.Guard{Source: p.source}) }()
	}
}

// servePlain serves l until it is closed, which is no failure if another has taken its place.
func (p *clientPorts) servePlain(l net.Listener) {
	err := p.srv.ServeTLS(l, p.unified)
	p.mu.Lock()
	replaced := p.plain != l
	p.mu.Unlock()
	if !replaced {
		p.failed <- err
	}
}

// replace makes l the port without TLS and returns the one before.
func (p *clientPorts) replace(l net.Listener) (old net.Listener) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old, p.plain = p.plain, l
	return old
}

// port is the one without TLS; 0: there is none.
func (p *clientPorts) port() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.plain == nil {
		return 0
	}
	return p.plain.Addr().(*net.TCPAddr).Port
}

// secureAddr is the address with TLS; "": there is none.
func (p *clientPorts) secureAddr() string {
	switch {
	case p.secure != nil:
		return p.secure.Addr().String()
	case p.unified != nil:
		return p.plain.Addr().String()
	}
	return ""
}

// describe is the ports for the log.
func (p *clientPorts) describe() (all []any) {
	if p.plain != nil {
		all = append(all, "clients", p.plain.Addr().String())
	}
	if p.secure != nil {
		all = append(all, "secureClients", p.secure.Addr().String())
	} else if p.unified != nil {
		all = append(all, "tlsOnClientPort", "true")
	}
	return all
}

// portMover makes the port without TLS the one that a reconfig has given, as ZooKeeper does: the clients that are
// connected stay. While the new port cannot be had, the old one stays open.
type portMover struct {
	cfg   *Config
	ports *clientPorts
	host  string // the interface of the open port; owned by the goroutine

	news latest[string] // is told the addresses that reconfigs give
}

// run follows what it is told, until ctx ends.
func (m *portMover) run(ctx context.Context) {
	pending := false
	for want, isNew := range m.news.watch(ctx, portRetry) {
		if !isNew && !pending {
			continue
		}
		err := m.move(want)
		if err != nil && isNew {
			m.cfg.Log.Error("cannot bind the client port set by a reconfig; keeping the old port and retrying",
				"address", want, "error", m.cfg.Explain(err))
		}
		pending = err != nil
	}
}

// move opens the port of addr and closes the one that was open. clientPortAddress wins over the interface in addr, and
// with an advertised address nothing moves: then what clients are told is not where this server listens.
func (m *portMover) move(addr string) error {
	host, p, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	switch self := m.cfg.Server.Self(); {
	case !m.cfg.Clients.HostInList:
		host = m.cfg.Clients.Plain.Host
	case member.Nowhere(addr):
		host = ""
	case self != nil && self.Host == host: // every reconfig fills that in for lines without a host
		host = m.host
	}
	port, err := strconv.Atoi(p)
	if err != nil || m.cfg.Clients.Advertise != "" || m.ports.port() == 0 || port == m.ports.port() && host == m.host {
		return err
	}
	if port == m.ports.port() {
		return m.rebind(host, port)
	}
	l, err := m.cfg.listenClients(PartClientPort, Address{host, port})
	if err != nil {
		return err
	}
	m.host = host
	old := m.ports.replace(l)
	go m.ports.servePlain(l)
	_ = old.Close()
	m.cfg.Log.Info("client port changed by a reconfig", "from", old.Addr(), "to", l.Addr())
	return nil
}

// rebind moves the port to another interface, for which it has to be closed first. If that can't be had, it is opened again
// where it was.
func (m *portMover) rebind(host string, port int) error {
	trial, err := m.cfg.listen(PartClientPort, Address{Host: host})
	if err != nil {
		return err
	}
	err = errors.Join(trial.Close(), m.ports.replace(nil).Close())
	l, why := m.cfg.listenClients(PartClientPort, Address{host, port})
	if why == nil {
		m.host = host
		m.cfg.Log.Info("client address changed by a reconfig", "to", l.Addr())
	} else if l, err = m.cfg.listenClients(PartClientPort, Address{m.host, port}); err != nil {
		m.ports.failed <- err
		return err
	}
	m.ports.replace(l)
	go m.ports.servePlain(l)
	return errors.Join(err, m.cfg.Explain(why))
}
