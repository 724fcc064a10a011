package fsck

import (
	"context"
	"errors"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/test/virtualtime"
)

// TestQuarantineOfRemovedFile: a removed file can stay open indefinitely, and its quarantined chunks block moves.
func TestQuarantineOfRemovedFile(t *testing.T) {
	f := newFake(t)
	f.store(f.file("removed", 100, 0), 0, chain.Listed{Quarantined: 1, Version: chain.Version{Seq: 9}}, 1)
	if err := f.Names.Remove(0, namespace.Root, "removed", false); err != nil {
		t.Fatal(err)
	}
	if r := f.run(Options{}); f.released != 0 || r.Summary.Quarantined != 1 {
		t.Errorf("without consent: %d released, %+v", f.released, r.Summary)
	}
	if r := f.run(Options{DeleteOrphans: true}); f.released != 1 || r.Summary.Quarantined != 0 || f.purged != nil {
		t.Errorf("%d released, %v purged, %+v", f.released, f.purged, r.Summary)
	}
}

// slowWrites is a cluster whose check is cancelled as soon as it begins to write.
type slowWrites struct {
	*fake
	cancel   context.CancelFunc
	duration time.Duration
}

func (s slowWrites) Call(
	ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte,
) (int, error) {
	if k == wire.KindWrite {
		s.cancel()
		if !concurrent.Sleep(ctx, s.duration) {
			return 0, ctx.Err()
		}
	}
	return s.fake.Call(ctx, t, k, v, data, answer, into)
}

// TestCancelledSalvage: an operator's check cancels the one in the background, and begins as soon as that returns.
// It would report a chunk that is still on its way along the chain as degraded.
func TestCancelledSalvage(t *testing.T) {
	for duration, want := range map[time.Duration]int{writeGrace / 2: 1, 2 * writeGrace: 0} {
		virtualtime.Test(t, func(t *testing.T) {
			f := newFake(t)
			f.store(f.put("lost", 100), 0, chain.Listed{Quarantined: 1, Version: chain.Version{Seq: 9}}, 1)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			r, err := Run(ctx, slowWrites{f, cancel, duration}, f.View, Options{})
			if !errors.Is(err, context.Canceled) || f.written != want || r.Summary.Salvaged != int64(want) {
				t.Errorf("a write of %v: %d written, %+v, %v", duration, f.written, r.Summary, err)
			}
		})
	}
}
