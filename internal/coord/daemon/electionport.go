package daemon

import (
	"context"
	"errors"
	"net"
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

// run opens and closes the port as it is told, until ctx ends.
func (p *electionPort) run(ctx context.Context, srv *server.Server) {
	self := p.cfg.Server.Self()
	if self == nil || !p.cfg.IsEnsemble() {
		return
	}
	host, _, _ := net.SplitHostPort(p.cfg.PeerAddr()) // the port for the other servers, which is open already
	addr := Address{host, self.ElectionPort()}
	var serving sync.WaitGroup
	defer serving.Wait()
	var open net.Listener
	told := false
	for want := range p.news.watch(ctx, portRetry) {
		switch {
		case want && open == nil:
			l, err := p.cfg.listen(partElectionPort, addr)
			if err != nil {
				if !told {
					p.cfg.Log.Warn("cannot bind the election port for ZooKeeper standbys; retrying",
						"address", addr.String(), "error", errors.Unwrap(err))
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
