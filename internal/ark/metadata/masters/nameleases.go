package masters

import (
	"context"
	"slices"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// A client's leases on names last wire.NameLease from when it sent a request whose linearizable answer showed no recall
// of any of them. That was before any recall was committed. So all of them have expired revokeLeaseAfter from when a
// server sees a recall, and any metadata server can revoke them by its own monotonic clock.

// awaitRelease returns when some recalled leases have been released, or it has tried to revoke them.
func (all obstacles) awaitRelease(ctx context.Context, recalled []namespace.HeldLease) error {
	expired := time.NewTimer(revokeLeaseAfter)
	defer expired.Stop()
	for {
		changed := all.m.state.nextRecall()
		recalled = all.m.state.pendingRecalls(recalled)
		if len(recalled) == 0 {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return errUnavailable(ctx.Err())
		case <-expired.C:
			_, err := all.call(ctx, &wire.Command{Op: wire.OpRevokeLeases, Expired: recalled})
			return err
		}
	}
}

// pendingRecalls filters recalls in place.
func (s *State) pendingRecalls(recalled []namespace.HeldLease) []namespace.HeldLease {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.DeleteFunc(recalled, func(h namespace.HeldLease) bool { return !s.nameLeases().Pending(h) })
}

// serveLeases tells a client which of its leases are not recalled, after wire.RenewWait or as soon as one is.
func serveLeases(m *Master, r *wire.Request) error {
	var q wire.LeasesRequest
	if err := r.Decode(&q); err != nil {
		return err
	}
	m.afterReadIndex(r, func() {
		if err := m.requireOwn(q.FileSystem); err != nil {
			r.Refuse(err)
			return
		}
		ctx, cancel := context.WithTimeout(m.ctx, wire.RenewWait)
		defer cancel()
		for {
			answer, changed := m.state.leasesOf(namespace.Session(q.Session))
			if answer.Recalled || ctx.Err() != nil {
				r.Reply(answer, nil, nil)
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	})
	return nil
}

// leasesOf returns a session's leases, and a channel that is closed when any lease is recalled.
func (s *State) leasesOf(id namespace.Session) (*wire.LeasesResponse, <-chan struct{}) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	held, recalled := s.nameLeases().Of(id)
	return &wire.LeasesResponse{Held: held, Recalled: recalled}, s.leaseRecalled
}
