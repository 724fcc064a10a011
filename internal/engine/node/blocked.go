package node

import (
	"encoding/binary"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/member"
)

// A link with a wrong MTU, or a broken proxy, carries heartbeats but no writes. The transport replaces a connection that
// stops delivering, and never one that is only slow. So a link is blocked when the same write is still waiting after
// several new connections. Its sender finds that out: a follower for its commands, and the leader for its entries.
//
// The leader decides, since it has a link to everybody:
//
//   - If it has a majority without the blocked followers, they give way: to their clients they have no leader.
//   - If not, and the other voters are a majority that could do better, it steps down.
//   - Otherwise nobody gives way, and the status says what is wrong.

// passage is what is known of the writes on a link, in one term.
type passage struct {
	term        uint64
	reached     uint64 // the last command or entry that has got through, while the next one waits
	connections int    // that have ended meanwhile
	suspectTick uint64 // when the first one ended
	lastTick    uint64 // when the last one ended

	noticeTerm  uint64 // of the other member's last notice
	noticeUntil uint64 // tick until which that counts
	giveWay     bool   // what it said
}

// blockage is a member's part in that.
type blockage struct {
	n           *Node
	blocked     []member.ID // the leader, or the leader's followers
	steppedDown uint64      // tick; 0: never
}

// progress returns how far the writes to a member have got, and whether more are waiting.
func (b *blockage) progress(to member.ID) (reached uint64, waiting bool) {
	n := b.n
	if n.lead != n.cfg.RaftID {
		applies := !n.busy() && !n.backlogged()
		return n.origin.acked, (n.lead == to || n.lead == 0) && applies && n.origin.acked < n.origin.released
	}
	n.raw.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if member.ID(id) == to && !n.reports.from[to].busy {
			reached, waiting = p.Match, p.Match < n.lastEntry().index
		}
	})
	return reached, waiting
}

// reconnected counts a connection to a member that has been replaced.
func (b *blockage) reconnected(to member.ID) {
	n, p := b.n, &b.n.linkTo(to).passage
	reached, waiting := b.progress(to)
	if !b.isStuck(to, p) {
		p.term, p.reached, p.connections = n.term, reached, 0
	}
	if p.lastTick = n.ticks; waiting && !b.sendsSnapshot(to) {
		if p.connections++; p.connections == 1 {
			p.suspectTick = n.ticks
		}
	}
}

// isStuck reports whether connections keep ending while the same write waits.
func (b *blockage) isStuck(to member.ID, p *passage) bool {
	n := b.n
	if p.connections == 0 || p.term != n.term || n.ticks-p.lastTick > lastingConnectionTimeouts*b.timeout() {
		return false
	}
	reached, waiting := b.progress(to)
	return waiting && reached == p.reached
}

// cannotSend reports whether enough have ended, and slow disks do not explain the wait.
func (b *blockage) cannotSend(to member.ID) bool {
	n, l := b.n, b.n.links[to]
	if l == nil || l.passage.connections < blockedConnections || !b.isStuck(to, &l.passage) {
		return false
	}
	needed := b.timeout() + 2*max(n.quorumWriteTicks(), n.ticksOf(l.nextWriteMs+l.roundTripMs()))
	return n.ticks-l.passage.suspectTick >= needed
}

func (b *blockage) sendsSnapshot(to member.ID) bool {
	return slices.ContainsFunc(b.n.snap.out, func(o outgoing) bool { return o.to == to })
}

func (b *blockage) timeout() uint64 { return uint64(b.n.cfg.ElectionTicks) }

// hasNotice reports whether a member has lately said that its link to this one is blocked.
func (b *blockage) hasNotice(from member.ID) bool {
	l := b.n.links[from]
	return l != nil && l.passage.noticeTerm == b.n.term && b.n.ticks < l.passage.noticeUntil
}

// receive takes a notice (peer.TopicBlocked).
func (b *blockage) receive(from member.ID, body []byte) {
	n, d := b.n, decoder{b: body}
	term, flags := d.uvarint(), d.uvarint()
	if d.bad || !n.isMember(from) {
		return
	}
	l := n.linkTo(from)
	l.heardTick, l.passage.noticeTerm, l.passage.giveWay = n.ticks, term, flags&noticeGiveWay != 0
	l.passage.noticeUntil = n.ticks + blockedNoticeTimeouts*b.timeout()
}

const noticeGiveWay = 1

func (b *blockage) notify(to member.ID, flags uint64) {
	body := binary.AppendUvarint(binary.AppendUvarint(nil, b.n.term), flags)
	b.n.host.Send(peer.NewNotice(b.n.cfg.RaftID, to.Server(), peer.TopicBlocked, body))
}

// tick reviews the links once per heartbeat.
func (b *blockage) tick() {
	n := b.n
	if n.ticks%uint64(n.cfg.HeartbeatTicks) != 0 {
		return
	}
	was, leads := b.blocked, n.lead == n.cfg.RaftID
	b.blocked = nil
	for _, m := range n.state.members {
		id := m.RaftID
		if b.hasNotice(id) || ((leads || id == n.lead) && n.isPresent(id) && b.cannotSend(id)) {
			b.blocked = append(b.blocked, id)
		}
	}
	for _, id := range b.blocked {
		if !slices.Contains(was, id) {
			n.log.Warn("writes do not get through between this server and another, although heartbeats do; "+blockedRemedy,
				"server", id.Number())
		}
		if b.sendsSnapshot(id) && b.cannotSend(id) { // its connection now lasts only because it carries no entries
			n.links[id].passage.lastTick = n.ticks
		}
		switch {
		case leads && b.hasMajority():
			b.notify(id, noticeGiveWay)
		case leads || b.cannotSend(id): // a follower does not repeat the leader's notice
			b.notify(id, 0)
		}
	}
}

// hasMajority reports whether the leader can commit with followers whose links are beyond suspicion.
func (b *blockage) hasMajority() bool {
	n := b.n
	return n.majority(func(id member.ID) bool {
		return id == n.cfg.RaftID ||
			(n.isPresent(id) && !slices.Contains(b.blocked, id) && !b.isStuck(id, &n.links[id].passage))
	})
}

// lacksMajority reports whether blocked links keep the leader from committing.
func (b *blockage) lacksMajority() bool {
	n := b.n
	return len(b.blocked) > 0 && !n.majority(func(id member.ID) bool {
		return id == n.cfg.RaftID || (n.isPresent(id) && !slices.Contains(b.blocked, id))
	})
}

// stepsDown reports whether the leader has to. A voter that has lately done so counts as isolated, so that the voters do
// not take turns if all links are blocked.
func (b *blockage) stepsDown() bool {
	n := b.n
	if !b.lacksMajority() {
		return false
	}
	fit := func(id member.ID) bool { return n.isPresent(id) && !n.reports.from[id].isolated }
	for candidate := range ids(n.confState.GetVoters()) {
		unreached := n.reports.from[candidate].unreached
		if fit(candidate) && n.majority(func(id member.ID) bool { return fit(id) && !slices.Contains(unreached, id) }) {
			n.log.Warn("this leader's writes do not reach a majority, and the other servers reach each other; stepping down")
			b.steppedDown, b.blocked = n.ticks, nil
			return true
		}
	}
	return false
}

// steppedDownWithin takes a number of election timeouts.
func (b *blockage) steppedDownWithin(timeouts uint64) bool {
	return b.steppedDown != 0 && b.n.ticks-b.steppedDown < timeouts*b.timeout()
}

func (b *blockage) givesWay() bool {
	return slices.ContainsFunc(b.blocked, func(id member.ID) bool {
		return b.hasNotice(id) && b.n.links[id].passage.giveWay
	})
}

const blockedRemedy = "check their logs, and the MTU, proxies and firewalls between them"

// reason is Status.Blocked.
func (b *blockage) reason() string {
	n, other := b.n, b.n.lead
	switch {
	case len(b.blocked) > 0 && (n.lead != n.cfg.RaftID || b.lacksMajority()):
		other = b.blocked[0]
	case !n.isMute(): // as when the link loses the large packets of a TLS handshake too
		return ""
	}
	return fmt.Sprintf("writes do not get through between servers %d and %d, although heartbeats do; %s",
		n.cfg.RaftID.Number(), other.Number(), blockedRemedy)
}
