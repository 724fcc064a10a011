package cutover

import (
	"context"
	"fmt"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
)

// firstReconfigRollback is the first version whose observers keep all data when they become voters without a restart
// (ZOOKEEPER-4925).
const firstReconfigRollback = "3.9.4"

// plan is the method of a rollback.
type plan struct {
	restart string // why the old servers have to be restarted; "" if they take over by reconfig
	heirs   Gone   // the servers that may lead after a reconfig
}

func (p plan) String() string {
	if p.restart == "" {
		return "by reconfig"
	}
	return "by restarting the old servers, because " + p.restart
}

// plan chooses the method, and runs the preflight checks for it.
func (m *Migration) plan(ctx context.Context, s *adminserver.Migration) (plan, error) {
	r, err := m.callRoll(ctx, s)
	if err != nil {
		return plan{}, err
	}
	f, servers := &findings{}, m.look(ctx, s, m.Gone)
	p := plan{restart: needsRestart(s, servers, r)}
	p.heirs = servers.where(func(z oldServer) bool { return z.isAtLeast(firstReconfigRollback) }).asGone()
	r.check(f, preflight.Warning)
	m.checkStandby(f, s, servers)
	m.checkRestart(f, p, servers)
	m.checkBackups(f)
	checkKeeperExtensions(f, s)
	checkProvable(f, s, r)
	for _, n := range r.servers {
		if !n.status.CanFollow {
			f.errorf(addFollow, "new server %v runs without --follow (follow)", n)
		}
	}
	if _, err := m.askMembers(ctx, f, r, "back", servers.where(func(z oldServer) bool { return !z.runs() }).asGone()); err != nil {
		return plan{}, err
	}
	return p, m.verdict(ctx, f)
}

// needsRestart says why ZooKeeper's servers must be restarted to lead; "" if they need not. One that runs and does not
// tell its version may be too old.
func needsRestart(s *adminserver.Migration, servers oldServers, r roster) string {
	if !s.Handed { // they may not allow a reconfig
		return "they did not become a standby by a reconfig"
	}
	for _, z := range servers {
		switch {
		case z.Observer || !z.runs() || z.isAtLeast(firstReconfigRollback):
		case z.version == "":
			return fmt.Sprintf("server %v does not report its version, and may be older than %s", z, firstReconfigRollback)
		default:
			return fmt.Sprintf("server %v runs ZooKeeper %s, and before %s a reconfig can lose data (ZOOKEEPER-4925)", z, z.version, firstReconfigRollback)
		}
	}
	if !willBeProvable(s, r) {
		return "a rollback by reconfig needs all new servers up and upgraded"
	}
	return ""
}

// willBeProvable reports whether a rollback leaves the marker by which ZooKeeper proves that it has all data.
func willBeProvable(s *adminserver.Migration, r roster) bool {
	return s.Provable || r.missing == ""
}

func checkProvable(f *findings, s *adminserver.Migration, r roster) {
	if !willBeProvable(s, r) {
		f.warnf("start and upgrade all new servers first",
			"a new server is down or of an older version, so this ensemble may not be able to follow ZooKeeper after the rollback")
	}
}

// checkStandby tests that a quorum of the old servers has the ensemble's data.
func (m *Migration) checkStandby(f *findings, s *adminserver.Migration, servers oldServers) {
	lines := oldLines(s)
	if n := len(standbyVoters(s, m.Gone)); !isQuorum(n, lines) {
		f.errorf(`start them as a standby ("gopherwood migrate status" says how), or roll back with --by-files`,
			"%d of ZooKeeper's %d voters are in sync as a standby, and a rollback needs a quorum", n, len(lines.Voters()))
	}
	for _, z := range servers {
		switch {
		case m.Gone.has(z.ID) && z.runs():
			f.errorf("stop it, or remove it from --gone", "old server %v is declared gone, but it runs", z)
		case z.votes() && !z.standby:
			f.errorf("stop it first", "old server %v is part of a second ensemble (%s), with data of its own", z, z.mode)
		case !z.runs() && !z.gone:
			f.warnf("", "old server %v is not a standby, so ZooKeeper has less redundancy after the rollback", z)
		}
	}
	for _, c := range m.Configs {
		if c.skipsObserverLog() {
			f.errorf("roll back with --by-files", noLogWarning, c.Name)
		}
	}
}

// checkRestart tests that somebody can restart the old servers, if the plan needs that.
func (m *Migration) checkRestart(f *findings, p plan, servers oldServers) {
	if p.restart == "" {
		return
	}
	if m.Stop == nil && !m.ByHand {
		f.errorf("pass --stop-command and --start-command, or --by-hand to restart them yourself when told to",
			"this rollback stops all service until the old servers are restarted, because %s", p.restart)
	}
	if len(m.Configs) == 0 {
		f.unverifiedf(giveConfigs, "whether the old servers have written their data to disk: with syncEnabled=false they have not")
	}
	m.checkHooks(f, servers)
}

// checkHooks reports the servers for which a hook would probably fail halfway.
func (m *Migration) checkHooks(f *findings, servers oldServers) {
	if m.Stop == nil {
		return
	}
	f.unverifiedf("", "whether --stop-command and --start-command work")
	for _, z := range servers.where(oldServer.isSilent) {
		if z.ClientAddr() != "" {
			f.errorf("make it reachable; if it is gone for good, pass --gone "+joinIDs([]uint64{z.ID}), "old server %v can't be reached, so it may not be possible to restart it", z)
		}
	}
}
