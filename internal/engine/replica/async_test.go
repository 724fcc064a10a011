package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/platform/test/poll"
)

// inEachMode runs a test with a state machine on the loop, one beside it, and a Durable one.
func inEachMode(t *testing.T, test func(t *testing.T, servers func(n int) []*storeServer)) {
	t.Parallel()
	for _, mode := range []string{"loop", "async", "durable"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			test(t, func(n int) []*storeServer {
				servers := storeEnsemble(t, n)
				for _, s := range servers {
					if mode != "durable" {
						s.inMemory(mode == "async")
					}
					s.start()
				}
				return servers
			})
		})
	}
}

func TestDoAndSyncReturnAfterTheBatch(t *testing.T) {
	inEachMode(t, func(t *testing.T, servers func(int) []*storeServer) {
		s := servers(1)[0]
		s.add(1)
		if got := s.db.get().total; got != 1 {
			t.Errorf("after Do the sum is %d", got)
		}
		// A waiter that comes later in the same batch sees whether Do was released before its end.
		first, released := newWaiter(s.r), make(chan bool, 1)
		resume := s.holdLoop()
		s.r.Propose(number(2), first)
		s.r.Propose(number(4), WaiterFunc(func(any, error) { released <- len(first.ch) > 0 }))
		if resume(); receive(t, released) {
			t.Error("Do was released in the middle of a batch")
		}
		if o := receive(t, first.ch); o.result != uint64(3) || s.db.get().total != 7 {
			t.Errorf("Do has returned %v, and the sum is %d", o, s.db.get().total)
		}
	})
}

func TestDoWithAnEndedContextProposesNothing(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.r.Do(ctx, number(1)); !errors.Is(err, ErrBusy) || !errors.Is(err, context.Canceled) || errors.Is(err, ErrOutcomeUnknown) {
		t.Error(err)
	}
	s.want(0, 0)
}

func TestPromisesDuringALongApply(t *testing.T) {
	inEachMode(t, func(t *testing.T, servers func(int) []*storeServer) {
		s := servers(1)[0]
		s.add(1)
		term := receive(t, s.r.Terms())
		s.db.applying.shut(t)
		outcomes := make(chan error, 101)
		for range 100 {
			s.r.Propose(number(1), WaiterFunc(func(_ any, err error) { outcomes <- err }))
		}
		s.db.applying.await(t)
		if st := s.r.Status(); st.Role != "leader" || !st.Leadership.Mine || st.Applied < 3 || len(st.Members) != 1 {
			t.Errorf("status: %+v", st)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := s.r.Sync(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Sync: %v", err)
		}

		doing, closed := make(chan error, 1), make(chan error, 1)
		go func() { _, err := s.r.Do(t.Context(), number(1)); doing <- err }()
		go func() { closed <- s.r.Close() }()
		receive(t, term.Context().Done())
		if err := receive(t, doing); !errors.Is(err, ErrClosed) {
			t.Errorf("Do: %v", err)
		}
		if len(closed) > 0 {
			t.Error("Close has returned during Apply")
		}
		s.db.applying.open()
		receive(t, closed)
		if applies := s.db.applies.Load(); applies != 2 || len(outcomes) != 100 {
			t.Fatalf("%d calls of Apply, and %d of 100 waiters were told", applies, len(outcomes))
		}
		if first, second := <-outcomes, <-outcomes; first != nil || !errors.Is(second, ErrClosed) {
			t.Errorf("the first waiters got %v and %v", first, second)
		}
	})
}

func TestPromisesDuringALongRestoreAtTheStart(t *testing.T) {
	t.Parallel()
	servers := storeEnsemble(t, 3)
	for _, s := range servers {
		s.inMemory(false).cfg.Tick = 10 * time.Millisecond
		s.start()
	}
	leaderFirst(t, servers)
	loading, ready := servers[1], servers[2]
	if ready.cfg.ServerID < loading.cfg.ServerID { // ties go to the lower id
		loading, ready = ready, loading
	}
	loading.add(1)
	ready.want(1, 1) // the other two may have committed before it has bootstrapped
	loading.snapshot()
	loading.r.Close()
	loading.inMemory(false).db.restoring.shut(t)
	loading.start().db.restoring.await(t)
	if st, p := loading.r.Status(), loading.r.Progress(); st.Role != "loading" || st.RaftID == 0 || st.Ensemble == 0 || p.Phase != meter.Loading {
		t.Errorf("%+v, %+v", st, p)
	}
	two := []*storeServer{servers[0], ready}
	leaderFirst(t, two)
	if err := two[0].r.TransferLeadership(within(t)); err != nil && !errors.Is(err, ErrNotLeader) {
		t.Error(err)
	}
	loading.db.restoring.open()
	loading.want(1, 1)
}

func TestBlockedFollowersHoldUpNobody(t *testing.T) {
	t.Parallel()
	servers := storeEnsemble(t, 3)
	for _, s := range servers {
		s.inMemory(true).start()
	}
	leaderFirst(t, servers)
	for _, s := range servers[1:] {
		s.db.applying.shut(t)
	}
	servers[0].add(1)
	for _, s := range servers[1:] {
		s.db.applying.await(t)
	}
	servers[0].add(2, 3)
	servers[0].want(6, 3)
	for _, s := range servers[1:] {
		if st := s.r.Status(); st.Commands != 0 {
			t.Errorf("a blocked follower has applied %d commands", st.Commands)
		}
		s.db.applying.open()
		s.want(6, 3)
	}
}

func TestHungLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	servers := storeEnsemble(t, 3)
	for _, s := range servers {
		s.cfg.ApplyTimeout = 200 * time.Millisecond
		s.start()
	}
	leaderFirst(t, servers)
	hung := servers[0]
	term := receive(t, hung.r.Terms())
	hung.db.applying.shut(t)
	servers[1].add(1)
	receive(t, term.Context().Done())
	leaderFirst(t, servers[1:])
	poll.Until(t, "the status says that it hangs", func() bool { return hung.r.Status().Stalled })
	servers[2].add(2)
	hung.db.applying.open()
	hung.want(3, 2)
	poll.Until(t, "the status says that it works", func() bool { return !hung.r.Status().Stalled })
}

func TestSlowStateMachineHoldsUpPropose(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.add(0)
	s.db.applying.shut(t)
	command, taken := append(number(1), make([]byte, 1<<20)...), uint64(0)
	for ; s.r.TryPropose(command, nil) == nil; taken++ {
		if taken > 8 {
			t.Fatal("more than 8 MiB are in flight")
		}
	}
	s.db.applying.await(t)
	if err := s.r.TryPropose(command, nil); !errors.Is(err, ErrBusy) {
		t.Errorf("with a full queue: %v", err)
	}
	s.db.applying.open()
	s.want(taken, taken+1)
}

// An Apply may wait for a view to be closed, as a bbolt commit does that grows the file.
func TestViewIsClosedWhileApplyWaits(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].inMemory(true).start()
	s.add(1)
	s.db.writing.shut(t)
	var snapshot sync.WaitGroup
	snapshot.Go(func() { s.r.Snapshot(within(t)) })
	s.db.writing.await(t)
	s.db.applying.shut(t)
	s.r.Propose(number(2), nil)
	s.db.applying.await(t)
	s.db.writing.open()
	poll.Until(t, "the view is closed", func() bool { return s.db.openViews.Load() == 0 })
	s.db.applying.open()
	snapshot.Wait()
	s.r.Close()
	s.inMemory(true).start().want(3, 2)
}

func TestCloseClosesViews(t *testing.T) {
	inEachMode(t, func(t *testing.T, servers func(int) []*storeServer) {
		s := servers(1)[0]
		s.add(1)
		s.db.writing.shut(t)
		backup, closed := make(chan error, 1), make(chan error, 1)
		go func() { _, err := s.r.Backup(t.Context(), t.Output()); backup <- err }()
		s.db.writing.await(t)
		go func() { closed <- s.r.Close() }()
		if err := receive(t, backup); !errors.Is(err, ErrClosed) {
			t.Errorf("Backup: %v", err)
		}
		s.db.writing.open()
		if receive(t, closed); s.db.openViews.Load() != 0 {
			t.Error("a view is still open")
		}
	})
}

func TestWaitersKeepTheirOrder(t *testing.T) {
	inEachMode(t, func(t *testing.T, servers func(int) []*storeServer) {
		s := servers(3)[0]
		const count = 300
		told := make(chan string, 2*count)
		for i := range count {
			s.r.Propose(number(1), WaiterFunc(func(result any, err error) { told <- fmt.Sprint(result, err) }))
			s.r.Barrier(WaiterFunc(func(_ any, err error) { told <- fmt.Sprint("barrier ", i+1, err) }))
		}
		for i := range count {
			if got, want := receive(t, told)+", "+receive(t, told), fmt.Sprintf("%d <nil>, barrier %[1]d <nil>", i+1); got != want {
				t.Fatalf("%s, want %s", got, want)
			}
		}
	})
}

func TestAsyncPanicNamesTheCommand(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.add(1)
	if _, err := s.r.Do(within(t), nil); !errors.Is(err, ErrClosed) { // too short for Apply
		t.Error(err)
	}
	if e, ok := errors.AsType[*fsm.Error](s.r.Err()); !ok || e.Method != "Apply" || e.Index < 4 {
		t.Error(s.r.Err())
	}
}
