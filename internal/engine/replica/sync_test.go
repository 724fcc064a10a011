package replica

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"gopherwood/internal/platform/vfs/vfstest"
)

// batchCounter counts the batches of a sum.
type batchCounter struct {
	sum
	batches atomic.Int64
}

func (c *batchCounter) BeginBatch() { c.batches.Add(1) }
func (c *batchCounter) EndBatch()   {}

// A batch would wait for the state machine's readers.
func TestSyncBeginsNoBatch(t *testing.T) {
	t.Parallel()
	for _, async := range []bool{false, true} {
		s, sm := storeEnsemble(t, 1)[0].inMemory(async), &batchCounter{}
		s.sm = sm
		s.start().add(1)
		before := sm.batches.Load()
		if err := s.r.Sync(within(t)); err != nil {
			t.Fatal(err)
		}
		if got := sm.batches.Load() - before; got != 0 {
			t.Errorf("AsyncApply %v: Sync began %d batches", async, got)
		}
	}
}

func TestSyncDoesNotWaitForLaterCommits(t *testing.T) {
	t.Parallel()
	s, disk := storeEnsemble(t, 1)[0], &stallingDisk{Mem: vfstest.NewMem(1)}
	s.cfg.FS = disk
	s.start().add(1)
	disk.appending.shut(t)
	if err := s.r.Propose(number(2), nil); err != nil {
		t.Fatal(err)
	}
	disk.appending.await(t)
	if err := s.r.Sync(within(t)); err != nil {
		t.Errorf("beside a command that was not committed before it: %v", err)
	}
	disk.appending.open()
	s.want(3, 2)
}

func TestSyncProposalsWaitsForThem(t *testing.T) {
	t.Parallel()
	s := ensemble(t, 1)[0]
	for i := range uint64(100) {
		if err := errors.Join(s.r.Propose(number(1), nil), s.r.SyncProposals(within(t))); err != nil {
			t.Fatal(err)
		}
		if _, count := s.sm.get(); count != i+1 {
			t.Fatalf("%d of %d commands are applied", count, i+1)
		}
	}
}

func TestAbandonedSyncsHoldNothing(t *testing.T) {
	t.Parallel()
	servers := storeEnsemble(t, 2)
	s := servers[0].start()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range maxEarlyBarriers + 1 {
		if err := s.r.Sync(ended); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	told := make(chan error, 1)
	s.r.Barrier(WaiterFunc(func(_ any, err error) { told <- err }))
	servers[1].start()
	if err := receive(t, told); err != nil {
		t.Errorf("Barrier: %v", err)
	}
	s.want(0, 0)
}

func TestSyncAfterManyRoundsWithoutQuorum(t *testing.T) {
	t.Parallel()
	servers := storeEnsemble(t, 2)
	s, other := servers[0].start(), servers[1].start()
	s.add(1)
	if err := other.r.Close(); err != nil {
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	var started int
	for range 2 * maxSyncRounds {
		if err := s.r.Sync(ended); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		var err error
		started, err = ask(within(t), s.r, func() int { return len(s.r.freshness.started) })
		if err != nil {
			t.Fatal(err)
		}
	}
	if started != maxSyncRounds {
		t.Fatalf("%d rounds wait, want %d", started, maxSyncRounds)
	}
	synced := make(chan error, 1)
	go func() { synced <- s.r.Sync(within(t)) }()
	other.start()
	if err := receive(t, synced); err != nil {
		t.Errorf("once there is a quorum: %v", err)
	}
}

// drain waits until r has applied what was committed anywhere, and its own commands.
func drain(t *testing.T, r *Replica) error {
	t.Helper()
	return r.SyncProposals(within(t))
}
