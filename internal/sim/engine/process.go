package engine

import (
	crand "crypto/rand"
	"errors"
	"fmt"
	"runtime/debug"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
)

// Process is one run of the program on a server, from start to death. It is the node's owner and what package replica is in production.
type Process struct {
	sim    *Simulation
	Server *Server
	raftID member.ID
	Origin member.ID
	disk   *disk
	dead   bool
	Paused bool
	held   []func() // what happened meanwhile

	loopStalled bool // like paused, but the server's other goroutines go on

	idleTicks, owedTicks int // that may be put off, and have been

	log     *raftlog.Log
	writer  *raftlog.Writer
	Node    *node.Node // nil while it asks to join
	audit   *auditor
	applier *applier           // nil in applySync
	store   *store             // nil but in applyDurable
	up      map[member.ID]bool // members with a connection to here; looked up, and walked in the order of servers

	// The writer.
	queue    []*raftlog.Record
	writing  bool
	writes   uint64 // carried out
	durable  uint64 // of those
	NoSpace  bool   // the disk is full: what is to be written waits
	stalled  int64  // until when nothing gets durable
	reportAt int64  // when the last report of durable records arrives
	appends  int    // handed over and not yet reported

	// The clients.
	clients     []*Client
	seq         uint64 // last number of the stream
	done        uint64 // last number that a waiter was told of
	pending     int    // commands submitted and not given back
	chunks      int
	barriers    int
	questions   map[*serverBarrier]int64 // barriers of the server itself, and since when each waits
	deferred    [][]byte                 // commands of the state machine itself, to be submitted after the event
	busyFlush   bool
	inBatch     bool
	checked     uint64 // index up to which check has compared the state machine
	decided     uint64 // the node's applied index then, which is ahead of that with an applier
	Lead        node.Leadership
	restoring   bool
	loading     bool  // its node takes the state machine to be still loading
	alarmMs     int64 // when the node last wanted its next Flush
	expectError bool  // the simulator broke something on purpose
}

// At schedules something that happens to the process; it waits while the process is paused and is gone when it dies.
func (p *Process) At(us int64, do func()) {
	p.sim.After(us, func() { p.run(do) })
}

func (p *Process) run(do func()) {
	switch {
	case p.dead:
	case p.loopWaits():
		p.held = append(p.held, do)
	default:
		p.guarded(func() {
			if p.Node != nil {
				p.setClocks()
			}
			for p.idleTicks = 0; p.owedTicks > 0; p.owedTicks-- {
				p.takeTick()
			}
			do()
			p.after()
		})
	}
}

func (p *Process) setClocks() { p.Node.Now(p.Server.ClockMs(), p.Server.monotonicMs()) }

// guarded runs code of the process. A panic ends the process if its disk is to blame: what it has to have and cannot read. Any other ends the simulation.
func (p *Process) guarded(do func()) {
	crand.Reader = p.Server.jitter
	defer func() {
		switch e := recover().(type) {
		case nil:
		case violation, crash:
			panic(e)
		default:
			if !p.diskToBlame() {
				panic(crash{e, debug.Stack()})
			}
			p.crash(fmt.Sprint(e))
		}
	}()
	do()
}

// crash is a panic on its way up, with the place where it came from.
type crash struct {
	what  any
	stack []byte
}

// diskToBlame says whether the disk has given the process an error, or something else than was written.
func (p *Process) diskToBlame() bool { return p.disk.troubled || p.Server.Rotten }

// crash ends the process by its own doing. It is started again, as by a service manager.
func (p *Process) crash(why string) {
	if p.dead {
		return
	}
	p.sim.Stats.Crashes++
	p.note(lineGivesUp, why)
	p.Server.end(false)
	p.Server.RestartIn(max(p.Server.downtime(), 20*millisecond))
}

// after follows every event of the process.
func (p *Process) after() {
	if !p.dead && p.disk.off() {
		p.Server.powerWasCut()
	}
	if p.dead || p.Node == nil {
		return
	}
	for len(p.deferred) > 0 {
		commands := p.deferred
		p.deferred = nil
		p.submit(commands, nil)
	}
	p.scheduleFlush()
	p.check()
}

// scheduleFlush lets the events of a short while share a Flush, as a loop does that drains its queues.
func (p *Process) scheduleFlush() {
	if p.busyFlush {
		return
	}
	p.busyFlush = true
	p.sim.After(p.Server.timeRand.Between(0, p.sim.Params.GatherUs), func() {
		p.busyFlush = false
		if !p.dead && p.loopWaits() {
			p.held = append(p.held, func() {})
		}
		if p.dead || p.loopWaits() {
			return
		}
		p.guarded(func() {
			p.setClocks()
			p.setAlarm(p.Node.Flush())
			p.idleTicks = p.Node.IdleTicks()
			p.check()
		})
	})
}

// note adds a line to the trace.
func (p *Process) note(format, text string) {
	p.sim.trace.add(traceLine{at: p.sim.Now, server: p.Server.ID, format: format, note: text})
}

// open recovers the log and, unless the server has to join first, makes the node.
func (p *Process) open() error {
	s := p.sim
	var id raftlog.Identity
	copy(id[:], fmt.Sprintf("%016x", p.Server.raftID))
	o := raftlog.Options{
		Identity: id, CacheBytes: s.Params.cacheBytes, SegmentBytes: s.Params.SegmentBytes, FirstSegmentBytes: min(32<<10, s.Params.SegmentBytes),
	}
	log, err := raftlog.Open(p.disk, dataDir, o)
	if err != nil {
		return err
	}
	p.log, p.writer = log, log.Writer()
	if v := p.Server; v.Rotten && v.batches-log.Recovered().Batches-1 < v.harms { // none is missing: 0-1 is not less
		return errDoubt
	}
	if err := p.Server.mirror.recovered(log); err != nil {
		return fmt.Errorf("the recovered log is not what was written: %w", err)
	}
	s.Log(p.Server.ID, "finds entries up to %d on its disk, in term %d", p.Server.mirror.durable.last(), p.Server.mirror.durable.term, 0)
	if !p.disk.clean() && !s.Options.Blind {
		if err := p.survives(o); err != nil {
			s.Fail("server %d: the recovered log is taken for durable and wants a sync: after a loss of power, %v", p.Server.ID, err)
		}
		p.disk.settled()
	}
	if log.Empty() && p.Server.founder {
		if err := p.found(); err != nil {
			return err
		}
	}
	p.Background(50*millisecond, p.tidy)
	p.askToJoin()
	if log.Empty() {
		return nil
	}
	return p.boot()
}

// survives says what a loss of power would take from the log that was just recovered. It may leave bytes unsynced that it doesn't count on: a batch after its
// end, which damage has cut off from the others.
func (p *Process) survives(o raftlog.Options) error {
	log, err := raftlog.Open(p.disk.mem.Crash(always(0)), dataDir, o)
	if err != nil {
		return err
	}
	return errors.Join(p.Server.mirror.durable.compare(log), log.Close())
}

// found writes the record with which every founder's log begins.
func (p *Process) found() error {
	r := &raftlog.Record{
		Snapshot:  &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: p.sim.founders()}},
		HardState: &pb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(1))},
	}
	if err := p.writer.Write([]*raftlog.Record{r}); err != nil {
		return err
	}
	p.wrote([]*raftlog.Record{r})
	if err := p.writer.Sync(); err != nil {
		return err
	}
	p.noteDurable()
	p.log.Stable(r)
	return nil
}

// boot makes the node of what the log holds.
func (p *Process) boot() error {
	snap, err := p.log.Snapshot()
	if err != nil {
		return err
	}
	var state *node.State
	var mark *node.Mark
	if index := snap.GetMetadata().GetIndex(); p.store != nil {
		if mark, state, err = p.store.load(index); err != nil {
			return err
		}
	} else if index > 1 {
		if state, err = p.load(index); err != nil {
			return err
		}
		p.sim.Stats.Replays++
	}
	cfg := node.Config{
		RaftID: p.Server.raftID, Origin: p.Origin, TickUs: p.sim.Params.TickUs, ElectionTicks: p.sim.Params.ElectionTicks, HeartbeatTicks: p.sim.Params.HeartbeatTicks,
		Inflight: p.sim.Params.inflight, SnapshotBytes: p.sim.Params.SnapshotBytes, KeepBytes: max(1, p.sim.Params.KeepBytes), Logger: p.Logger(),
		ApplyTimeoutTicks: p.sim.Params.applyTimeoutTicks, Ensemble: EnsembleID, Resume: mark, Priority: p.Server.priority,
		ReadLeases: p.sim.Params.leases, BatchAppends: p.sim.Params.leases,
		Loading: p.store == nil && p.sim.Options.Profile == Loading,
	}
	if f, ok := p.audit.front.(interface{ MayIdle() func() bool }); ok {
		cfg.MayIdle = f.MayIdle()
	} else if p.audit.front == nil {
		cfg.MayIdle = func() bool { return true }
	}
	if p.applier != nil {
		cfg.Applier = p.applier
	}
	if p.store != nil {
		cfg.Durable = p.store
	}
	if p.Node, err = node.New(cfg, p.log, state, p.audit, host{p}); err != nil {
		return err
	}
	p.setClocks()
	if p.applier != nil {
		p.applier.done = p.finished()
	}
	for _, v := range p.sim.Servers {
		if p.up[v.raftID] {
			p.Node.PeerUp(v.raftID)
		}
	}
	if cfg.Loading {
		p.restoring, p.loading = true, true
		p.At(p.Server.diskRand.Between(0, millisecond<<p.Server.diskRand.IntN(12)), func() {
			p.restoring, p.loading = false, false
			p.Node.Loaded(0)
		})
	}
	p.tick()
	if p.audit.front != nil {
		p.audit.front.Booted()
	} else {
		p.startClients()
	}
	p.after()
	return nil
}

// tick is the driver's ticker: one that was late is not made up for.
func (p *Process) tick() {
	interval := p.sim.Params.TickUs - p.sim.Params.TickUs*p.Server.driftPpm/1_000_000
	p.sim.After(interval, func() {
		if p.dead {
			return
		}
		switch {
		case p.loopWaits():
		case p.owedTicks < p.idleTicks:
			p.owedTicks++
		default:
			p.run(p.takeTick)
		}
		p.tick()
	})
}

func (p *Process) takeTick() {
	if p.applier != nil {
		p.applier.tick()
	}
	p.Node.Tick()
	if p.audit.front != nil {
		p.audit.front.Ticked()
	}
}

// pause stops the process for a while, as SIGSTOP or a machine that hangs does.
func (p *Process) pause(us int64) {
	p.Paused = true
	p.sim.Stats.Pauses++
	p.sim.Log(p.Server.ID, linePaused, uint64(us/millisecond), 0, 0)
	p.sim.After(us, p.resume)
}

func (p *Process) resume() {
	if p.dead || !p.Paused {
		return
	}
	p.sim.Log(p.Server.ID, lineGoesOn, 0, 0, 0)
	p.Paused = false
	p.runHeld()
}

func (p *Process) loopWaits() bool { return p.Paused || p.loopStalled }

// runHeld catches up on what happened while the loop waited.
func (p *Process) runHeld() {
	held := p.held
	p.held = nil
	for _, do := range held {
		p.run(do)
	}
}

// stopNode stops the node, which has to tell everybody who waits.
func (p *Process) stopNode() {
	if p.applier != nil {
		p.applier.interrupt()
	}
	p.loading = false // as the runtime waits for Restore to return
	p.Node.Stop()
	if p.done != p.seq || p.applier != nil && p.barriers != 0 {
		p.sim.Fail("server %d was stopped and its waiters up to %d of %d were told; %d barriers wait", p.Server.ID, p.done, p.seq, p.barriers)
	}
	if p.applier != nil {
		p.applier.closeViews()
	}
}

// stop ends the process in good order.
func (p *Process) stop() {
	p.sim.Stats.Stops++
	p.sim.Log(p.Server.ID, "is stopped", 0, 0, 0)
	if p.Node != nil {
		p.stopNode()
	}
	closes := !p.writing && len(p.queue) == 0
	if closes {
		if err := p.log.Close(); err != nil {
			p.sim.Fail("server %d: close the log: %v", p.Server.ID, err)
		}
	}
	if p.audit.front != nil {
		p.audit.front.Stopping()
	}
	p.Server.Kill()
	if closes { // the log says where it ends
		p.Server.batches = 0
	}
}
