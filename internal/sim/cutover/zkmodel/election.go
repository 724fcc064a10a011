package zkmodel

import (
	"cmp"
	"maps"
	"math"
	"time"

	"gopherwood/internal/coord/migration/zab"
)

// noLeader is whom observers vote for.
const noLeader = math.MinInt64

// election is FastLeaderElection. It lasts until the process ends or hears of other members.
type election struct {
	p    *process
	mesh *mesh

	proposal zab.Vote           // Round is the logical clock
	votes    map[int64]zab.Vote // of this round; nil: no round has begun
	settled  map[int64]zab.Vote // of servers that lead or follow
	early    []func()           // notifications that came before the round
	agreed   bool               // the proposal has a quorum, and finalizeWait is running
	interval time.Duration      // of silence, after which notifications are repeated
	timer    *time.Timer
	due      time.Time
}

func (p *process) startElection() {
	e := &election{p: p}
	e.mesh = openMesh(p, e.receive)
	p.election, p.state = e, zab.RoleLooking
	p.vote = zab.Vote{Leader: p.id, Zxid: p.db.zxid, Epoch: p.host.disk.currentEpoch}
	e.look()
}

// schedule replaces the election's only timer.
func (e *election) schedule(d time.Duration, event func()) {
	var t *time.Timer
	t = e.p.after(d, func() {
		if e.timer == t {
			event()
		}
	})
	e.timer, e.due = t, time.Now().Add(d)
}

func (e *election) lookAfter(d time.Duration) { e.schedule(d, e.look) }

// look begins a round (lookForLeader).
func (e *election) look() {
	e.votes, e.settled, e.interval = map[int64]zab.Vote{}, map[int64]zab.Vote{}, finalizeWait
	e.propose(e.ownVote(), e.proposal.Round+1)
	e.schedule(e.interval, e.repeat)
	early := e.early
	e.early = nil
	for _, count := range early {
		if e.votes != nil {
			count()
		}
	}
}

func (e *election) repeat() {
	e.broadcast()
	e.interval = min(2*e.interval, maxNotificationInterval)
	e.schedule(e.interval, e.repeat)
}

func (e *election) ownVote() zab.Vote {
	if p := e.p; p.config.isVoter(p.id) {
		return zab.Vote{Leader: p.id, Zxid: p.db.zxid, Epoch: p.host.disk.currentEpoch}
	}
	return zab.Vote{Leader: noLeader, Zxid: math.MinInt64, Epoch: math.MinInt64}
}

func (e *election) propose(v zab.Vote, round int64) {
	e.proposal, e.agreed = zab.Vote{Leader: v.Leader, Zxid: v.Zxid, Epoch: v.Epoch, Round: round}, false
	e.broadcast()
}

func (e *election) broadcast() {
	all := maps.Clone(e.p.config.lines)
	maps.Copy(all, e.p.lastSeen.lines)
	for _, id := range all.IDs() {
		if e.p.isVoter(int64(id)) {
			e.tell(int64(id), e.proposal)
		}
	}
}

func (e *election) tell(sid int64, v zab.Vote) {
	v.Role, v.Config = e.p.state, e.p.config.text()
	e.mesh.send(sid, v)
}

// receive handles a notification (WorkerReceiver).
func (e *election) receive(sid int64, v zab.Vote) {
	p := e.p
	looking := p.state == zab.RoleLooking
	switch {
	case looking && e.adoptConfig(parseConfig(v.Config)):
	case !p.isVoter(sid):
		current := p.vote
		current.Round = e.proposal.Round
		e.tell(sid, current)
	case !looking:
		if v.Role == zab.RoleLooking {
			e.tell(sid, p.vote)
		}
	case e.votes == nil:
		e.early = append(e.early, func() { e.count(sid, v) })
	default:
		if v.Role == zab.RoleLooking && v.Round < e.proposal.Round {
			e.tell(sid, e.proposal)
		}
		e.count(sid, v)
	}
}

// adoptConfig takes a newer configuration, and reports whether that has ended the election. Without reconfigEnabled
// the configuration stays, and the election ends all the same. The election port is closed until the thread that waits
// for notifications times out.
func (e *election) adoptConfig(c config) (restarted bool) {
	p, was := e.p, e.p.config
	if c.version <= was.version {
		return false
	}
	p.commitConfig(c, noLeader)
	if maps.Equal(c.lines, was.lines) {
		return false
	}
	e.mesh.close()
	e.schedule(max(time.Until(e.due), time.Millisecond), p.startElection)
	return true
}

func better(a, b zab.Vote) bool {
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Zxid, b.Zxid), cmp.Compare(a.Leader, b.Leader)) > 0
}

// count takes a voter's notification into the round.
func (e *election) count(sid int64, v zab.Vote) {
	if e.agreed && !better(v, e.proposal) {
		e.schedule(finalizeWait, e.finalize)
		return
	}
	e.agreed = false
	e.schedule(e.interval, e.repeat)
	switch {
	case !e.p.isVoter(v.Leader):
	case v.Role == zab.RoleLooking:
		e.countLooking(sid, v)
	case v.Role == zab.RoleFollowing, v.Role == zab.RoleLeading:
		e.countSettled(sid, v)
	}
}

func (e *election) countLooking(sid int64, v zab.Vote) {
	switch {
	case v.Round < e.proposal.Round:
		return
	case v.Round > e.proposal.Round:
		clear(e.votes)
		best := e.ownVote()
		if better(v, best) {
			best = v
		}
		e.propose(best, v.Round)
	case better(v, e.proposal):
		e.propose(v, v.Round)
	}
	e.votes[sid] = v
	if e.agreed = e.hasQuorum(e.votes, e.proposal); e.agreed {
		e.schedule(finalizeWait, e.finalize)
	}
}

func (e *election) countSettled(sid int64, v zab.Vote) {
	sameRound := v.Round == e.proposal.Round
	confirmed := func(votes map[int64]zab.Vote) bool {
		votes[sid] = v
		return e.hasQuorum(votes, v) && (v.Leader == e.p.id && sameRound || v.Leader != e.p.id && votes[v.Leader].Role == zab.RoleLeading)
	}
	if sameRound && confirmed(e.votes) || confirmed(e.settled) {
		e.proposal = v
		e.finalize()
	}
}

func (e *election) hasQuorum(votes map[int64]zab.Vote, want zab.Vote) bool {
	agree := map[int64]bool{}
	for sid, v := range votes { // as Vote.equals compares
		settled := v.Role != zab.RoleLooking && want.Role != zab.RoleLooking
		agree[sid] = v.Leader == want.Leader && v.Epoch == want.Epoch && (settled || v.Zxid == want.Zxid && v.Round == want.Round)
	}
	return e.p.hasAllQuorums(agree)
}

func (e *election) finalize() {
	e.votes, e.timer, e.agreed = nil, nil, false
	e.p.assume(e.proposal)
}
