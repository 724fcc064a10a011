package daemon

import (
	"errors"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/member"
)

// electionPort is the second port of this server's server.N line. It is open while ZooKeepers may follow this ensemble: there they
// ask who leads. They follow at the first port, which is also that of the servers here.
type electionPort struct {
	cfg *Config
	log *slog.Logger
	srv *server.Server

	wants chan bool // whether the port is to be open
	quit  chan struct{}
	wg    sync.WaitGroup
}

func newElectionPort(c *Config) *electionPort {
	return &electionPort{cfg: c, log: c.Log, wants: make(chan bool, 1), quit: make(chan struct{})}
}

// tell notes whether ZooKeepers may follow. One goroutine calls it.
func (p *electionPort) tell(may bool) {
	select {
	case <-p.wants: // superseded
	default:
	}
	p.wants <- may
}

// start opens and closes the port as it is told, until close.
func (p *electionPort) start(srv *server.Server) {
	p.srv = srv
	if addr := p.addr(); addr != "" {
		p.wg.Go(func() { p.run(addr) })
	}
}

func (p *electionPort) close() {
	close(p.quit)
	p.wg.Wait()
}

// addr is where the port is to be, beside the one for the other servers; "" if this server has none.
func (p *electionPort) addr() string {
	self := p.cfg.self()
	if self == nil || !p.cfg.isEnsemble() {
		return ""
	}
	var line member.Line
	line.SetPeerAddr(self.PeerAddr)
	line.ElectPort, _ = strconv.Atoi(self.ElectPort) // "": none
	host := line.Host
	if listen := p.cfg.Peers.Listen; listen != "" {
		host, _, _ = net.SplitHostPort(listen) // it is open already
	} else if p.cfg.Peers.AllInterfaces {
		host = ""
	}
	return net.JoinHostPort(host, strconv.Itoa(line.ElectionPort()))
}

func (p *electionPort) run(addr string) {
	retry := time.NewTicker(portRetry)
	defer retry.Stop()
	var open net.Listener
	defer func() {
		if open != nil {
			_ = open.Close() // once
		}
	}()
	want, told := false, false
	for {
		select {
		case want = <-p.wants:
		case <-retry.C:
		case <-p.quit:
			return
		}
		switch {
		case want && open == nil:
			l, err := p.listen(addr)
			if err != nil {
				if !told {
					p.log.Warn("cannot bind the election port for ZooKeeper standbys; retrying", "address", addr, "error", err)
				}
				told = true
				continue
			}
			open, told = l, false
			p.log.Info("accepting ZooKeeper standbys", "election port", l.Addr())
			p.wg.Go(func() { p.serve(l) })
		case !want && open != nil:
			_ = open.Close() // once
			open = nil
		}
	}
}

func (p *electionPort) listen(addr string) (net.Listener, error) {
	if listen := p.cfg.Env.Listen; listen != nil {
		return listen(addr)
	}
	return net.Listen("tcp", addr)
}

func (p *electionPort) serve(l net.Listener) {
	for room := make(chan struct{}, p.cfg.Peers.MaxElectionConns); ; {
		nc, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			p.log.Warn("failed to accept a ZooKeeper connection", "error", err)
			time.Sleep(portRetry)
		case len(room) == cap(room):
			_ = nc.Close() // nothing was said
		default:
			room <- struct{}{}
			p.wg.Go(func() {
				defer func() { <-room }()
				p.srv.Migration().ServeZooKeeper(p.cfg.Door.accept(nc))
			})
		}
	}
}
