package sim

import (
	"context"
	"io"
	"slices"
	"time"

	front "gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/sim/engine"
)

// service is the real server as the machine under test (workload "server"): the connections, the order of requests, sessions, watches and expiry of
// internal/coord/server, whose goroutines are tasks, over the process's node. It is what package replica is to it in production (server.Replicator), and the network
// of its clients.
//
//	zkClient ═══ line ═══ server.Server (tasks) ── Propose, Barrier, datagrams ──▶ node
//	    │ checks                ▲ Apply, Done, Tick, Message ◀─────────────────────┘
//	    ▼
//	chronicle: every state and event by zxid, from a tree of its own that is fed with what the first replica applies
type service struct {
	engine.Observer // is srv, which gets those calls directly

	sim     *world
	history *historyVolume
	p       *engine.Process
	tasks   *tasks
	srv     *front.Server
	hash    *forest // lends its hash of a result
	lines   []*line // the open ones, oldest first

	// The origin stream's driver.
	open    []proposal // waits for the loop
	window  int        // bytes proposed and not yet given back
	due     bool       // the loop will take it
	waiting []*int     // tasks that wait for the window, oldest first
	early   []node.Waiter
	callAt  int64 // when the last call arrives at the loop
	over    bool

	status   replica.Status // as of the last poll of readiness
	reviving bool           // an undo is under way
}

type proposal struct {
	data []byte
	w    node.Waiter
}

var _ engine.Frontend = (*service)(nil)

func newService(s *world, p *engine.Process) *service {
	sv := &service{
		sim: s, history: s.volumes[p.Server], p: p, tasks: newTasks(s, p), hash: newForest(s.Simulation),
		status: replica.Status{Ensemble: engine.EnsembleID},
	}
	cfg := s.sp.config
	cfg.ID, cfg.Runtime = uint64(p.Server.ID), sv.tasks
	cfg.Journal = sv.history.open()
	cfg.Log = p.Logger()
	for _, v := range s.Servers {
		line := member.Line{ID: uint64(v.ID), ElectPort: 3888}
		line.SetPeerAddr(engine.MemberAddr(v.ID, 2888))
		cfg.Members = append(cfg.Members, line)
	}
	cfg.ClientAddr = engine.MemberAddr(p.Server.ID, 2181)
	srv, err := front.New(cfg)
	if err != nil {
		s.Fail("server %d cannot make its server: %v", p.Server.ID, err)
	}
	sv.srv, sv.Observer = srv, srv
	return sv
}

// Started implements engine.Frontend.
func (sv *service) Started() { sv.srv.Attach(sv) }

// Stopping implements engine.Frontend.
func (sv *service) Stopping() {
	_ = sv.history.journal.Close() // it fails with the disk
}

// Booted says that the process has a node.
func (sv *service) Booted() {
	for _, w := range sv.early {
		sv.barrier(w)
	}
	sv.early = nil
	sv.p.Node.TellMembers()
	if len(sv.open) > 0 {
		sv.due = true
		sv.p.At(0, sv.submit)
	}
}

// Ended is the end of the process. Nothing of it is heard any more; the server is closed to see that every one of its goroutines ends.
func (sv *service) Ended(silent bool) {
	sv.over = true
	sv.p.AbortBatch()
	for _, l := range sv.lines {
		l.serverGone(silent)
	}
	sv.lines = nil
	for _, o := range sv.open { // the node has told the others, if it was stopped in good order
		if o.w != nil {
			o.w.Done(nil, replica.ErrClosed)
		}
	}
	if err := sv.srv.Close(); err != nil {
		sv.sim.Fail("server %d: close: %v", sv.p.Server.ID, err)
	}
	sv.tasks.close()
	if !silent {
		sv.history.journal = nil // its writer is not at work when the power fails later
	}
}

// accept takes a client's connection.
func (sv *service) accept(l *line) {
	sv.lines = append(sv.lines, l)
	sv.srv.ServeConn(serverEnd{l})
}

// closedLine forgets a connection that the server has closed.
func (sv *service) closedLine(l *line) {
	for i, o := range sv.lines {
		if o == l {
			sv.lines = append(sv.lines[:i], sv.lines[i+1:]...)
			return
		}
	}
}

// The machine.

func (sv *service) Apply(c *node.Command, body []byte) engine.Outcome {
	cmd := replica.Command{Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: c.Origin, Data: body}
	res, ok := sv.srv.Apply(cmd).(*tree.Result)
	if !ok {
		sv.sim.Fail("the server's result is no *tree.Result")
	}
	for _, e := range res.Closed {
		sv.p.At(goneWithin, func() { sv.nobodyHas(e.ID) })
	}
	sv.hash.result = *res
	return engine.Outcome{Hash: sv.hash.hash(), Result: res}
}

// goneWithin is how long a connection may outlive its session here.
const goneWithin = 300 * millisecond

// nobodyHas checks that a session that has ended has no connection left, but the one on which its client has asked for that.
func (sv *service) nobodyHas(session int64) {
	if st := sv.tasks.stall; st.roles&roleReader != 0 && sv.sim.Now < st.until+goneWithin {
		return // a stalled reader cannot close its connection
	}
	for _, l := range sv.lines {
		if k := l.link; !l.closed && k.established && k.session.id == session && k.session.closing != k {
			k.fail("is still served, and its session has ended")
		}
	}
}

func (sv *service) Digest() uint64 { return sv.srv.Digest() }

type serviceView struct {
	node.View
	history *historyVolume
	zxid    int64
}

func (sv *service) View() (node.View, error) {
	v, err := sv.srv.View()
	return serviceView{v, sv.history, sv.sim.swarm.chronicle.history.zxids[sv.p.Commands()]}, err
}

func (v serviceView) WriteTo(w io.Writer) (int64, error) {
	n, err := v.View.WriteTo(w)
	if err == nil {
		v.history.snapshots[v.zxid] = true
	}
	return n, err
}

func (sv *service) Restore(r io.Reader) error {
	err := sv.srv.Restore(r)
	sv.srv.Read(func(t *tree.Tree) { sv.history.restored(t.LastZxid()) })
	return err
}

func (sv *service) NextCommand(*engine.Client) []byte { return nil } // the swarm sends requests instead

func (sv *service) Expiry(uint64, engine.Random) []byte { return nil } // the server decides that itself

// The replicator.

// Propose implements server.Replicator: as package replica's, it makes who proposes wait while too much is under way.
func (sv *service) Propose(data []byte, w replica.Waiter) error {
	sv.tasks.yieldNow(sv.sim.taskRand)
	key := new(int)
	sv.waiting = append(sv.waiting, key)
	for (sv.waiting[0] != key || sv.window > 0 && sv.window+len(data) > sv.sim.sp.originWindow) && !sv.over {
		sv.sim.swarmStats.Proposers++
		sv.tasks.Park(key, 0)
	}
	sv.waiting = slices.DeleteFunc(sv.waiting, func(other *int) bool { return other == key })
	defer sv.wakeProposers()
	return sv.propose(data, w)
}

// GivesWay is replica.Replica.GivesWay.
func (sv *service) GivesWay() bool { return sv.p.Node != nil && sv.p.Node.GivesWay() }

// TryPropose implements server.Replicator.
func (sv *service) TryPropose(data []byte, w replica.Waiter) error {
	if sv.window > 0 && sv.window+len(data) > sv.sim.sp.originWindow {
		return node.ErrBusy
	}
	return sv.propose(data, w)
}

func (sv *service) propose(data []byte, w replica.Waiter) error {
	if sv.over {
		return replica.ErrClosed
	}
	sv.open = append(sv.open, proposal{append([]byte(nil), data...), w})
	sv.window += len(data)
	if !sv.due && sv.p.Node != nil {
		sv.due = true
		sv.p.At(sv.sim.taskRand.Between(0, sv.sim.sp.loopUs), sv.submit)
	}
	return nil
}

// submit is the loop's part: what was proposed goes to the node as one chunk.
func (sv *service) submit() {
	sv.due = false
	if len(sv.open) == 0 {
		return
	}
	var commands [][]byte
	var waiters []node.Waiter
	for _, o := range sv.open {
		commands = append(commands, o.data)
		waiters = append(waiters, &proposed{sv, o.w, len(o.data)})
	}
	sv.open = nil
	sv.p.Propose(commands, waiters)
}

// proposed is the waiter of a proposal. It opens the window, and then tells the server's.
type proposed struct {
	sv    *service
	inner node.Waiter
	size  int
}

// Done implements node.Waiter.
func (w *proposed) Done(result any, err error) {
	w.sv.window -= w.size
	w.sv.wakeProposers()
	if w.inner != nil {
		w.inner.Done(result, err)
	}
}

// wakeProposers wakes the first task that waits for the window, which then wakes the next.
func (sv *service) wakeProposers() {
	if len(sv.waiting) > 0 {
		sv.tasks.Wake(sv.waiting[0])
	}
}

// call does something on the loop, in the order of the calls.
func (sv *service) call(do func()) {
	if sv.over {
		return
	}
	s := sv.sim
	sv.callAt = max(sv.callAt, s.Now+s.taskRand.Between(0, s.sp.loopUs))
	sv.p.At(sv.callAt-s.Now, do)
}

// TimeAhead implements server.Replicator. The simulated server corrects its stamps after the next command.
func (*service) TimeAhead() time.Duration { return 0 }

// Reached implements server.Replicator. Simulated servers have the addresses that they are configured with.
func (*service) Reached() string { return "" }

// Times implements server.Replicator. The stages of entries are not measured.
func (*service) Times(uint64) meter.Times { return meter.Times{} }

// Snapshot implements server.Replicator. The simulation decides when snapshots are taken.
func (*service) Snapshot(context.Context) error { return nil }

// ReadIndex implements server.Replicator.
func (sv *service) ReadIndex(w replica.Waiter) {
	if sv.over {
		w.Done(nil, replica.ErrClosed)
		return
	}
	sv.tasks.yieldNow(sv.sim.taskRand)
	b := sv.p.CheckedBarrier(w)
	sv.call(func() { sv.barrier(b) })
}

func (sv *service) barrier(w replica.Waiter) {
	if sv.p.Node == nil {
		sv.early = append(sv.early, w)
		return
	}
	if err := sv.p.Node.Barrier(w); err != nil {
		w.Done(nil, err)
	}
}

// BeginReconfigure implements server.Replicator.
func (sv *service) BeginReconfigure(want []replica.Member, done func(error)) {
	target := make([]peer.Member, 0, len(want))
	for _, m := range want {
		target = append(target, peer.Member{
			ServerID: m.ServerID, RaftID: member.ID(m.RaftID), PeerAddr: m.PeerAddr, ClientAddr: m.ClientAddr, Learner: m.Learner, Observer: m.Observer,
		})
	}
	sv.call(func() {
		if sv.p.Node == nil {
			done(replica.ErrNotLeader)
			return
		}
		done(sv.p.Node.Reconfigure(target))
	})
}

// ToMember implements server.Replicator.
func (sv *service) ToMember(to member.ID, data []byte) {
	sv.call(func() {
		if sv.p.Node != nil {
			sv.p.Node.ToMember(to, data)
		}
	})
}

// ToLeader implements server.Replicator.
func (sv *service) ToLeader(data []byte) {
	sv.tasks.stallPoint()
	sv.call(func() {
		if sv.p.Node != nil {
			sv.p.Node.ToLeader(data)
		}
	})
}

// Origin implements server.Replicator.
func (sv *service) Origin() uint64 { return uint64(sv.p.Origin) }

// Status implements server.Replicator: only the history and readiness ask here.
func (sv *service) Status() replica.Status { return sv.status }

// yieldNow lets others run first, more often than not not.
func (ts *tasks) yieldNow(r engine.Random) {
	ts.stallPoint()
	if ts.sim.running != nil && !ts.closing && r.Chance(0.2) {
		ts.Park(new(int), time.Duration(r.Between(1, 200))*time.Microsecond)
	}
}

// serviceOf returns the real server of a process.
func serviceOf(p *engine.Process) *service { return p.Machine().(*service) }

// underBounds checks that the server holds no more than it may for its clients.
func (k *zkLink) underBounds() {
	sv := k.line.svc
	if sv == nil {
		return
	}
	conns, c := sv.srv.Connections(), &k.client.sim.sp.config
	for _, conn := range conns {
		if conn.Queued > c.MaxOutstanding || len(conns) > maxLines || conn.Unsent > c.MaxOutBytes+maxReply {
			k.fail("its server holds %d requests and %d bytes of replies of one connection, and has %d connections",
				conn.Queued, conn.Unsent, len(conns))
		}
	}
}

// MayIdle returns node.Config.MayIdle, as the daemon sets it.
func (sv *service) MayIdle() func() bool { return front.MayIdle(sv.srv) }
