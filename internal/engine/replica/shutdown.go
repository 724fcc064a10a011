package replica

import (
	"context"
	"errors"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// Shutdown stops the replica in order.
func (r *Replica) Shutdown(ctx context.Context) error {
	r.proposals.refuse(errShuttingDown)
	if len(r.Status().Members) > 1 {
		if err := r.TransferLeadership(ctx); err != nil && !errors.Is(err, ErrNotLeader) {
			r.log.Warn("leadership transfer failed; the other servers will elect a leader", "error", err)
		}
	}
	if !r.finishCommands(ctx) && !r.stopping() {
		r.log.Warn("stopping before all accepted commands were applied; their outcome is unknown")
	}
	return r.Close()
}

// finishCommands reports whether all commands have got their results.
func (r *Replica) finishCommands(ctx context.Context) bool {
	if r.proposals.idle() && !r.published.inBatch.Load() { // a batch may yet have to deliver its results
		return true
	}
	_, bounded := ctx.Deadline()
	for lastQuorum := time.Now(); bounded || time.Since(lastQuorum) < r.cfg.SyncLimit; {
		type state struct{ idle, quorum bool }
		s, err := ask(ctx, r, func() state {
			return state{r.proposals.idle(), r.node != nil && r.node.QuorumPresent()}
		})
		if err != nil || s.idle {
			return err == nil
		}
		if s.quorum {
			lastQuorum = time.Now()
		}
		concurrent.Sleep(ctx, r.cfg.Tick)
	}
	return false
}
