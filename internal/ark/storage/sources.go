package storage

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// The last serving replica of a chain conducts the resync of a new one, but all serving replicas send the data. Equal
// versions have equal data, so the protocol does not notice who has.

// sources spreads the copies of one move over the replicas. One that is faster gets more of them.
type sources struct {
	room *semaphore.Weighted

	mu       sync.Mutex
	inFlight map[topology.TargetID]int
}

func newSources() *sources {
	return &sources{room: semaphore.NewWeighted(copiesPerMove), inFlight: make(map[topology.TargetID]int)}
}

// acquire waits for room, and returns the candidate with the fewest copies in flight. The caller must release it.
func (s *sources) acquire(ctx context.Context, candidates []topology.Member) (best topology.TargetID, ok bool) {
	if len(candidates) == 0 || s.room.Acquire(ctx, 1) != nil {
		return 0, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, i := range rand.Perm(len(candidates)) {
		if t := candidates[i].Target; best == 0 || s.inFlight[t] < s.inFlight[best] {
			best = t
		}
	}
	s.inFlight[best]++
	return best, true
}

func (s *sources) release(t topology.TargetID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inFlight[t]--; s.inFlight[t] == 0 {
		delete(s.inFlight, t)
	}
	s.room.Release(1)
}

// delegate has another replica send a copy, and reports whether that has worked. The other replica bounds the time.
func (o stored) delegate(source topology.TargetID) bool {
	s := o.t.s
	link := s.cfg.Router.Background(source.Slot().Server())
	if link == nil || link.Suspect() || !s.delegated.TryAcquire(1) {
		return false
	}
	defer s.delegated.Release(1)
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	defer context.AfterFunc(s.cfg.Router.WhileServing(source), cancel)()
	q := &wire.CopyRequest{Source: source, Message: *o.m, Healing: o.healing}
	q.WaitMs = time.Until(o.deadline).Milliseconds()
	_, err := link.Call(ctx, wire.KindCopy, q, nil, nil, nil)
	return err == nil
}

// serveCopy is the other side of stored.delegate.
func (s *Server) serveCopy(r *wire.Request, q *wire.CopyRequest) error {
	m := &q.Message
	if err := check(m.Chunk, 0, 0); err != nil {
		return err
	}
	t, link := s.targets.usable(q.Source), s.cfg.Router.Background(m.To.Slot().Server())
	if t == nil || link == nil || m.Kind != chain.Copy || m.To.Chain() != q.Source.Chain() {
		return errNoReplica(q.Source)
	}
	s.tasks.Go(func() {
		ctx := wire.WithIdleTimeout(s.ctx, callTimeout)
		defer ctx.Cancel()
		defer t.track(m, ctx)()
		deadline := time.Now().Add(time.Duration(q.WaitMs) * time.Millisecond)
		if (stored{t: t, link: link, m: m, deadline: deadline, moves: true, healing: q.Healing}).send(ctx) {
			r.Reply(nil, nil, nil)
		} else {
			r.Refuse(wire.Refused(wire.NotReady, "this replica could not send the chunk"))
		}
	})
	return nil
}
