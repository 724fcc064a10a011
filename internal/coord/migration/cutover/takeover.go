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
func (c *switcher) takeOver(ctx context.Context, gone Gone, choose func(ready *adminserver.Migration) oldServers) (*adminserver.Migration, error) {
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
		s, err = c.Ensemble.Step(waiting, "/switch", switchQuery(c.Timeout, gone))
	}()
	var failed error
	if ready, ended := c.await(waiting, func(s *adminserver.Migration) bool { return s.Ready }); ended == nil {
		chosen := choose(ready)
		for _, z := range chosen {
			if c.Stop == nil || waiting.Err() != nil {
				break
			}
			if failed = c.stopAll(ctx, c.Stop, oldServers{z}); failed != nil {
				giveUp()
			}
		}
		if c.Stop != nil && waiting.Err() == nil {
			if err := c.awaitStopped(waiting, chosen); waiting.Err() == nil && err != nil {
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
func (c *switcher) stopLeftovers(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	if !c.ByStopping || !s.MayFollow { // after finish the hosts may have other uses
		return s, nil
	}
	left := c.look(ctx, s, c.Gone).where(func(z oldServer) bool { return z.mayRun() && !z.standby && z.mode != "observer" })
	err := ctx.Err()
	switch {
	case err != nil || len(left) == 0:
	case c.DryRun:
		c.endDryRun("have server %v stopped", left)
	case c.Stop == nil:
		c.sayf("now stop ZooKeeper's server %v too, and keep it stopped", left)
	default:
		for _, z := range left {
			err = errors.Join(err, c.stopAll(ctx, c.Stop, oldServers{z}))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("this ensemble has taken over, but not all old servers are stopped yet: %w", err)
	}
	return s, nil
}
