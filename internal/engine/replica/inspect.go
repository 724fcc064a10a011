package replica

import (
	"context"

	"gopherwood/internal/engine/offline"
)

// Log reads up to MaxLogEntries entries of this member's log from index on, or from the first one that there is.
func (r *Replica) Log(ctx context.Context, index uint64, limit int) (offline.Log, error) {
	type answer struct {
		log offline.Log
		err error
	}
	limit = max(1, min(limit, offline.MaxLogEntries))
	a, err := ask(ctx, r, func() (a answer) {
		if r.node == nil {
			a.err = errNotFormed
			return a
		}
		a.log.Ensemble, a.log.Commit = r.dir.ID.ClusterID, min(r.node.Status().Commit, r.node.Logged())
		a.log.Entries, a.log.First, a.log.Last, a.err = r.node.Log(index, limit)
		return a
	})
	if err != nil {
		return offline.Log{}, err
	}
	return a.log, a.err
}
