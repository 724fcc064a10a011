package daemon

import (
	"net"
	"sync"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/certs"
)

// clientPorts are the ports for clients.
type clientPorts struct {
	secure  net.Listener  // nil: there is none
	source  *certs.Source // nil: no TLS
	unified bool          // plain takes TLS, too

	mu    sync.Mutex
	plain net.Listener // nil: there is none; see portMover
}

// openClientPorts takes the ports.
func openClientPorts(c *Config) (_ *clientPorts, err error) {
	p := &clientPorts{source: c.Clients.TLS, unified: c.Clients.Unified}
	if !c.Clients.NoPlain {
		p.plain, err = c.listenClients(ClientPort, c.Clients.Plain)
	}
	if err == nil && c.Clients.Secure.Port != 0 {
		p.secure, err = c.listenClients(SecureClientPort, c.Clients.Secure)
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
		closePort(l)
	}
}

// serve serves all ports; the first that ends says so.
func (p *clientPorts) serve(srv *server.Server, failed chan<- error) {
	if p.plain != nil {
		p.servePlain(srv, p.plain, failed)
	}
	if p.secure != nil {
		go func() { failed <- srv.ServeTLS(p.secure, p.source, server.OnlyTLS) }()
	}
}

// servePlain serves l until it is closed, which is no failure if another has taken its place.
func (p *clientPorts) servePlain(srv *server.Server, l net.Listener, failed chan<- error) {
	go func() {
		var err error
		if p.unified {
			err = srv.ServeTLS(l, p.source, server.AlsoTLS)
		} else {
			err = srv.Serve(l)
		}
		p.mu.Lock()
		replaced := p.plain != l
		p.mu.Unlock()
		if !replaced {
			failed <- err
		}
	}()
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
	case p.unified:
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
	} else if p.unified {
		all = append(all, "tlsOnClientPort", "true")
	}
	return all
}
