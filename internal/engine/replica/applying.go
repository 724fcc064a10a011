package replica

import (
	"sync/atomic"

	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// applying tells other goroutines which command is in Apply.
type applying struct {
	ensemble      atomic.Uint64
	index, origin atomic.Uint64
	number        atomic.Uint64                 // 0: none
	stalled       atomic.Pointer[fsm.CommandID] // that has been there for Config.ApplyTimeout
}

func (a *applying) begin(c *node.Command) {
	if a.index.Load() != c.Index {
		a.index.Store(c.Index)
	}
	if a.origin.Load() != uint64(c.Origin) {
		a.origin.Store(uint64(c.Origin))
	}
	a.number.Store(c.Number)
}

func (a *applying) end() { a.number.Store(0) }

// current may mix two commands, unless Apply has not returned in the meantime.
func (a *applying) current() fsm.CommandID {
	c := node.Command{Index: a.index.Load(), Origin: member.ID(a.origin.Load()), Number: a.number.Load()}
	return fsm.IDOf(&c, a.ensemble.Load())
}

// stalledCommand returns the zero value if there is none.
func (a *applying) stalledCommand() fsm.CommandID {
	if id := a.stalled.Load(); id != nil && *id == a.current() {
		return *id
	}
	return fsm.CommandID{}
}

// watchApply reports a command that hangs, until the replica stops. The loop cannot do that, as it may be the one to
// hang.
func (r *Replica) watchApply() {
	a := &r.machine.applying
	last, checks := fsm.CommandID{}, 0
	for concurrent.Sleep(r.ctx, concurrent.UntilTick(max(r.cfg.ApplyTimeout/applyChecks, r.cfg.Tick))) {
		checks++
		if id := a.current(); id != last || id.Number == 0 {
			last, checks = id, 0
		} else if checks == applyChecks {
			a.stalled.Store(&id)
			r.log.Error("the state machine has not returned from a command; "+fsm.Remedy(id),
				"command", id.String(), "after", r.cfg.ApplyTimeout, "machine", r.machine.sm.Name)
		}
	}
}
