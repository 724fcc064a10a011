package cutover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// byReconfig has ZooKeeper hand over by a change of its own members.
func (m *Migration) byReconfig(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	j := m.newJoin(s)
	defer j.release()
	if !isLinked(s) || s.InDoubt {
		var err error
		if s, err = m.resumeReconfig(ctx, j, s); err != nil || m.DryRun || isLeading(s) {
			return s, err
		}
	}
	if s.Lines == "" {
		return nil, refusef("a single new server has no quorum port, so it can't vote at ZooKeeper" + orByStopping)
	}
	h := &handover{Migration: m, join: j, from: s, joined: s.Joining}
	if err := h.prepare(ctx); err != nil || m.DryRun {
		return h.abandon(ctx, err)
	}
	m.sayf("%d new servers are ready to vote", len(h.roster.servers)+h.roster.hidden)
	if ctx.Err() != nil {
		return h.abandon(ctx, ctx.Err())
	}
	reply := h.reconfigure(ctx)
	switch {
	case reply == nil:
		return m.awaitLeading(ctx)
	case client.OutcomeUnknown(reply):
		j.expectReconfig()
		m.sayf("ZooKeeper closed the connection, as it may when it hands over; waiting for the outcome")
	case ctx.Err() != nil:
		return h.abandon(ctx, reply)
	}
	return m.outcome(ctx, j, reply)
}

// handover is one attempt at a reconfig.
type handover struct {
	*Migration
	join   *join
	from   *adminserver.Migration
	joined bool // the new servers may be joining

	roster  roster
	servers oldServers
	members member.Lines // ZooKeeper's after the reconfig
}

// prepare runs the preflight checks. Those of the network need the new servers to be joining.
func (h *handover) prepare(ctx context.Context) (err error) {
	f := &findings{}
	if h.roster, err = h.callRoll(ctx, h.from); err != nil {
		return err
	}
	h.roster.check(f, preflight.Error)
	h.servers, h.members = h.look(ctx, h.from, h.Gone), newMembers(h.from, h.roster)
	seen := h.checkReconfig(ctx, f, h.servers, h.Configs)
	checkClientPorts(f, h.from, h.members)
	if f.failed() || ctx.Err() != nil {
		f.unverifiedf("", "the network between old and new servers, and the new servers' settings: they are tested once the errors are fixed")
		return h.verdict(ctx, f)
	}
	h.sayf("ZooKeeper's members will be:\n%s", indent(h.members.String()))
	h.joined = true
	if err := h.join.begin(ctx); err != nil {
		return err
	}
	if err := h.checkJoined(ctx, f, seen); err != nil {
		return err
	}
	if err := h.verdict(ctx, f); err != nil {
		return err
	}
	if !h.DryRun {
		h.awaitQuorumCheck(ctx)
	}
	return h.checkUnchanged(ctx)
}

// awaitQuorumCheck waits until shortly before ZooKeeper's leader pings. Once it has handed over, that leader keeps its
// clients waiting until it checks its quorum, which it does before every second ping.
func (h *handover) awaitQuorumCheck(ctx context.Context) {
	var wait time.Duration
	_, err := h.awaitFor(ctx, 2*reconfigLead, func(s *adminserver.Migration) bool {
		wait = time.Duration(s.NextPingMs)*time.Millisecond - reconfigLead
		return wait >= 0
	})
	if err == nil && wait <= maxPingWait {
		concurrent.Sleep(ctx, wait)
	}
}

// checkJoined runs the members' checks, and waits for their votes unless those have failed.
func (h *handover) checkJoined(ctx context.Context, f *findings, seen *observed) error {
	if err := h.join.awaitMembers(ctx, h.roster, "have seen the join", func(s *adminserver.Migration) bool { return s.Joining }); err != nil {
		return err
	}
	gone := h.servers.where(func(z oldServer) bool { return z.gone }).asGone()
	reports, err := h.askMembers(ctx, f, h.roster, "reconfig", gone)
	if err != nil {
		return err
	}
	if checkSettings(f, reports, seen, h.Configs); f.failed() {
		return nil
	}
	if h.roster.hidden > 0 { // they can't be asked whether they vote
		concurrent.Sleep(ctx, memberWait)
	}
	return h.join.awaitMembers(ctx, h.roster, "vote at ZooKeeper", func(s *adminserver.Migration) bool { return s.Votes })
}

// checkUnchanged is nil if nothing has happened during the checks that makes the reconfig a different one.
func (h *handover) checkUnchanged(ctx context.Context) error {
	s, err := h.leaderStatus(ctx)
	if err == nil && (s.State != "following" || !s.Joining || s.InDoubt || s.Lines != h.from.Lines) {
		return errors.New("the state or the members changed during the preflight checks")
	}
	return err
}

// newMembers are ZooKeeper's members after the change, with the client ports that the new servers publish.
func newMembers(s *adminserver.Migration, r roster) member.Lines {
	lines, _ := member.ParseConfig(s.Lines)
	for _, n := range r.servers {
		if l, listed := lines[n.status.Number]; listed && l.ClientPort == 0 && n.status.Client != "" {
			l.SetClientAddr(n.status.Client)
			lines[l.ID] = l
		}
	}
	return lines
}

// abandon ends an attempt that has sent no reconfig. why is nil after a dry run that has passed.
func (h *handover) abandon(ctx context.Context, why error) (*adminserver.Migration, error) {
	var err error
	switch {
	case !h.joined:
	case h.join.mayLeave() && !(h.DryRun && h.from.Joining):
		err = h.join.leave(ctx)
	case !h.DryRun && ctx.Err() == nil: // the reconfig of an earlier command may still arrive
		return h.outcome(ctx, h.join, why)
	}
	if why == nil && err == nil {
		h.endDryRun("send ZooKeeper this reconfig")
	}
	if why != nil {
		return nil, why
	}
	return nil, err
}

// reconfigure sends the reconfig.
func (h *handover) reconfigure(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reconfigTimeout)
	defer cancel()
	members := strings.ReplaceAll(strings.TrimSpace(h.members.String()), "\n", ",")
	err := h.ZooKeeper.Reconfig(ctx, h.servers.where(oldServer.isPresent).clientAddrs(), members)
	switch {
	case errors.Is(err, zk.ErrReconfigDisabled):
		return fmt.Errorf("%w (%s)", err, enableReconfig)
	case errors.Is(err, zk.ErrNoAuth):
		return fmt.Errorf("%w (to write /zookeeper/config, %s)", err, giveAuth)
	}
	return err
}
