package replica

import (
	"context"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/offline"
)

// Log reads up to MaxLogEntries entries of this member's log from index on, or from the first one that there is.
func (r *Replica) Log(ctx context.Context, index uint64, limit int) (offline.Log, error) {
	log := new(offline.Log) // the loop may write it after poll has given up
	err := r.poll(ctx, func() (err error) {
		if r.node == nil {
			return errNotFormed
		}
		log.Ensemble, log.Commit = r.dir.ID.ClusterID, min(r.node.Status().Commit, r.node.Logged())
		log.Entries, log.First, log.Last, err = node.ReadLog(r.dir.Log, index, max(1, min(limit, offline.MaxLogEntries)))
		return err
	})
	if err != nil {
		return offline.Log{}, err
	}
	return *log, nil
}
