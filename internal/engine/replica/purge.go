package replica

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// ErrCopiesLeft says that PurgeLog has done its part, and that the data directory has other copies of the log.
var ErrCopiesLeft = errors.New("data that was set aside may still hold old values")

// PurgeLog removes from this member's log and snapshots all that was overwritten or deleted before the call, as for a
// leaked secret.
func (r *Replica) PurgeLog(ctx context.Context) error {
	if err := r.Sync(ctx); err != nil {
		return fmt.Errorf("replica: nothing was purged: %w", err)
	}
	done := make(chan error, 1)
	r.call(func() { r.tasks.Go(func() { done <- r.purge(ctx) }) }, func() { done <- ErrClosed })
	if err := <-done; err != nil {
		return fmt.Errorf("replica: the purge is incomplete: %w", err)
	}
	if copies := r.dir.Copies(); len(copies) > 0 {
		return fmt.Errorf("replica: the log was purged, but %w: delete %s", ErrCopiesLeft, strings.Join(copies, " and "))
	}
	return nil
}

// purge takes the steps that package raftlog describes. It is one of the replica's tasks, so the log stays open.
func (r *Replica) purge(ctx context.Context) error {
	end, err := r.dir.Log.BeginPurge()
	if err != nil {
		return err
	}
	defer end()
	var roll rolled
	select {
	case roll = <-r.writer.requestRoll():
	case <-ctx.Done():
		return ctx.Err()
	case <-r.ctx.Done():
		return ErrClosed
	}
	if roll.err != nil {
		return roll.err
	}
	for {
		if err := r.Snapshot(ctx); err != nil {
			return err
		}
		dropped, err := ask(ctx, r, func() bool { return r.dir.Log.DropBefore(roll.segment) })
		if err != nil {
			return err
		}
		if dropped {
			return r.dir.Log.FinishPurge(roll.segment)
		}
		time.Sleep(r.cfg.Tick) // the last entries before the roll may not be committed yet
	}
}

// rolled is the outcome of raftlog.Writer.Roll.
type rolled struct {
	segment uint64
	err     error
}
