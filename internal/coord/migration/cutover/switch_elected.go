package cutover

import (
	"context"
	"fmt"

	"gopherwood/internal/coord/admin/adminserver"
)

// electedExits are the ways out of the state "elected".
const electedExits = `fix the cause, and the cutover completes by itself; or stop the old servers with "gopherwood migrate switch --by-stopping"; ` +
	`or stop them and roll back with "gopherwood migrate back --by-files"`

// electedCauses says why an ensemble may stay in the state "elected".
func electedCauses(s *adminserver.Migration) string {
	return fmt.Sprintf("ZooKeeper has handed over, and no write succeeds until a quorum of the old servers has connected to the new ones. Missing: server %s. "+
		"Possible causes: they are down; a firewall blocks them from the new servers' quorum or election ports; they can't resolve the new servers' names; "+
		"the quorum TLS or SASL settings differ; they run without reconfigEnabled=true", joinIDs(MissingPromises(s)))
}

// awaitLeading waits for the end of a cutover whose reconfig has been committed.
func (m *Migration) awaitLeading(ctx context.Context) (*adminserver.Migration, error) {
	soon, cancel := context.WithTimeout(ctx, promiseWait)
	defer cancel()
	s, err := m.await(soon, isLeading)
	if err != nil && ctx.Err() == nil {
		if s != nil && s.State == "elected" {
			m.sayf("%s.\nStill waiting; %s", electedCauses(s), electedExits)
		}
		var later *adminserver.Migration
		if later, err = m.await(ctx, isLeading); later != nil {
			s = later
		}
	}
	switch {
	case err == nil:
		return s, nil
	case s != nil && s.State == "elected":
		return nil, finalf("%w. %s. Next: %s", err, electedCauses(s), electedExits)
	}
	return nil, fmt.Errorf("ZooKeeper has accepted the reconfig; waiting for this ensemble to take over: %w", err)
}

// fromElected completes a cutover by stopping the old servers, which have handed over and can't connect.
func (m *Migration) fromElected(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	f, servers := &findings{}, m.look(ctx, s, m.Gone)
	checkAnswers(f, servers.where(oldServer.mayRun))
	if proceed, err := m.decide(ctx, f, "have all old servers stopped, and take over"); !proceed {
		return nil, err
	}
	gone := servers.where(func(z oldServer) bool { return !z.mayRun() }).asGone()
	running := servers.where(oldServer.mayRun)
	s, err := m.takeOver(ctx, gone, func(*adminserver.Migration) oldServers {
		if m.Stop == nil && len(running) > 0 {
			m.sayf("stop ZooKeeper's server %v, in any order, and keep them stopped", running)
		}
		return running
	})
	if err != nil {
		var unknown error
		if s, unknown = m.settle(ctx); unknown != nil || !isLeading(s) {
			return nil, err
		}
	}
	return m.stopLeftovers(ctx, s)
}
