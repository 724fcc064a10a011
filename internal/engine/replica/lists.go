package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/membership"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// lists drives package membership: it exchanges the servers' configured lists, has the leader apply edited ones, and
// reports what still differs. It belongs to the loop goroutine.
type lists struct {
	r       *Replica
	own     *membership.Tracker // in the directory's local state
	members membership.List
	changed uint64               // index at which members last changed
	heard   map[uint16]heardList // from connected servers; at most datadir.MaxPeers
	next    map[uint16]string    // the addresses of the last NotePeers
	round   int

	warning     string // the differences from the own list
	warnInRound int    // when to log them
	obstacle    string // why the leader could not apply the lists, as last logged

	retry  atomic.Bool // the last save has failed, and no other is under way
	warned atomic.Bool // of that
}

type heardList struct {
	membership.Report
	from  member.ID
	round int
}

func listOfMembers(members []Member) membership.List {
	list := membership.List{}
	for _, m := range members {
		list[m.ServerID] = membership.Entry{Role: membership.Voter, Addr: m.PeerAddr}
		if m.Observer {
			list[m.ServerID] = membership.Entry{Role: membership.Observer, Addr: m.PeerAddr}
		}
	}
	return list
}

// open compares the configured list with that of the last start.
func (l *lists) open(r *Replica) error {
	*l = lists{r: r, own: &r.dir.Local.Servers, heard: make(map[uint16]heardList)}
	if r.cfg.alone() {
		*l.own = membership.Tracker{}
		return nil
	}
	l.own.Start(listOfMembers(r.cfg.members()))
	founders := membership.List{}
	for _, id := range r.dir.ID.Bootstrap {
		founders[id.Server()] = membership.Entry{Role: membership.Voter}
	}
	switch {
	case r.dir.ID.IsSoleFirst() && len(r.cfg.Peers) > 1 && !r.dir.Local.Checked: // a rebuilt ensemble grows to its list
		l.own.State, l.own.Rebuilt = membership.Edited, true
	case r.cfg.ManualMembership && l.own.State == membership.Edited && !l.own.Rebuilt:
		l.own.State = membership.Unconfirmed
	case l.own.State == membership.Unconfirmed && l.own.List.SameRoles(founders):
		l.own.State = membership.Applied
	}
	if l.own.Since == 0 && r.dir.Log != nil {
		hard, _, _ := r.dir.Log.InitialState() // it never fails
		l.own.Since = hard.GetCommit()
	}
	return r.dir.SaveLocal()
}

// membersChanged takes the node's members.
func (l *lists) membersChanged() {
	before := l.members
	if l.members = listOfMembers(l.r.ensemble()); l.own.List == nil || maps.Equal(before, l.members) {
		return
	}
	l.changed, _ = l.r.node.Applied()
	l.own.Changed(l.changed, before, l.members)
	l.save()
}

// save writes in the background, because a slow disk must not delay heartbeats. It is repeated every round, so a failure
// is no reason to stop.
func (l *lists) save() {
	if retry := l.retry.Swap(false); !l.r.dir.StageLocal() && !retry {
		return
	}
	l.r.tasks.Go(func() {
		err := l.r.dir.FlushLocal()
		if warned := l.warned.Swap(err != nil); err != nil && !warned {
			l.r.log.Warn("failed to save the server list state; retrying", "error", err)
		}
		l.retry.Store(err != nil)
	})
}

// receive takes another server's list.
func (l *lists) receive(from member.ID, body []byte) {
	h := heardList{from: from, round: l.round}
	was, known := l.heard[from.Server()]
	if len(body) > datadir.MaxLocalBytes || json.Unmarshal(body, &h.Report) != nil || !known && len(l.heard) >= datadir.MaxPeers {
		return
	}
	l.heard[from.Server()] = h
	if !maps.Equal(was.List, h.List) || !slices.Equal(was.Moved, h.Moved) || !maps.Equal(was.Members, h.Members) {
		l.r.dialPeers()
	}
}

// step is one round.
func (l *lists) step() {
	n := l.r.node
	l.round++
	maps.DeleteFunc(l.heard, func(_ uint16, h heardList) bool { return l.round-h.round > listExpiryRounds })
	l.adoptAddresses()
	if !l.own.Pending() && l.round%quietListRounds != 1 && !l.anyPending() {
		return
	}
	if n.Current() {
		l.own.CaughtUp(l.members)
		l.save()
		l.r.dialPeers()
		l.warn()
	}
	l.send()
	if n.Leadership().Mine && n.Changed() && !(l.r.dir.ID.Restored && len(l.r.cfg.Peers) > 1) { // see reform
		l.apply()
	}
}

// adoptAddresses takes those of NotePeers at which their servers have answered.
func (l *lists) adoptAddresses() {
	applied, _ := l.r.node.Applied()
	for server, addr := range l.next {
		if l.r.transport.ConnectedAt(server, addr) {
			l.own.Found(server, addr, applied)
		}
	}
}

func (l *lists) anyPending() bool {
	for _, h := range l.heard {
		if h.State == membership.Edited || len(h.Moved) > 0 {
			return true
		}
	}
	return false
}

func (l *lists) report() membership.Report {
	applied, _ := l.r.node.Applied()
	report := l.own.Report(applied)
	report.Members = l.members
	return report
}

func (l *lists) send() {
	body, err := json.Marshal(l.report())
	if err != nil {
		panic(fmt.Sprintf("replica: encode the server list: %v", err))
	}
	for server := range l.r.addresses() {
		l.r.transport.Send(server, peer.NewNotice(l.r.dir.ID.RaftID, server, peer.TopicList, body))
	}
}

// reports are the lists of this server, and of the connected ones that have applied the log up to index. A server
// that is about to replace a voter does not speak for it.
func (l *lists) reports(index uint64) map[uint16]membership.Report {
	all := map[uint16]membership.Report{l.r.cfg.ServerID: l.report()}
	for _, m := range l.r.node.State().Members() {
		successor := m.Learner && l.members[m.ServerID].Role == membership.Voter
		if h := l.heard[m.ServerID]; h.from == m.RaftID && h.Applied >= index && l.r.up[h.from] && !successor {
			all[m.ServerID] = h.Report
		}
	}
	return all
}

// apply makes the change that the lists agree on.
func (l *lists) apply() {
	plan := membership.Plan(l.members, l.reports(l.changed))
	if plan == nil || plan[l.r.cfg.ServerID].Role == membership.None && l.handOver(plan) {
		return
	}
	var target []peer.Member
	for _, id := range plan.IDs() {
		target = append(target, peer.Member{ServerID: id, PeerAddr: plan[id].Addr, Observer: plan[id].Role == membership.Observer})
	}
	switch err := l.r.proposeMembers(target); {
	case err == nil:
		l.obstacle = ""
		l.r.log.Info("a majority of the voters has an edited server list; changing the members to match", "members", describe(target))
	case !errors.Is(err, ErrNotLeader) && err.Error() != l.obstacle:
		l.obstacle = err.Error()
		l.r.log.Info("a majority of the voters has an edited server list, but the change is deferred", "members", describe(target), "reason", err)
	}
}

// handOver transfers leadership to a voter that stays. A leader that is to leave can't wait for new servers first: it is
// not in their lists, so they never ask it to let them join.
func (l *lists) handOver(plan membership.List) bool {
	return slices.ContainsFunc(plan.IDs(), func(id uint16) bool {
		_, current := l.reports(l.changed)[id]
		return current && plan[id].Role == membership.Voter && l.r.node.TransferTo(id)
	})
}

// differences are those between a list and the members. A service that manages its members itself need not list all of them;
// the gopherwood program's lists are also its clients', or are rewritten.
func (l *lists) differences(list membership.List) []membership.Difference {
	cfg := &l.r.cfg
	return slices.DeleteFunc(list.Differences(l.members), func(d membership.Difference) bool {
		return cfg.ManualMembership && cfg.Program == "" && d.Listed.Role == membership.None
	})
}

// warn logs differences between the own list and the members once they have lasted for a moment, and again now and then.
func (l *lists) warn() {
	if l.r.node.Held() { // the hold says what is missing, and allows none of the commands
		return
	}
	var texts, commands []string
	for _, d := range l.differences(l.own.List) {
		texts = append(texts, d.String())
		if d.Command() != "" {
			commands = append(commands, d.Command())
		}
	}
	if text := strings.Join(texts, "; "); text != l.warning {
		l.warning, l.warnInRound = text, l.round+listWarnRounds
	}
	if l.warning != "" && l.round >= l.warnInRound {
		l.warnInRound = l.round + listWarnAgainRounds
		l.r.log.Warn("the configured server list differs from the ensemble's members; finish the rolling restart, correct the list, or change the members",
			"differences", l.warning, "commands", strings.Join(commands, "; "))
	}
}

// status compares every known list with the members.
func (l *lists) status() (all []ListStatus) {
	if l.own.List == nil || len(l.members) == 0 {
		return nil
	}
	reports := l.reports(0)
	for _, server := range slices.Sorted(maps.Keys(reports)) {
		report := reports[server]
		all = append(all, ListStatus{
			ServerID: server, State: report.State, Moving: len(report.Moved) > 0,
			Differences: l.differences(report.List),
		})
	}
	return all
}

// NotePeers says what Config.Peers and Config.Observers will be at the next start.
func (r *Replica) NotePeers(peers map[uint16]string, observers []uint16) {
	edited := Config{Peers: peers, Observers: observers}
	list, next := listOfMembers(edited.members()), maps.Clone(peers)
	r.call(func() {
		r.lists.next = next
		if r.transport != nil {
			r.dialPeers()
		}
		if l := &r.lists; r.node != nil && l.own.List != nil && r.node.Current() {
			l.own.Reloaded(list, l.members)
			l.save()
		}
	}, nil)
}
