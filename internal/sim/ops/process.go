package ops

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/server"
	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/state/tree"
	"gopherwood/internal/vfs"
	"gopherwood/replica"
)

var errKilled = errors.New("the process was killed")

// process is one run of a server, wired as "gopherwood serve" does it. It is the replica's state machine, so that it
// can observe, pause and corrupt the real one.
type process struct {
	*server.Server
	replica  *replica.Replica
	ledger   *ledger
	sockets  *bubble.Endpoint
	disk     *vfs.Mem
	files    *vfs.Errors
	ensemble func() uint64   // may be called once the server has joined one
	ctx      context.Context // ends with the process
	cancel   context.CancelFunc

	diskLatency atomic.Int64 // a time.Duration
	paused      atomic.Bool
	corruptNext atomic.Bool // the next create is applied with other data

	diskFailed bool // the operator's goroutine: a fault was injected that may end the process
}

// spawn starts a process with the host's disk and server list.
func (w *world) spawn(h *host) (*process, error) {
	p := &process{ledger: w.ledger, disk: h.disk, files: vfs.WithErrors(h.disk)}
	p.ensemble = sync.OnceValue(func() uint64 { return ensembleOn(p.disk) })
	p.sockets = w.net.Endpoint(h.id, p)
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.diskLatency.Store(int64(w.diskLatency))

	log := w.trace.Logger(h.id)
	sc := server.Config{ID: uint64(h.id), ClientAddr: clientAddr(h.id), StandaloneOff: true, Unobserved: true, Log: log}
	rc := replica.Config{
		Dir: dataDir, ServerID: h.id, Peers: map[uint16]string{}, Joinable: true, Logger: log,
		Listener: p.sockets.Listen(h.list[h.id].addr), Dial: p.sockets.Dial,
		SnapshotBytes: w.snapshotBytes, RetainSnapshots: w.retain, ManualMembership: w.manual,
	}
	rc.KeepOn(slowDisk{p.files, p})
	for _, id := range h.list.ids() {
		e := h.list[id]
		sc.Members = append(sc.Members, server.Member{ID: uint64(id), PeerAddr: e.addr, Observer: e.observer})
		if rc.Peers[id] = e.addr; e.observer {
			rc.Observers = append(rc.Observers, id)
		}
	}
	var err error
	p.Server, err = server.New(sc)
	w.must(err, "configure a server")
	if p.replica, err = replica.Start(rc, p); err != nil {
		p.kill()
		return nil, err
	}
	p.Attach(p.replica)
	clients := p.sockets.Listen(clientAddr(h.id))
	w.tasks.Go(func() { _ = p.Serve(clients) }) // until Close
	return p, nil
}

// disconnect takes away the process's sockets and its right to write, so that nothing it does has an effect any more.
func (p *process) disconnect() {
	p.sockets.Close()
	p.files.Add(&vfs.Rule{Ops: vfs.OpChange, Last: -1, Err: errKilled})
}

// kill is SIGKILL.
func (p *process) kill() {
	p.disconnect()
	p.cancel()
	if p.replica != nil {
		_ = p.replica.Close()
	}
	_ = p.Close()
}

// terminate is SIGTERM.
func (p *process) terminate() {
	ctx, cancel := context.WithTimeout(p.ctx, 2*time.Second)
	defer cancel()
	_ = p.replica.TransferLeadership(ctx) // best effort, as in production
	_ = p.Drain(ctx)
	p.cancel()
	_ = p.replica.Close()
}

// Apply implements replica.StateMachine.
func (p *process) Apply(c replica.Command) any {
	var cmd tree.Command
	if cmd.Decode(c.Data) == nil && len(cmd.Ops) == 1 && string(cmd.Ops[0].Data) == payload {
		p.ledger.applied(p.ensemble(), strings.Clone(cmd.Ops[0].Path), position{c.Index, c.Term})
		if p.corruptNext.Swap(false) {
			c.Data = bytes.Replace(c.Data, []byte(payload), bytes.ToUpper([]byte(payload)), 1)
		}
	}
	return p.Server.Apply(c)
}

// Tick implements replica.Ticker. A pause blocks the replica's loop here, where it holds no lock.
func (p *process) Tick(nowMs int64) {
	p.Server.Tick(nowMs)
	for p.paused.Load() && bubble.Sleep(p.ctx, stepEvery) {
	}
}
