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
	progress atomic.Uint64  // commands and jobs begun
	*exporter

	// Owned by the loop.
	seen, seenWrites uint64 // progress and exporter.writes at the last tick
	excusedTicks     int    // since the last progress, in which only an export has moved
}

func (a *applier) Apply(j *node.Job) { a.jobs <- j }

func (a *applier) LeaderChanged(l node.Leadership) { a.r.leaderChanged(l) }

func (a *applier) CancelViews() { a.r.viewEpoch.Add(1) }

// tick tells the node whether the state machine has moved on. Loop goroutine.
func (a *applier) tick() {
	progress, writes := a.progress.Load(), a.writes.Load()
	switch {
	case progress != a.seen:
		a.excusedTicks = 0
	case writes == a.seenWrites:
		return
	default:
		a.excusedTicks++
		if a.excusedTicks == a.r.cfg.applyTimeoutTicks() {
			a.r.log.Warn("the state machine is blocked while its state is exported for another member, and writes wait until that ends; " +
				"make sure that an open View does not block Apply or Commit")
		}
	}
	a.seen, a.seenWrites = progress, writes
	a.r.node.ApplyProgressed()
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
				r.noteReplayed()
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
