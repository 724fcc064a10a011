package replica

import (
	"errors"
	"sync/atomic"

	"gopherwood/internal/engine/node"
)

// applier is the goroutine that calls the state machine with Config.AsyncApply. It implements node.Applier for the loop.
type applier struct {
	r        *Replica
	jobs     chan *node.Job // the node starts one at a time
	progress atomic.Uint64  // commands begun, and writes of an export that a member waits for
	seen     uint64         // progress at the last tick; the loop's
	exporter
}

func newApplier(r *Replica) *applier {
	return &applier{r: r, jobs: make(chan *node.Job, 1), exporter: exporter{r: r}}
}

func (a *applier) Apply(j *node.Job) { a.jobs <- j }

func (a *applier) LeaderChanged(l node.Leadership) { a.r.leaderChanged(l) }

func (a *applier) CancelViews() { a.r.viewEpoch.Add(1) }

// tick tells the node whether the state machine has moved on. Loop goroutine.
func (a *applier) tick() {
	if now := a.progress.Load(); now != a.seen {
		a.seen = now
		a.r.node.ApplyProgressed()
	}
}

// run does the jobs until the replica stops.
func (a *applier) run() {
	r := a.r
	for {
		select {
		case j := <-a.jobs:
			if err := a.runJob(j); err != nil {
				if r.ctx.Err() == nil || !errors.Is(err, ErrClosed) {
					r.fatal(err)
				}
				return
			}
			r.call(func() {
				r.node.ApplyDone(j)
				r.progress.applied(r)
			}, nil)
		case <-r.ctx.Done():
			return
		}
	}
}

func (a *applier) runJob(j *node.Job) (err error) {
	defer a.r.machine.guard(&err)
	return j.Run(func() bool {
		a.progress.Add(1)
		return !a.r.stopping()
	})
}
