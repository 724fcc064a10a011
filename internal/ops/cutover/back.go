package cutover

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"gopherwood/internal/member"
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/ops/adminserver"
)

// firstReconfigRollback is the first version whose observers keep all data when they become voters without a restart
// (ZOOKEEPER-4925).
const firstReconfigRollback = "3.9.4"

// BackOptions say how to roll back. ZooKeepers that can't take over by reconfig need both hooks, or ByHand.
type BackOptions struct {
	Stop, Start Hook // they get the original server.N lines as ZK_SERVERS
	ByHand      bool // the operator restarts the servers when told to: "Stop all of them"
	Gone        Gone // servers that are neither stopped nor started
	DryRun      bool
}

// Back makes the standby ZooKeepers the source of truth again, and returns the ensemble's status once it follows them.
func (m *Migration) Back(ctx context.Context, o BackOptions) (*adminserver.Migration, error) {
	s, err := m.Ensemble.Status(ctx)
	if err != nil {
		return nil, err
	}
	lines, _ := member.ParseConfig(s.Servers)
	voters := lines.Voters()
	next, ready := nextLeader(s.Standby, lines)
	switch {
	case s.State != "leading" && s.State != "returned":
		return nil, fmt.Errorf("this ensemble has nothing to give back: %s", s.Next())
	case !s.CanFollow:
		return nil, errors.New("the servers here were started without --follow (follow), so they could not follow ZooKeeper again: add that, with the old servers' addresses, restart one server after the other, and try again; or go back with --by-files")
	case 2*ready <= len(voters):
		return nil, fmt.Errorf("%d of ZooKeeper's %d voters follow this ensemble, and a majority has to; start them (migrate status says how), or go back with --by-files", ready, len(voters))
	}
	restart, err := m.needsRestart(ctx, voters)
	if err != nil {
		return nil, err
	}
	if !restart && s.Handed { // servers that were started as a standby may not allow reconfig
		_, err = m.Ensemble.Step(ctx, "/back", url.Values{"heir": {strconv.FormatUint(next.ID, 10)}})
	} else if err = m.stopServing(ctx, s); err == nil {
		err = m.restartAll(ctx, o, lines)
	}
	if err != nil {
		return nil, err
	}
	return m.awaitZooKeeper(ctx)
}

// nextLeader is the standby voter with the least lag, and how many voters follow.
func nextLeader(standby []adminserver.Standby, lines member.Lines) (next *adminserver.Standby, ready int) {
	for i := range standby {
		z := &standby[i]
		if l, there := lines[z.ID]; there && !l.Observer && z.Follows {
			if next == nil || z.Behind <= next.Behind {
				next = z
			}
			ready++
		}
	}
	return next, ready
}

// needsRestart reports whether ZooKeeper's servers must be restarted to lead. One that does not tell its version may be
// old.
func (m *Migration) needsRestart(ctx context.Context, voters []member.Line) (bool, error) {
	least, err := migrate.ParseVersion(firstReconfigRollback)
	known := 0
	for _, l := range voters {
		text := m.ZooKeeper.Srvr(ctx, l)
		if text == "" {
			continue // it is down, and finds the others when it starts
		}
		known++
		version, _, _ := strings.Cut(migrate.SrvrField(text, "Zookeeper version: "), "-")
		v, parseErr := migrate.ParseVersion(version)
		if parseErr != nil || v.IsBefore(least) {
			return true, errors.Join(err, parseErr)
		}
	}
	return 2*known <= len(voters), err
}

// stopServing disconnects the ensemble's clients and ends all writes, unless an earlier attempt has.
func (m *Migration) stopServing(ctx context.Context, s *adminserver.Migration) error {
	if s.State == "returned" {
		return nil
	}
	_, err := m.Ensemble.Step(ctx, "/back", nil)
	return err
}

// restartAll restarts ZooKeeper's servers with their original configuration, once a majority has every transaction.
func (m *Migration) restartAll(ctx context.Context, o BackOptions, lines member.Lines) error {
	for ready := 0; 2*ready <= len(lines.Voters()); {
		s, err := m.Ensemble.Status(ctx)
		if err != nil {
			return err
		}
		ready = 0
		for i := range s.Standby {
			if z := &s.Standby[i]; z.Follows && z.Behind == 0 && !lines[z.ID].Observer {
				ready++
			}
		}
		if !sleep(ctx, flushWait) {
			return fmt.Errorf("a majority of ZooKeeper's servers has to have everything, and only %d have; look at migrate status, or go back with --by-files: %w", ready, ctx.Err())
		}
	}
	if o.Stop == nil {
		fmt.Fprintf(m.Out, "ZooKeeper's servers have everything. Stop all of them; then start each with these lines in place of its server.N:\n%s", indent(lines.String()))
		return nil
	}
	for _, hook := range []Hook{o.Stop, o.Start} { // a server that still follows would tell the others to follow, too
		for _, id := range lines.IDs() {
			if err := hook(ctx, lines[id], "ZK_SERVERS="+lines.String()); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitZooKeeper waits until ZooKeeper leads, and the ensemble follows it.
func (m *Migration) awaitZooKeeper(ctx context.Context) (*adminserver.Migration, error) {
	for {
		s, err := m.Ensemble.Status(ctx)
		if err == nil && s.State == "following" && s.Follows {
			return s, nil
		}
		if !sleep(ctx, pollInterval) {
			return nil, fmt.Errorf("ZooKeeper does not lead in time; look at migrate status and at its logs: %w", ctx.Err())
		}
	}
}
