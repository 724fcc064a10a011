package cutover

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/sim/cutover/zkmodel"
	"gopherwood/zk"
)

const dataDir = "/data"

var errKilled = errors.New("the process was killed")

// process is one run of a new server, started as "gopherwood serve" does it.
type process struct {
	daemon   *daemon.Daemon
	server   *server.Server
	replica  *replica.Replica
	operator *adminserver.Operator
	sockets  *sockets
	files    *vfstest.Errors
	slow     *bubble.SlowDisk
	ctx      context.Context // ends with the process
	cancel   context.CancelFunc
	started  time.Time
}

// spawn starts a process with the host's disk and configuration.
func (w *world) spawn(h *newHost) *process {
	p := &process{files: vfstest.WithErrors(h.disk), started: time.Now()}
	p.sockets = w.openSockets(h.id, p.lookup)
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.slow = bubble.NewSlowDisk(p.ctx, p.files)
	c := daemon.Config{
		Server:  server.Config{ID: uint64(h.id), Members: newMembers()},
		Clients: daemon.ClientConfig{Plain: daemon.Address{Port: zkmodel.ClientPort}},
		DataDir: dataDir, InitLimit: initLimit, SyncLimit: syncLimit, Log: w.Trace.Logger(h.id),
		Env: daemon.Env{
			FS: p.slow, Listen: p.listen, Dial: p.dial, Lookup: lookup,
			Machine: func(s *server.Server) replica.StateMachine { p.server = s; return s },
		},
	}
	if h.follow {
		c.Follow = clientAddrs(oldName)
	}
	var err error
	p.daemon, err = daemon.Start(p.ctx, c)
	w.Must(err, "start a server")
	p.replica, p.operator = p.daemon.Replica(), p.daemon.Operator()
	return p
}

// newMembers are the server.N lines of the new servers.
func newMembers() (all []member.Line) {
	for id := uint64(1); id <= servers; id++ {
		all = append(all, member.Line{
			ID: id, Host: newName(id), PeerPort: zkmodel.QuorumPort, ElectPort: zkmodel.ElectionPort,
			ClientHost: newName(id), ClientPort: zkmodel.ClientPort,
		})
	}
	return all
}

func (p *process) listen(addr string) (net.Listener, error) {
	port, err := strconv.Atoi(addr[strings.LastIndex(addr, ":")+1:]) // a host has one interface
	if err != nil {
		return nil, err
	}
	return p.sockets.Listen(port), nil
}

// dial gives up when the process is killed.
func (p *process) dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	return p.sockets.Dial(ctx, addr)
}

// failure returns, once, why the process exits.
func (p *process) failure() error {
	select {
	case err := <-p.daemon.Err():
		return err
	default:
		return nil
	}
}

// kill is SIGKILL: first the process loses its sockets and its right to write, so that closing has no effect.
func (p *process) kill() {
	p.sockets.Close()
	p.files.Add(&vfstest.Rule{Ops: vfstest.OpChange, Last: -1, Err: errKilled})
	p.cancel()
	_ = p.daemon.Close()
}

// lookup is the process's zkmodel.Data.
func (p *process) lookup(path string) (stat zk.Stat, exists bool) {
	code := zk.OK
	p.server.Read(func(t *tree.Tree) { stat, code = t.Exists(path, []zk.ID{{Scheme: tree.SchemeSuper}}) })
	return stat, code == zk.OK
}
