package cutover

import (
	"context"
	"errors"
	"net/url"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/concurrent"
)

// condition is something to wait for in the leader's status.
type condition func(*adminserver.Migration) bool

// leaderStatus is the leader's status. It waits out an election.
func (m *Migration) leaderStatus(ctx context.Context) (*adminserver.Migration, error) {
	s, err := m.Ensemble.Status(ctx)
	if err == nil && !s.Leads {
		return m.awaitFor(ctx, electionWait, func(*adminserver.Migration) bool { return true })
	}
	return s, err
}

// await polls until the leader's status meets a condition. If the context ends first, it returns the last status that
// it has seen, or nil, and the context's error.
func (m *Migration) await(ctx context.Context, done condition) (last *adminserver.Migration, err error) {
	for {
		if s, err := m.Ensemble.Status(ctx); err == nil && s.Leads {
			if last = s; done(s) {
				return s, nil
			}
		}
		if !concurrent.Sleep(ctx, pollInterval) {
			return last, ctx.Err()
		}
	}
}

// awaitFor is await for at most d. The status that it returns then does not meet the condition.
func (m *Migration) awaitFor(ctx context.Context, d time.Duration, done condition) (*adminserver.Migration, error) {
	for until := time.Now().Add(d); ; {
		s, err := m.Ensemble.Status(ctx)
		late := time.Now().After(until)
		switch {
		case err == nil && s.Leads && (done(s) || late):
			return s, nil
		case err == nil && !s.Leads && late && time.Since(until) > electionWait-d:
			return nil, finalf("%w", ErrNoLeader)
		case err != nil && late:
			return nil, err
		case !concurrent.Sleep(ctx, pollInterval):
			return nil, ctx.Err()
		}
	}
}

// step takes a step. If that fails, for example with a lost reply, the status decides whether it was taken.
func (m *Migration) step(ctx context.Context, name string, query url.Values, taken condition) (*adminserver.Migration, error) {
	s, err := m.Ensemble.Step(ctx, name, query)
	if err == nil {
		return s, nil
	}
	if s, unknown := m.settle(ctx); unknown == nil && taken(s) {
		return s, nil
	}
	return nil, err
}

// settle is the leader's status once no cutover by stopping is under way. Starting ZooKeeper's servers before that could
// cause split brain.
func (m *Migration) settle(ctx context.Context) (*adminserver.Migration, error) {
	s, err := m.awaitFor(ctx, electionWait, func(s *adminserver.Migration) bool { return !s.Switching })
	if err == nil && s.Switching {
		return nil, errors.New("the cutover is still in progress")
	}
	return s, err
}

// detach is a context for cleaning up, which outlives an interruption.
func detach(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), d)
}
