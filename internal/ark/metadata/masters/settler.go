package masters

import (
	"context"
	"sync"
	"time"

	"gopherwood/internal/ark/common/settle"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// settler settles the files that no client will: those of dead writers, and those whose truncation was interrupted.
type settler struct {
	*peers
	l *leader
}

func (s settler) run(ctx context.Context) {
	for concurrent.Sleep(ctx, settleEvery) {
		for from := namespace.Inode(0); ctx.Err() == nil && !s.l.rolledBack.Load(); {
			v := s.state.read()
			files := v.contentsAt(0).Unsettled(from, maxParallelSettles)
			if v.release(); len(files) == 0 || s.state.Err() != nil {
				break
			}
			var all sync.WaitGroup
			for _, a := range files {
				all.Go(func() { s.settle(ctx, a) })
			}
			all.Wait()
			from = files[len(files)-1].ID + 1
		}
	}
}

func (s settler) settle(ctx context.Context, a namespace.Attr) {
	if a.Recover == 0 && s.state.clock.now().Sub(time.UnixMilli(a.Changed)).Abs() < trimGrace {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	if _, err := settle.Step(ctx, s, a); err != nil {
		s.l.m.cfg.Logger.Debug("a truncation or a length recovery is delayed", "inode", a.ID, "err", err)
	}
}

// Cluster implements settle.Backend.
func (s settler) Cluster() topology.Cluster {
	f, _ := s.state.currentCluster()
	return f
}

// Do implements settle.Backend.
func (s settler) Do(ctx context.Context, c *wire.Command) (*wire.Result, error) {
	return s.l.call(ctx, c)
}
