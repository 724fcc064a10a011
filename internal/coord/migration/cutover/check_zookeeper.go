package cutover

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// firstReconfig is the first version of ZooKeeper with reconfigEnabled, and an ACL on /zookeeper/config.
const firstReconfig = "3.5.3"

const (
	orByStopping   = "; or cut over with --by-stopping"
	enableReconfig = "set reconfigEnabled=true on each old server, and restart them one at a time" + orByStopping
	giveAuth       = "pass an authorized identity, such as digest:super:PASSWORD, with --zookeeper-auth-file or --zookeeper-auth"
)

// observed is what sessions on ZooKeeper's servers have shown.
type observed struct {
	servers                oldServers // that were inspected
	inspections            []inspected
	minSession, maxSession time.Duration // 0: unknown
	access                 Access
	accessErr              error
}

type inspected struct {
	Inspection
	err error
}

// observe opens a session on each of servers that serves, and one more to test access. The first two ask for the extreme
// session timeouts; without each, they are the only ones.
func (m *Migration) observe(ctx context.Context, servers oldServers, each bool) *observed {
	o := &observed{servers: servers.where(func(z oldServer) bool { return z.mode != "" })}
	if len(o.servers) == 0 {
		o.accessErr = errors.New("no old server serves clients")
		return o
	}
	timeouts := []time.Duration{shortestSession, longestSession}
	for each && len(timeouts) < len(o.servers) {
		timeouts = append(timeouts, usualSession)
	}
	o.inspections = make([]inspected, len(timeouts))
	var asking sync.WaitGroup
	for i, timeout := range timeouts {
		x, server := &o.inspections[i], o.servers[i%len(o.servers)].Line
		asking.Go(func() { x.Inspection, x.err = m.ZooKeeper.Inspect(ctx, server, timeout) })
	}
	asking.Wait()
	o.minSession, o.maxSession = o.inspections[0].SessionTimeout, o.inspections[1].SessionTimeout
	o.access, o.accessErr = m.ZooKeeper.Access(ctx, o.servers.clientAddrs())
	return o
}

func (all oldServers) clientAddrs() (addrs []string) {
	for _, z := range all {
		if addr := z.ClientAddr(); addr != "" {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// checkAnswers reports the old servers that do not answer.
func checkAnswers(f *findings, servers oldServers) {
	for _, z := range servers.where(func(z oldServer) bool { return !z.answers && !z.gone }) {
		if z.ClientAddr() == "" && !z.down {
			f.unverifiedf("list it in follow, by the host of its server.N line", "old server %v, whose client port is unknown", z)
			continue
		}
		f.errorf("start it, or open its client port to this machine; if it is gone for good, pass --gone "+joinIDs([]uint64{z.ID}),
			"old server %v does not answer at %s", z, z.ClientAddr())
	}
}

// checkReconfig tests whether ZooKeeper can hand over by a reconfig.
func (m *Migration) checkReconfig(ctx context.Context, f *findings, servers oldServers, configs []ZooKeeperConfig) *observed {
	checkAnswers(f, servers)
	checkConfigs(f, configs, true)
	f.unverifiedf("check that ZooKeeper's user can write the directory of zoo.cfg on each old server, and pause configuration management there",
		"whether the old servers can rewrite their configuration; one that can't would restart with the old members")
	for _, z := range servers.where(oldServer.isElecting) {
		f.errorf("wait until it has joined its ensemble; it may fail to if it alone lacks reconfigEnabled=true", "old server %v does not serve clients", z)
	}
	tooOld := servers.where(func(z oldServer) bool { return z.mode != "" && !z.isAtLeast(firstReconfig) })
	for _, z := range tooOld {
		f.errorf("upgrade it"+orByStopping, "old server %v runs ZooKeeper %s; a cutover by reconfig needs %s or later", z, z.version, firstReconfig)
	}
	if len(tooOld) > 0 {
		return &observed{}
	}
	o := m.observe(ctx, servers, true)
	checkAccess(f, o)
	for i, z := range o.servers {
		switch x := o.inspections[i]; {
		case x.err != nil:
			f.unverifiedf("look at its zoo.cfg", "reconfigEnabled on old server %v: %v", z, x.err)
		case !x.ReconfigEnabled && !errors.Is(o.access.Reconfig, zk.ErrReconfigDisabled): // such a leader hides the others' setting
			f.errorf(enableReconfig, "old server %v runs without reconfigEnabled=true, so it would ignore the cutover", z)
		}
	}
	return o
}

func checkAccess(f *findings, o *observed) {
	switch err := o.access.Write; {
	case o.accessErr != nil:
		f.errorf("open the old servers' client ports to this machine", "no session on ZooKeeper to send the reconfig: %v", o.accessErr)
	case errors.Is(err, zk.ErrNoAuth), errors.Is(err, zk.ErrAuthFailed):
		f.causes = append(f.causes, err)
		f.errorf(giveAuth, "ZooKeeper does not let these credentials write /zookeeper/config")
	case err != nil:
		f.unverifiedf("", "whether these credentials may write /zookeeper/config: %v", err)
	}
	switch err := o.access.Reconfig; {
	case errors.Is(err, zk.ErrReconfigDisabled):
		f.causes = append(f.causes, err)
		f.errorf(enableReconfig, "ZooKeeper's leader runs without reconfigEnabled=true")
	case errors.Is(err, zk.ErrReconfigInProgress):
		f.errorf("repeat the command when that has ended", "another reconfig is in progress on ZooKeeper")
	case err != nil:
		f.unverifiedf("", "whether ZooKeeper's leader accepts a reconfig: %v", err)
	}
}

// checkClientPorts warns if /zookeeper/config gets its first client ports.
func checkClientPorts(f *findings, s *adminserver.Migration, after member.Lines) {
	hasPort := func(lines member.Lines) bool {
		return slices.ContainsFunc(lines.IDs(), func(id uint64) bool { return lines[id].ClientPort != 0 })
	}
	if before, _ := member.ParseConfig(originalLines(s)); !hasPort(before) && hasPort(after) {
		f.warnf("upgrade those clients, or set advertise=none on the new servers",
			"client ports will newly appear in /zookeeper/config; Curator before 5.6.0 then replaces its connection string and drops its chroot (CURATOR-593)")
	}
}

// CheckReconfig runs the checks of a cutover by reconfig that need only ZooKeeper, before there are new servers.
func CheckReconfig(ctx context.Context, z ZooKeeper, lines member.Lines, configs []ZooKeeperConfig) []preflight.Finding {
	m, f := &Migration{ZooKeeper: z}, &findings{}
	m.checkReconfig(ctx, f, m.look(ctx, &adminserver.Migration{Servers: lines.String()}, ""), configs)
	return f.sorted()
}
