package daemon

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"time"

	"gopherwood/internal/coord/server"
)

// electionPort is the second port of this server's server.N line. It is open while ZooKeepers may follow this ensemble: there they
// ask who leads. They follow at the first port, which is also that of the servers here.
type electionPort struct {
	cfg  *Config
	news latest[bool] // is told whether ZooKeepers may follow, so that the port is to be open
}

// addr is where the port is to be, beside the one for the other servers; "" if this server has none.
func (p *electionPort) addr() string {
	self := p.cfg.Server.Self()
	if self == nil || !p.cfg.isEnsemble() {
		return ""
	}
	host, _, _ := net.SplitHostPort(p.cfg.PeerAddr()) // it is open already
	return net.JoinHostPort(host, strconv.Itoa(self.ElectionPort()))
}

// run opens and closes the port as it is told, until ctx ends.
func (p *electionPort) run(ctx context.Context, srv *server.Server) {
	addr := p.addr()
	if addr == "" {
		return
	}
	var serving sync.WaitGroup
	defer serving.Wait()
	var open net.Listener
	told := false
	for want := range p.news.watch(ctx, portRetry) {
		switch {
		case want && open == nil:
			l, err := p.listen(addr)
			if err != nil {
				if !told {
					p.cfg.Log.Warn("cannot bind the election port for ZooKeeper standbys; retrying",
						"address", addr, "error", err)
				}
				told = true
				continue
			}
			open, told = l, false
			p.cfg.Log.Info("accepting ZooKeeper standbys", "election port", l.Addr())
			serving.Go(func() { p.serve(l, srv, &serving) })
		case !want && open != nil:
			_ = open.Close() // once
			open = nil
		}
	}
	if open != nil {
		_ = open.Close() // once
	}
}

func (p *electionPort) listen(addr string) (net.Listener, error) {
	if listen := p.cfg.Env.Listen; listen != nil {
		return listen(addr)
	}
	return net.Listen("tcp", addr)
}

func (p *electionPort) serve(l net.Listener, srv *server.Server, serving *sync.WaitGroup) {
	for room := make(chan struct{}, p.cfg.Peers.MaxElectionConns); ; {
		nc, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			p.cfg.Log.Warn("failed to accept a ZooKeeper connection", "error", err)
			time.Sleep(portRetry)
		case len(room) == cap(room):
			_ = nc.Close() // nothing was said
		default:
			room <- struct{}{}
			serving.Go(func() {
				defer func() { <-room }()
				srv.Migration().ServeZooKeeper(p.cfg.Door.accept(nc))
			})
		}
	}
}
