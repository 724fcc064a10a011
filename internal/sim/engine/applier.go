package engine

import (
	"errors"

	"gopherwood/internal/engine/node"
)

// applier is a process's node.Applier: what the applier goroutine of package replica is in production. A job waits, runs
// in one event, and waits again before the node hears of it.
type applier struct {
	p    *Process
	rand Random

	job        *node.Job // nil: idle
	ran        bool      // job.Run has been called
	running    bool      // it is being called
	jobBytes   int       // of the commands that it has applied
	end, done  position  // where the job ends, and where the one before it did
	began      uint64    // the last term that was announced as this server's
	slowUs     int64     // mean duration of a job until slowUntil
	slowUntil  int64
	hungUntil  int64
	stopIn     int // the call of proceed that says no, counted from 1; 0: none
	idleTicks  int // for which the job has hung
	extraTicks int // for which a stalled leader has led although another server could

	viewEpoch int              // a view's writer gives up when it changes
	writing   []*node.Snapshot // given to writers, and not released
}

type position struct{ index, term uint64 }

func newApplier(p *Process) *applier {
	return &applier{p: p, rand: newRandom(p.sim.script.seed, streamApplier, uint64(p.Origin))}
}

// Apply implements node.Applier.
func (a *applier) Apply(j *node.Job) {
	p := a.p
	if a.job != nil || p.restoring {
		p.sim.Fail("server %d: a job begins during another job or a restore", p.Server.ID)
	}
	p.sim.Stats.Apply.Jobs++
	a.job, a.ran, a.idleTicks = j, false, 0
	a.end.index, a.end.term = p.Node.Applied()
	a.work(func() {
		if err := a.run(a.proceed); err != nil {
			a.failed(err)
			return
		}
		a.work(func() { p.run(a.report) })
	})
}

// work lets half of a job's time pass, and any hang.
func (a *applier) work(then func()) {
	p := a.p
	mean := p.sim.Params.applyUs
	if p.sim.Now < a.slowUntil {
		mean = a.slowUs
	}
	var wait func()
	wait = func() {
		if a.hung() {
			p.Background(pollUs, wait)
			return
		}
		then()
	}
	p.Background(a.rand.About(mean/2), wait)
}

func (a *applier) hung() bool { return a.p.sim.Now < a.hungUntil }

func (a *applier) run(proceed func() bool) error {
	a.ran, a.running, a.jobBytes = true, true, 0
	defer func() { a.running = false }()
	return a.job.Run(proceed)
}

func (a *applier) report() {
	j := a.job
	a.job, a.done, a.idleTicks = nil, a.end, 0
	a.p.Node.ApplyDone(j)
}

// proceed counts down to a stop in the middle of a job's commands.
func (a *applier) proceed() bool {
	if a.stopIn > 1 && a.jobBytes > 0 {
		a.stopIn--
	}
	return a.stopIn != 1
}

// failed ends the process after its job was interrupted, or its database has failed.
func (a *applier) failed(err error) {
	a.judge(err)
	a.p.stopNode()
	a.p.crash(err.Error())
}

// judge accepts the errors that the simulator has caused.
func (a *applier) judge(err error) {
	switch s := a.p.sim; {
	case errors.Is(err, node.ErrClosed) && a.stopIn == 1:
		s.Stats.Apply.Interrupted++
	case err != nil && !errors.Is(err, errDatabase):
		s.Fail("server %d: a job fails: %v", a.p.Server.ID, err)
	}
}

// interrupt is the applier's part of an orderly stop: a job that has not run yet applies some of its commands, or none.
func (a *applier) interrupt() {
	if a.job != nil && !a.ran && a.rand.Chance(0.9) {
		a.stopIn = 1 + a.rand.IntN(8)
		a.judge(a.run(a.proceed))
	}
}

// applies is called for each command.
func (a *applier) applies(c *node.Command) {
	p := a.p
	a.jobBytes += len(c.Data)
	switch {
	case !a.running:
		p.sim.Fail("server %d: Apply outside of a job", p.Server.ID)
	case c.Term < a.began:
		p.sim.Fail("server %d applies a command of term %d after its own term %d has begun", p.Server.ID, c.Term, a.began)
	case a.jobBytes > maxJobBytes:
		p.sim.Fail("server %d: more than %d bytes of commands were queued for the state machine", p.Server.ID, maxJobBytes)
	}
}

// LeaderChanged implements node.Applier.
func (a *applier) LeaderChanged(l node.Leadership) {
	if l.Mine {
		a.began = l.Term
	}
}

// finished is the last entry that the node knows to be applied by the state machine.
func (p *Process) finished() position {
	index, term := p.Node.Applied()
	if p.Node.Finished() == index {
		return position{index, term}
	}
	return position{p.Node.Finished(), p.applier.done.term}
}

// tick reports progress before the node's tick, and checks that a hung leader makes way.
func (a *applier) tick() {
	p, s := a.p, a.p.sim
	if a.job == nil || !a.hung() {
		if a.idleTicks, a.extraTicks = 0, 0; a.job != nil {
			p.Node.ApplyProgressed()
		}
		return
	}
	leads := p.Lead.Leader == p.raftID
	if a.idleTicks++; a.idleTicks == s.Params.applyTimeoutTicks {
		s.Stats.Apply.Stalls++
	}
	if a.idleTicks+1 >= s.Params.applyTimeoutTicks && leads { // the node also counts the tick of the last progress
		s.leaderHung = true
	}
	switch {
	case a.idleTicks <= s.Params.applyTimeoutTicks:
	case p.Lead.Mine:
		s.Fail("server %d: its state machine has hung for %d ticks, and its term goes on", p.Server.ID, a.idleTicks)
	case leads && s.Params.steady && s.healthyVoterBesides(p.Server):
		if a.extraTicks++; a.extraTicks > handoverElections*s.Params.ElectionTicks {
			s.Fail("server %d: its state machine has hung for %d ticks, and it still leads healthy voters", p.Server.ID, a.idleTicks)
		}
	default:
		if !leads && a.extraTicks > 0 {
			s.Stats.Apply.Handovers++
		}
		a.extraTicks = 0
	}
}

// healthyVoterBesides reports whether another voter has applied everything, and is neither hung nor slow.
func (s *Simulation) healthyVoterBesides(v *Server) bool {
	for _, w := range s.Servers {
		p := w.Process
		if w == v || w.observer || p == nil || p.Node == nil || p.restoring || p.checked < v.Process.applier.end.index {
			continue
		}
		if a := p.applier; a == nil || !a.hung() && s.Now >= a.slowUntil {
			return true
		}
	}
	return false
}

// elected is called for each new leader. Where only state machines misbehave, only a hung leader may be replaced.
func (s *Simulation) elected(term uint64) {
	if s.steadyTerm != 0 && term > s.steadyTerm && !s.leaderHung {
		s.Fail("term %d follows term %d, although the leader's state machine was at most slow", term, s.steadyTerm)
	}
}

// noteSteady begins that check if all servers agree on a leader.
func (s *Simulation) noteSteady() {
	if !s.Params.steady || s.steadyTerm != 0 {
		return
	}
	var term uint64
	for _, v := range s.Servers {
		if v.Process == nil || v.Process.Lead.Leader == 0 || term != 0 && v.Process.Lead.Term != term {
			return
		}
		term = v.Process.Lead.Term
	}
	s.steadyTerm = term
}
