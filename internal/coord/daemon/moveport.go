package daemon

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/member"
)

// portMover makes the port without TLS the one that a reconfig has given, as ZooKeeper does: the clients that are
// connected stay. While the new port cannot be had, the old one stays open.
type portMover struct {
	cfg    *Config
	ports  *clientPorts
	srv    *server.Server
	failed chan<- error
	host   string // the interface of the open port; owned by the goroutine

	news latest[string] // is told the addresses that reconfigs give
}

func newPortMover(c *Config, ports *clientPorts) *portMover {
	return &portMover{cfg: c, ports: ports, host: c.Clients.Plain.Host, news: newLatest[string]()}
}

// run follows what it is told, until ctx ends.
func (m *portMover) run(ctx context.Context, srv *server.Server, failed chan<- error) {
	m.srv, m.failed = srv, failed
	pending := false
	for want, isNew := range m.news.watch(ctx, portRetry) {
		if !isNew && !pending {
			continue
		}
		err := m.move(want)
		if err != nil && isNew {
			m.cfg.Log.Error("cannot bind the client port set by a reconfig; keeping the old port and retrying", "address", want, "error", m.cfg.Explain(err))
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
	case self != nil && strings.HasPrefix(self.PeerAddr, net.JoinHostPort(host, "")): // every reconfig fills that in for lines without a host
		host = m.host
	}
	port, err := strconv.Atoi(p)
	if err != nil || m.cfg.Clients.Advertise != "" || m.ports.port() == 0 || port == m.ports.port() && host == m.host {
		return err
	}
	if port == m.ports.port() {
		return m.rebind(host, port)
	}
	l, err := m.cfg.listenClients(ClientPort, Address{host, port})
	if err != nil {
		return err
	}
	m.host = host
	old := m.ports.replace(l)
	m.ports.servePlain(m.srv, l, m.failed)
	closePort(old)
	m.cfg.Log.Info("client port changed by a reconfig", "from", old.Addr(), "to", l.Addr())
	return nil
}

// rebind moves the port to another interface, for which it has to be closed first. If that can't be had, it is opened again
// where it was.
func (m *portMover) rebind(host string, port int) error {
	trial, err := m.cfg.listen(ClientPort, Address{Host: host})
	if err != nil {
		return err
	}
	err = errors.Join(trial.Close(), m.ports.replace(nil).Close())
	l, why := m.cfg.listenClients(ClientPort, Address{host, port})
	if why == nil {
		m.host = host
		m.cfg.Log.Info("client address changed by a reconfig", "to", l.Addr())
	} else if l, err = m.cfg.listenClients(ClientPort, Address{m.host, port}); err != nil {
		m.failed <- err
		return err
	}
	m.ports.replace(l)
	m.ports.servePlain(m.srv, l, m.failed)
	return errors.Join(err, m.cfg.Explain(why))
}
