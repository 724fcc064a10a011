package ops

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
	wrapper "gopherwood/internal/sim/ops/server"
)

var errKilled = errors.New("the process was killed")

// process is one run of a server, started as "gopherwood serve" does it. It wraps the state machine, to observe,
// pause and corrupt it.
type process struct {
	*server.Server
	daemon   *daemon.Daemon
	replica  *replica.Replica
	ledger   *ledger
	sockets  *bubble.Endpoint
	disk     *vfstest.Mem
	files    *vfstest.Errors
	slow     *bubble.SlowDisk
	ensemble func() uint64   // may be called once the server has joined one
	ctx      context.Context // ends with the process
	cancel   context.CancelFunc

	paused      atomic.Bool
	corruptNext atomic.Bool // the next create is applied with other data

	diskFailed bool // the operator's goroutine: a fault was injected that may end the process
}

// spawn starts a process with the host's disk and server list.
func (w *world) spawn(h *host) (*process, error) {
	p := &process{ledger: w.ledger, disk: h.disk, files: vfstest.WithErrors(h.disk)}
	p.ensemble = sync.OnceValue(func() uint64 { return ensembleOn(p.disk) })
	p.sockets = w.Net.Endpoint(h.machine(), p)
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.slow = bubble.NewSlowDisk(p.ctx, logReads{p.files, p})
	p.slow.SetLatency(w.diskLatency)

	super, _ := server.DigestID(superUser, "") // the default algorithm exists
	port := clientPort(h.id)
	if h.hidden {
		port.Port++
	}
	c := daemon.Config{
		Server: server.Config{
			ID: uint64(h.id), Members: h.list.members(), StandaloneOff: true, Reconfig: w.manual, SuperDigest: super,
		},
		Clients: daemon.ClientConfig{Plain: port},
		Admin:   daemon.AdminConfig{HTTP: daemon.HTTPPort{Address: adminPort(h.id), Required: true}},
		DataDir: dataDir, LogDir: h.logDir, SnapshotBytes: w.snapshotBytes, RetainSnapshots: w.retain, Log: w.Trace.Logger(h.id),
		Env: daemon.Env{
			FS: p.slow, Dial: p.sockets.Dial,
			Listen: func(addr string) (net.Listener, error) { return p.sockets.Listen(addr), nil },
			Machine: func(s *server.Server) replica.StateMachine {
				p.Server = s
				return &wrapper.Server{Server: s, BeforeApply: p.observe, AfterTick: p.waitWhilePaused}
			},
		},
	}
	if h.copyOn != 0 { // it can't take its original's addresses, even if its file has them
		p.ledger, c.Log = newLedger(w.Trace), c.Log.With("copy", true)
		c.Env.Listen = func(addr string) (net.Listener, error) {
			return p.sockets.Listen(fmt.Sprintf("s%d%s%s", h.id, copyDomain, addr[strings.LastIndex(addr, ":"):])), nil
		}
	}
	var err error
	if p.daemon, err = daemon.Start(p.ctx, c); err != nil {
		p.disconnect()
		p.cancel()
		return nil, err
	}
	p.replica = p.daemon.Replica()
	return p, nil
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

// disconnect takes away the process's sockets and its right to write, so that nothing it does has an effect any more.
func (p *process) disconnect() {
	p.sockets.Close()
	p.files.Add(&vfstest.Rule{Ops: vfstest.OpChange, Last: -1, Err: errKilled})
}

// kill is SIGKILL.
func (p *process) kill() {
	p.disconnect()
	p.cancel()
	_ = p.daemon.Close()
}

// observe notes where a unique create is applied, and may corrupt it.
func (p *process) observe(c *replica.Command) {
	var cmd tree.Command
	if cmd.Decode(c.Data) == nil && len(cmd.Ops) == 1 && string(cmd.Ops[0].Data) == payload {
		p.ledger.applied(p.ensemble(), strings.Clone(cmd.Ops[0].Path), position{c.Index, c.Term})
		if p.corruptNext.Swap(false) {
			c.Data = bytes.Replace(c.Data, []byte(payload), bytes.ToUpper([]byte(payload)), 1)
		}
	}
}

// waitWhilePaused blocks the replica's loop after a tick, where it holds no lock.
func (p *process) waitWhilePaused() {
	for p.paused.Load() && bubble.Sleep(p.ctx, stepEvery) {
	}
}
