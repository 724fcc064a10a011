package leader

import (
	"context"
	"time"

	"gopherwood/internal/ark/common/settle"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// settler settles the files that no client will: those of dead writers, and those whose truncation was interrupted.
type settler struct{ *term }

func (s settler) run(ctx context.Context) {
	for concurrent.Sleep(ctx, settleEvery) {
		for from := namespace.Inode(0); ctx.Err() == nil && !s.rolledBack.Load(); {
			v := s.state.Read()
			files := v.Contents().Unsettled(from, maxParallelSettles)
			v.Release()
			if len(files) == 0 || s.state.Err() != nil {
				break
			}
			concurrent.Each(len(files), maxParallelSettles, func(i int) { s.settle(ctx, files[i]) })
			from = files[len(files)-1].ID + 1
		}
	}
}

func (s settler) settle(ctx context.Context, a namespace.Attr) {
	if a.Recover == 0 && s.state.Clock().Now().Sub(time.UnixMilli(a.Changed)).Abs() < trimGrace {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	if _, err := settle.Step(ctx, s, a); err != nil {
		s.log.Debug("a truncation or a length recovery is delayed", "inode", a.ID, "err", err)
	}
}
