package replica

import (
	"context"
	"errors"
	"testing"

	"gopherwood/internal/platform/test/poll"
)

// fill blocks Apply, and leaves room for small commands but for none of 3 MiB.
func (s *storeServer) fill() {
	s.t.Helper()
	s.add(0)
	s.db.applying.shut(s.t)
	for range 2 {
		if err := s.r.Propose(padded(0, 3<<20), nil); err != nil {
			s.t.Fatal(err)
		}
	}
}

// queueUp calls Do, and returns once that waits for room. The channel gets its result or its error.
func (s *storeServer) queueUp(ctx context.Context, command []byte) <-chan any {
	s.t.Helper()
	waiting := func() int {
		s.r.proposals.mu.Lock()
		defer s.r.proposals.mu.Unlock()
		return s.r.proposals.waiting.Len()
	}
	before, done := waiting(), make(chan any, 1)
	go func() {
		result, err := s.r.Do(ctx, command)
		if err != nil {
			result = err
		}
		done <- result
	}()
	poll.Until(s.t, "the command waits for room", func() bool { return waiting() > before })
	return done
}

func padded(n uint64, bytes int) []byte { return append(number(n), make([]byte, bytes)...) }

func TestRoomIsGrantedInOrder(t *testing.T) {
	t.Parallel()
	servers := storeEnsemble(t, 3)
	for _, s := range servers {
		s.start()
	}
	leaderFirst(t, servers)
	for i, s := range servers[:2] {
		s.fill()
		large := s.queueUp(t.Context(), padded(1, 3<<20))
		small := s.queueUp(t.Context(), number(10))
		s.db.applying.open()
		before := uint64(11 * i)
		if first, second := receive(t, large), receive(t, small); first != before+1 || second != before+11 {
			t.Errorf("member %d: the large command got %v, and the later small one %v", i, first, second)
		}
	}
}

func TestCallerThatGivesUpLeavesTheQueue(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.fill()
	ctx, giveUp := context.WithCancel(t.Context())
	large := s.queueUp(ctx, padded(1, 3<<20))
	s.queueUp(t.Context(), number(10))
	giveUp()
	if err, _ := receive(t, large).(error); !errors.Is(err, ErrBusy) {
		t.Errorf("the large command got %v", err)
	}
	poll.Until(t, "the small command is proposed", func() bool {
		s.r.proposals.mu.Lock()
		defer s.r.proposals.mu.Unlock()
		return s.r.proposals.count == 4
	})
	last := []<-chan any{s.queueUp(t.Context(), padded(1, 3<<20)), s.queueUp(t.Context(), number(10))}
	s.r.proposals.refuse(errShuttingDown)
	for _, done := range last {
		if err, _ := receive(t, done).(error); !errors.Is(err, ErrClosed) {
			t.Errorf("at a shutdown, a waiting command got %v", err)
		}
	}
}

func TestTryProposeOvertakesWithinALimit(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.fill()
	s.queueUp(t.Context(), padded(1, 3<<20))
	taken, command := 0, padded(0, 1000)
	for s.r.TryPropose(command, nil) == nil {
		taken += len(command)
	}
	if taken == 0 || taken > maxOvertakingBytes+len(command) {
		t.Errorf("%d bytes have overtaken the waiting command", taken)
	}
}

func TestALargeTryProposeOvertakesOnce(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.fill()
	s.queueUp(t.Context(), padded(1, 3<<20))
	if err := s.r.TryPropose(padded(0, maxOvertakingBytes), nil); err != nil {
		t.Errorf("the first command got %v", err)
	}
	if err := s.r.TryPropose(number(0), nil); !errors.Is(err, ErrBusy) {
		t.Errorf("the second command got %v", err)
	}
}
