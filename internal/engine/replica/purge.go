package replica

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gopherwood/internal/engine/raftlog"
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
	r.call(func() { r.tasks.Go(func() { done <- purge{r, r.dir.Log}.run(ctx) }) }, func() { done <- ErrClosed })
	if err := <-done; err != nil {
		return fmt.Errorf("replica: the purge is incomplete: %w", err)
	}
	if copies := r.dir.Copies(); len(copies) > 0 {
		return fmt.Errorf("replica: the log was purged, but %w: delete %s", ErrCopiesLeft, strings.Join(copies, " and "))
	}
	return nil
}

// purge takes the steps that package raftlog describes. It is one of the replica's tasks, so the log stays open.
type purge struct {
	r   *Replica
	log *raftlog.Log
}

func (p purge) run(ctx context.Context) error {
	end, err := p.log.BeginPurge()
	if err != nil {
		return err
	}
	defer end()
	segment, err := p.roll(ctx)
	if err != nil {
		return err
	}
	for {
		if err := p.r.Snapshot(ctx); err != nil {
			return err
		}
		dropped, err := ask(ctx, p.r, func() bool { return p.log.DropBefore(segment) })
		if err != nil {
			return err
		}
		if dropped {
			return p.log.FinishPurge(segment)
		}
		time.Sleep(p.r.cfg.Tick) // the last entries before the roll may not be committed yet
	}
}

// rolled is the outcome of raftlog.Writer.Roll.
type rolled struct {
	segment uint64
	err     error
}

func (p purge) roll(ctx context.Context) (segment uint64, err error) {
	select {
	case o := <-p.r.writer.requestRoll():
		return o.segment, o.err
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-p.r.ctx.Done():
		return 0, ErrClosed
	}
}
