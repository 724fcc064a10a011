package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/concurrent"
)

// stopServing disconnects the ensemble's clients and ends all writes. The status has the final zxid.
func (m *Migration) stopServing(ctx context.Context) (*adminserver.Migration, error) {
	return m.step(ctx, "/back", nil, func(s *adminserver.Migration) bool { return s.State == "returned" })
}

// byRestart stops serving, and restarts ZooKeeper's servers with their original configuration.
func (m *Migration) byRestart(ctx context.Context) (*adminserver.Migration, error) {
	s, err := m.stopServing(ctx)
	if err != nil {
		return nil, err
	}
	if err := m.awaitCaughtUp(ctx); err != nil {
		return nil, err
	}
	flushed := time.Now().Add(flushWait)
	if _, err := m.backUp(ctx, s); err != nil {
		if !s.Provable || ctx.Err() != nil {
			return nil, err
		}
		m.sayf("warning: the backup lacks the last writes (%v); this ensemble keeps them until ZooKeeper has proved that it has them", err)
	}
	if !concurrent.Sleep(ctx, time.Until(flushed)) {
		return nil, ctx.Err()
	}
	return m.restart(ctx, s, m.look(ctx, s, m.Gone))
}

// resumeRestart continues a rollback that has stopped serving.
func (m *Migration) resumeRestart(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	servers := m.lookAfterElection(ctx, s)
	tookOver, standingBy := len(servers.where(oldServer.votes)) > 0, servers.haveQuorum(func(z oldServer) bool { return z.standby })
	f := &findings{}
	m.checkBackups(f)
	m.checkHooks(f, servers)
	switch {
	case tookOver || standingBy || hadLastTransaction(s, m.Gone):
	case m.Start != nil: // they would accept writes until the undo, which discards them
		f.errorf(`keep them stopped, and use "gopherwood migrate back --by-files", or "--undo" to serve here again`,
			"no quorum of the old servers is known to have the last transaction, so they must not start on their own data")
	default:
		f.unverifiedf("if they were stopped before the rollback began, or need the files of --by-files, do not start them on their own data",
			"whether the old servers have the last transaction: no quorum of them is a standby any more")
	}
	proceed, err := m.decide(ctx, f, "write a backup, and resume the restart of the old servers")
	if !proceed {
		return nil, err
	}
	m.sayf("resuming the rollback")
	if _, err := m.backUp(ctx, s); err != nil && !tookOver { // else the state has moved on, and is ZooKeeper's
		return nil, err
	}
	if standingBy {
		if err := m.awaitCaughtUp(ctx); err != nil {
			return nil, err
		}
	}
	if !tookOver && !concurrent.Sleep(ctx, flushWait) {
		return nil, ctx.Err()
	}
	return m.restart(ctx, s, m.look(ctx, s, m.Gone))
}

// lookAfterElection is look, after a quorum that has been restarted has had the time to elect a leader.
func (m *Migration) lookAfterElection(ctx context.Context, s *adminserver.Migration) oldServers {
	for until := time.Now().Add(electionWait); ; {
		servers := m.look(ctx, s, m.Gone)
		if !servers.haveQuorum(oldServer.isElecting) || time.Now().After(until) ||
			!concurrent.Sleep(ctx, electionPollInterval) {
			return servers
		}
	}
}

func hasLast(s *adminserver.Migration, z adminserver.Standby) bool {
	last := parseZxid(s.Zxid)
	return parseZxid(z.Zxid) >= last || uint32(last) == 0 && z.Behind == 0 // an epoch begins without a transaction
}

// hadLastTransaction reports whether a quorum of the old servers has acknowledged it, though they may be stopped now.
func hadLastTransaction(s *adminserver.Migration, gone Gone) bool {
	lines, have := oldLines(s), map[uint64]bool{}
	for _, z := range slices.Concat(s.Standby, s.Departed) {
		if l, known := lines[z.ID]; known && !l.Observer && !gone.has(z.ID) && z.Follows && hasLast(s, z) {
			have[z.ID] = true
		}
	}
	return isQuorum(len(have), lines)
}

// awaitCaughtUp waits until a quorum of the standby servers has the leader's last transaction.
func (m *Migration) awaitCaughtUp(ctx context.Context) error {
	n := 0
	_, err := m.await(ctx, func(s *adminserver.Migration) bool {
		n = 0
		for _, z := range standbyVoters(s, m.Gone) {
			if hasLast(s, z) {
				n++
			}
		}
		return isQuorum(n, oldLines(s)) || hadLastTransaction(s, m.Gone) // an interrupted stop command may still take effect
	})
	if err != nil {
		return fmt.Errorf("waiting for a quorum of the old servers to get the last transaction, which only %d have (--by-files needs none): %w", n, err)
	}
	return nil
}

// restart restarts the servers that have not taken over yet, and waits until the ensemble follows them.
func (m *Migration) restart(ctx context.Context, s *adminserver.Migration, servers oldServers) (*adminserver.Migration, error) {
	tookOver := len(servers.where(oldServer.votes)) > 0
	rest := servers.where(func(z oldServer) bool { return !z.gone && (!tookOver || z.standby && !z.votes() || z.down) })
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case m.Stop == nil && !tookOver:
		m.sayf("The old servers can take over now. Stop all of them; then start each with these lines in place of its server.N lines:\n%s", indent(originalLines(s)))
		fallthrough
	case m.Stop == nil:
		return m.awaitZooKeeper(ctx)
	}
	if err := m.stopServers(ctx, s, rest); err != nil { // a server that is still a standby would make the others one again
		return nil, err
	}
	started, failed := m.startOriginal(ctx, s, rest)
	if failed != nil && !tookOver && !servers.haveQuorum(func(z oldServer) bool { return started.has(z.ID) }) {
		return nil, failed
	}
	s, err := m.awaitZooKeeper(ctx)
	if err != nil {
		return nil, err
	}
	return s, failed
}

func hookEnv(s *adminserver.Migration) string { return "ZK_SERVERS=" + originalLines(s) }

func (m *Migration) stopServers(ctx context.Context, s *adminserver.Migration, servers oldServers) error {
	if err := m.stopAll(ctx, m.Stop, servers, hookEnv(s)); err != nil {
		return err
	}
	return m.awaitStopped(ctx, servers)
}

// startOriginal runs the start hook for each server. One that fails keeps no other from starting: a quorum restores
// service.
func (m *Migration) startOriginal(ctx context.Context, s *adminserver.Migration, servers oldServers) (started Gone, err error) {
	for _, z := range servers {
		if ctx.Err() != nil {
			return started, ctx.Err()
		}
		if e := m.Start(ctx, z.Line, hookEnv(s)); e != nil {
			err = errors.Join(err, fmt.Errorf("starting server %d failed: %w", z.ID, e))
		} else {
			started = started.with(z.ID)
		}
	}
	return started, err
}
