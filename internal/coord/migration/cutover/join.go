package cutover

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/concurrent"
)

// join is a lease under which the new servers are ready to vote at ZooKeeper. They must not leave while a reconfig that
// names them may be on its way: ZooKeeper would be left without a quorum.
type join struct {
	*Migration
	safeAt time.Time // a reconfig that has not arrived by then never will

	cancel   context.CancelFunc // nil while the lease is not renewed
	renewing sync.WaitGroup
}

// newJoin takes no step yet. A join that s shows is that of an earlier command, which may have sent its reconfig.
func (m *Migration) newJoin(s *adminserver.Migration) *join {
	j := &join{Migration: m}
	if s.Joining {
		j.expectReconfig()
	}
	return j
}

// expectReconfig notes that a reconfig may be on its way.
func (j *join) expectReconfig() { j.safeAt = time.Now().Add(lostReplyWait) }

func (j *join) mayLeave() bool { return time.Now().After(j.safeAt) }

// begin takes the lease, and renews it until release.
func (j *join) begin(ctx context.Context) error {
	if _, err := j.Ensemble.Step(ctx, "/join", nil); err != nil {
		return fmt.Errorf("preparing the new servers to vote: %w", err)
	}
	j.renew(ctx)
	return nil
}

func (j *join) renew(ctx context.Context) {
	j.release()
	ctx, j.cancel = context.WithCancel(ctx)
	j.renewing.Go(func() {
		for concurrent.Sleep(ctx, joinRenewal) {
			_, _ = j.Ensemble.Step(ctx, "/join", nil) // the lease outlasts several failures, and it ends with the cutover
		}
	})
}

// release stops renewing the lease.
func (j *join) release() {
	if j.cancel != nil {
		j.cancel()
		j.renewing.Wait()
		j.cancel = nil
	}
}

// leave ends the join, also after an interruption. The leader refuses that while a reconfig is in doubt.
func (j *join) leave(ctx context.Context) error {
	j.release()
	ctx, cancel := detach(ctx, cleanupTimeout)
	defer cancel()
	_, err := j.Ensemble.Step(ctx, "/join", url.Values{"off": {"1"}})
	return err
}

// awaitMembers waits until the status of each new server meets a condition, which what describes.
func (j *join) awaitMembers(ctx context.Context, r roster, what string, done condition) error {
	for until := time.Now().Add(joinTimeout); ; concurrent.Sleep(ctx, pollInterval) {
		servers, err := j.reachable(ctx)
		if err != nil {
			return err
		}
		ready := len(slices.DeleteFunc(servers, func(n newServer) bool { return !done(n.status) }))
		switch {
		case ready >= len(r.servers):
			return nil
		case time.Now().After(until):
			return refusef("only %d of %d new servers %s after %v; their logs say why", ready, len(r.servers), what, joinTimeout)
		}
	}
}
