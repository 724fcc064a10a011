package cutover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/migration/follow"
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/migration/standby"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/server"
	"gopherwood/internal/sim/cutover/zkmodel"
	"gopherwood/internal/state/tree"
	"gopherwood/internal/vfs"
	"gopherwood/replica"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

const dataDir = "/data"

var errKilled = errors.New("the process was killed")

// process is one run of a new server, wired as "gopherwood serve" does it.
type process struct {
	server   *server.Server
	replica  *replica.Replica
	operator *adminserver.Operator
	admin    http.Handler
	sockets  *sockets
	files    *vfs.Errors
	ctx      context.Context // ends with the process
	cancel   context.CancelFunc
	tasks    sync.WaitGroup
	started  time.Time

	electionPort net.Listener // owned by the replica's loop
}

// spawn starts a process with the host's disk and configuration.
func (w *world) spawn(h *newHost) *process {
	p := &process{files: vfs.WithErrors(h.disk), started: time.Now()}
	p.sockets = w.openSockets(h.id, p.lookup)
	p.ctx, p.cancel = context.WithCancel(context.Background())
	log := w.trace.Logger(h.id)

	sc := p.serverConfig(h)
	sc.Log = log
	var err error
	p.server, err = server.New(sc)
	w.must(err, "configure a server")
	p.operator = adminserver.New(adminserver.Config{Network: p.network(), Log: log}, p.server)

	rc := replica.Config{
		Dir: dataDir, ServerID: h.id, Peers: map[uint16]string{}, Logger: log,
		Listener: p.sockets.Listen(zkmodel.QuorumPort), Dial: p.sockets.Dial,
		Strangers: p.server.Migration().TakeZooKeeper, StrangerTimeout: p.server.Migration().ZooKeeperTimeout,
	}
	rc.KeepOn(p.files)
	for _, m := range sc.Members {
		rc.Peers[uint16(m.ID)] = m.PeerAddr
	}
	p.replica, err = replica.Start(rc, p.server)
	w.must(err, "start a replica")
	p.server.Attach(p.replica)

	mux := http.NewServeMux()
	mux.Handle("/", p.operator.Handler())
	mux.Handle(admin.Prefix, admin.Handler(p.replica, admin.Options{Authorize: p.operator.Authorize, Logger: log}))
	p.admin = mux
	clients := p.sockets.Listen(zkmodel.ClientPort)
	p.tasks.Go(func() { _ = p.server.Serve(clients) }) // until Close
	context.AfterFunc(p.ctx, p.operator.WatchRivals())
	return p
}

func (p *process) network() migrate.Network {
	return migrate.Network{Dial: p.sockets.Dial, Lookup: lookup}
}

func (p *process) serverConfig(h *newHost) server.Config {
	dial := p.sockets.dialer(p.ctx, dialTimeout)
	c := server.Config{
		ID: uint64(h.id), ClientAddr: hostPort(newName(uint64(h.id)), zkmodel.ClientPort), Unobserved: true,
		Standby: p.setElectionPort, StandbyDoor: standby.Door{
			Dial: p.sockets.dialer(p.ctx, quickDialTimeout), Lookup: lookup,
			InitLimit: zkmodel.InitLimit * zkmodel.TickTime, SyncLimit: zkmodel.SyncLimit * zkmodel.TickTime,
		},
	}
	for id := uint64(1); id <= servers; id++ {
		c.Members = append(c.Members, server.Member{
			ID: id, PeerAddr: hostPort(newName(id), zkmodel.QuorumPort), ElectPort: fmt.Sprint(zkmodel.ElectionPort),
			ClientAddr: hostPort(newName(id), zkmodel.ClientPort),
		})
	}
	if !h.follow {
		c.Rejoin = &follow.Options{Dial: dial}
		return c
	}
	c.Follow = &follow.Options{
		Dial:    dial,
		Servers: func() (member.Lines, error) { return readMembers(p.ctx, p.sockets) },
		Leading: func() string { return p.network().Leading(p.ctx, clientAddrs(oldName)) },
	}
	return c
}

// setElectionPort opens or closes the port on which old servers ask for their leader.
func (p *process) setElectionPort(open bool) {
	switch l := p.electionPort; {
	case !open && l != nil:
		_ = l.Close()
		p.electionPort = nil
	case open && l == nil:
		p.electionPort = p.sockets.Listen(zkmodel.ElectionPort)
		go p.serveElectionPort(p.electionPort)
	}
}

func (p *process) serveElectionPort(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go p.server.Migration().ServeZooKeeper(c)
	}
}

// failure is why "gopherwood serve" would exit now.
func (p *process) failure() error {
	select {
	case err := <-p.server.Migration().Failed():
		return err
	default:
		return p.replica.Err()
	}
}

// kill is SIGKILL: first the process loses its sockets and its right to write, so that closing has no effect.
func (p *process) kill() {
	p.sockets.Close()
	p.files.Add(&vfs.Rule{Ops: vfs.OpChange, Last: -1, Err: errKilled})
	p.cancel()
	_ = p.replica.Close()
	_ = p.server.Close()
	p.tasks.Wait()
}

// lookup is the process's zkmodel.Data.
func (p *process) lookup(path string) (stat zk.Stat, exists bool) {
	code := zk.OK
	p.server.Read(func(t *tree.Tree) { stat, code = t.Exists(path, []zk.ID{{Scheme: tree.SchemeSuper}}) })
	return stat, code == zk.OK
}
