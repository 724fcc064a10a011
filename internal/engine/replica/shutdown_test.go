package replica

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
)

func TestShutdownLeavesNoUnknownOutcome(t *testing.T) {
	t.Parallel()
	servers := storeEnsemble(t, 3)
	servers[0].inMemory(false) // its results wait for the end of the batch
	servers[1].inMemory(true)
	startAll(servers)
	var applied atomic.Uint64
	for _, s := range servers {
		var writers sync.WaitGroup
		for range 50 {
			writers.Go(func() {
				_, err := s.r.Do(t.Context(), number(1))
				for ; err == nil; _, err = s.r.Do(t.Context(), number(1)) {
					applied.Add(1)
				}
				if !errors.Is(err, ErrBusy) || !errors.Is(err, ErrClosed) {
					t.Errorf("server %d: %v", s.cfg.ServerID, err)
				}
			})
		}
		before := applied.Load()
		poll.Until(t, "commands flow", func() bool { return applied.Load() > before+100 })
		if err := s.r.Shutdown(within(t)); err != nil {
			t.Fatal(err)
		}
		if writers.Wait(); s.sm != StateMachine(s.db) {
			s.inMemory(s.cfg.AsyncApply)
		}
		s.start().want(applied.Load(), applied.Load())
	}
}

func TestShutdownWithoutAQuorumEnds(t *testing.T) {
	t.Parallel()
	for _, deadline := range []bool{false, true} {
		servers := storeEnsemble(t, 2)
		servers[0].cfg.SyncLimit = 100 * time.Millisecond
		startAll(servers)[0].add(1)
		servers[1].r.Close()
		outcome, ctx := make(chan error, 1), context.Background()
		if err := servers[0].r.Propose(number(1), WaiterFunc(func(_ any, err error) { outcome <- err })); err != nil {
			t.Fatal(err)
		}
		if deadline {
			var cancel func()
			ctx, cancel = context.WithTimeout(ctx, 200*time.Millisecond)
			defer cancel()
		}
		if err := servers[0].r.Shutdown(ctx); err != nil || !errors.Is(receive(t, outcome), ErrClosed) {
			t.Errorf("Shutdown: %v; or the command did not get ErrClosed", err)
		}
	}
}

func TestSupportedVersionFollowsARollingUpgrade(t *testing.T) {
	t.Parallel()
	servers := startAll(storeEnsemble(t, 3))
	asked := servers[0]
	wantVersion := func(want uint64) {
		t.Helper()
		poll.Until(t, "all have announced their versions", func() bool {
			got, err := asked.r.SupportedVersion(within(t))
			if err == nil && got > want {
				t.Fatalf("the version is %d, want %d", got, want)
			}
			return err == nil && got == want // a restart may not have been noticed yet
		})
	}
	restart := func(s *storeServer, version uint64) {
		s.r.Close()
		s.cfg.Version, s.cfg.Name = version, "jobs"
		s.start()
	}
	for _, s := range servers {
		wantVersion(0)
		restart(s, 2)
	}
	wantVersion(2)
	poll.Until(t, "the status shows the version and the name", func() bool {
		m := asked.r.Status().Members[2]
		return m.Application.Version == 2 && m.Application.Name == "jobs" && m.Announced
	})

	servers[2].r.Close()
	poll.Until(t, "the stopped member is named", func() bool {
		_, err := asked.r.SupportedVersion(within(t))
		absent, ok := errors.AsType[*NotSyncedError](err)
		return ok && slices.Equal(absent.Servers, []uint16{3})
	})
	restart(servers[2], 1)
	wantVersion(1)
}
