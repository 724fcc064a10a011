package replica

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"gopherwood/internal/engine/meter"
	"gopherwood/internal/platform/test/poll"
)

func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func TestUnsentCommandIsWithdrawn(t *testing.T) {
	servers := storeEnsemble(t, 3)
	giveUp := func(s *storeServer) {
		t.Helper()
		if _, err := s.r.Do(briefly(t), number(100)); !errors.Is(err, ErrBusy) || !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrOutcomeUnknown) {
			t.Fatalf("Do: %v", err)
		}
	}
	s := servers[0].start()
	giveUp(s) // before the ensemble is formed
	servers[1].start()
	servers[2].start()
	s.add(1)
	servers[1].r.Close()
	servers[2].r.Close()
	poll.Until(t, "there is no leader", func() bool { return s.r.Status().Leadership.Leader == 0 })
	giveUp(s)
	if err := s.r.Propose(number(2), nil); err != nil {
		t.Fatal(err)
	}
	giveUp(s)
	poll.Until(t, "only one is pending", func() bool { return s.r.Status().Pending == 1 })
	servers[1].start()
	s.want(3, 2)
	poll.Until(t, "no bytes count as in flight", func() bool {
		s.r.proposals.mu.Lock()
		defer s.r.proposals.mu.Unlock()
		return s.r.proposals.window == 0
	})
}

func TestTermEndsWhileTheLoopHangs(t *testing.T) {
	servers := startInMemory(storeEnsemble(t, 3))
	leaderFirst(t, servers)
	s := servers[0]
	term := receive(t, s.r.Terms())
	s.db.applying.shut(t)
	if err := s.r.Propose(number(1), nil); err != nil {
		t.Fatal(err)
	}
	s.db.applying.await(t)
	receive(t, term.Context().Done())
	if s.r.Status().Leadership.Mine {
		t.Error("its status says that it leads")
	}
	leaderFirst(t, servers[1:])
	s.db.applying.open()
	s.want(1, 1)
	select {
	case again := <-s.r.Terms():
		if again.Number == term.Number {
			t.Error("a replaced leader has got its term again")
		}
	default:
	}
}

func TestTermResumesIfNobodyTookOver(t *testing.T) {
	servers := startInMemory(storeEnsemble(t, 3))
	leaderFirst(t, servers)
	r := servers[0].r
	term := receive(t, r.Terms())
	r.terms.expire()
	receive(t, term.Context().Done())
	if again := receive(t, r.Terms()); again.Number < term.Number {
		t.Errorf("term %d follows %d", again.Number, term.Number)
	}
}

// What was acknowledged longer ago than Staleness says is visible.
func TestStaleness(t *testing.T) {
	servers := storeEnsemble(t, 3)
	if d := servers[0].start().r.Staleness(); d != math.MaxInt64 {
		t.Errorf("before it has caught up: %v", d)
	}
	servers[1].start()
	servers[2].start()
	leaderFirst(t, servers)
	s := servers[1]
	isFreshAsOf := func(at time.Time) bool { elapsed := time.Since(at); return s.r.Staleness() < elapsed }
	s.db.applying.shut(t)
	servers[0].add(1)
	acknowledged := time.Now()
	s.db.applying.await(t)
	poll.Until(t, "the leader is fresher", func() bool { return servers[0].r.Staleness() < time.Since(acknowledged)/2 })
	if isFreshAsOf(acknowledged) {
		t.Error("it is fresh without the command")
	}
	s.db.applying.open()
	poll.Until(t, "it has caught up", func() bool { return isFreshAsOf(acknowledged) })
	if s.db.get().count != 1 {
		t.Error("the command is not visible")
	}
	servers[0].r.Close()
	servers[2].r.Close()
	alone := time.Now()
	poll.Until(t, "there is no leader", func() bool { return s.r.Status().Leadership.Leader == 0 })
	if isFreshAsOf(alone) {
		t.Error("it is fresh without a quorum")
	}
}

func TestMetrics(t *testing.T) {
	s := storeEnsemble(t, 1)[0].start()
	s.add(1, 2, 3)
	s.want(6, 3)
	if err := s.r.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	m, _ := s.r.Meters()
	count := func(h *meter.Recorder) uint64 {
		counts, _ := h.Read()
		return counts[len(counts)-1]
	}
	poll.Until(t, "all commands are counted", func() bool { return count(&m.Command) == 3 })
	commands, seconds := m.Command.Read()
	if m.Elections.Load() != 1 || count(&m.Sync) != 1 || count(&m.Apply) != 3 || count(&m.LogWrite) < 3 ||
		seconds == 0 || commands[len(meter.BucketLimits)-1] != 3 {
		t.Errorf("%+v", m)
	}
}

func TestPreferredServerLeads(t *testing.T) {
	servers := storeEnsemble(t, 3)
	for i, s := range servers {
		s.cfg.Priority = i - 1
	}
	leads := func(s *storeServer) func() bool { return func() bool { return s.r.Status().Leadership.Mine } }
	poll.Until(t, "the highest priority leads", leads(startInMemory(servers)[2]))
	servers[2].r.Close()
	poll.Until(t, "the next leads", leads(servers[1]))
	poll.Until(t, "the highest leads again", leads(servers[2].inMemory(false).start()))
}
