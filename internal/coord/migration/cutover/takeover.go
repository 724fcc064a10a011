package cutover

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
)

// switchQuery is that of the step /switch.
func switchQuery(patience time.Duration, gone Gone) url.Values {
	seconds := int(min(patience, time.Hour) / time.Second) // the server accepts no more
	return url.Values{"seconds": {strconv.Itoa(max(1, seconds))}, "gone": {string(gone)}}
}

// takeOver has the leader wait for ZooKeeper's servers to stop. Once it does, choose says which ones that are, and the
// stop hook is run for them: no server is stopped for a cutover that has not begun, or has failed.
func (m *Migration) takeOver(ctx context.Context, gone Gone, choose func(ready *adminserver.Migration) oldServers) (*adminserver.Migration, error) {
	var (
		s   *adminserver.Migration
		err error
	)
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		defer giveUp()
		s, err = m.Ensemble.Step(waiting, "/switch", switchQuery(m.Timeout, gone))
	}()
	var failed error
	if ready, ended := m.await(waiting, func(s *adminserver.Migration) bool { return s.Ready }); ended == nil {
		chosen := choose(ready)
		for _, z := range chosen {
			if m.Stop == nil || waiting.Err() != nil {
				break
			}
			if failed = m.stopAll(ctx, m.Stop, oldServers{z}); failed != nil {
				giveUp()
			}
		}
		if m.Stop != nil && waiting.Err() == nil {
			if err := m.awaitStopped(waiting, chosen); waiting.Err() == nil && err != nil {
				failed = err
				giveUp()
			}
		}
	}
	if <-answered; err != nil && failed != nil {
		return nil, failed
	}
	return s, err
}

// stopLeftovers ends a cutover by stopping: it stops the old servers that still run and are no standby.
func (m *Migration) stopLeftovers(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	if !m.ByStopping || !s.MayFollow { // after finish the hosts may have other uses
		return s, nil
	}
	left := m.look(ctx, s, m.Gone).where(func(z oldServer) bool { return z.mayRun() && !z.standby && z.mode != "observer" })
	err := ctx.Err()
	switch {
	case err != nil || len(left) == 0:
	case m.DryRun:
		m.endDryRun("have server %v stopped", left)
	case m.Stop == nil:
		m.sayf("now stop ZooKeeper's server %v too, and keep it stopped", left)
	default:
		for _, z := range left {
			err = errors.Join(err, m.stopAll(ctx, m.Stop, oldServers{z}))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("this ensemble has taken over, but not all old servers are stopped yet: %w", err)
	}
	return s, nil
}
