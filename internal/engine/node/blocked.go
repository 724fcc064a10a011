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

// A link with a wrong MTU, or a broken proxy, carries heartbeats but no writes. The transport replaces a connection
// that stops delivering, and never one that is only slow. So a link is blocked when the same write is still waiting
// after several new connections. Its sender finds that out: a follower for its commands, and the leader for its
// entries.
//
// The leader decides, since it has a link to everybody:
//
//   - If it has a majority without the blocked followers, they give way: to their clients they have no leader.
//   - If not, and a follower reaches a majority without it, it steps down.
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
	flags       uint64 // what it said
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

// notice returns the flags of a member's notice, if it has lately sent one.
func (b *blockage) notice(from member.ID) (flags uint64, ok bool) {
	l := b.n.links[from]
	if l == nil || l.passage.noticeTerm != b.n.term || b.n.ticks >= l.passage.noticeUntil {
		return 0, false
	}
	return l.passage.flags, true
}

// anySays reports whether the notice from some blocked link has a flag.
func (b *blockage) anySays(flag uint64) bool {
	return slices.ContainsFunc(b.blocked, func(id member.ID) bool {
		flags, _ := b.notice(id)
		return flags&flag != 0
	})
}

// receive takes a notice (peer.TopicBlocked).
func (b *blockage) receive(from member.ID, body []byte) {
	n, d := b.n, decoder{b: body}
	term, flags := d.uvarint(), d.uvarint()
	if d.bad || !n.isMember(from) {
		return
	}
	l := n.linkTo(from)
	l.heardTick, l.passage.noticeTerm, l.passage.flags = n.ticks, term, flags
	l.passage.noticeUntil = n.ticks + blockedNoticeTimeouts*b.timeout()
}

// The flags of a notice.
const (
	noticeGiveWay = 1 // from the leader
	noticeAnswer  = 2 // the follower has no evidence of its own
	noticeCanLead = 4 // the follower reaches a majority without the leader
)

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
		flags, told := b.notice(id)
		if (told && flags&noticeAnswer == 0) || ((leads || id == n.lead) && n.isPresent(id) && b.cannotSend(id)) {
			b.blocked = append(b.blocked, id)
		}
	}
	for _, id := range b.blocked {
		if !slices.Contains(was, id) {
			n.log.Warn("writes do not get through between this server and another, although heartbeats do; "+blockedRemedy,
				"peer", id.Number())
		}
		if b.sendsSnapshot(id) && b.cannotSend(id) { // its connection now lasts only because it carries no entries
			n.links[id].passage.lastTick = n.ticks
		}
		if slices.Contains(was, id) { // so the tests of the links have begun
			b.notify(id, b.flagsFor(id))
		}
	}
}

func (b *blockage) flagsFor(to member.ID) (flags uint64) {
	n := b.n
	if n.lead == n.cfg.RaftID {
		sound := func(id member.ID) bool {
			return id == n.cfg.RaftID || (b.serves(id) && !b.isStuck(id, &n.links[id].passage))
		}
		if n.majority(sound) {
			return noticeGiveWay
		}
		return 0
	}
	if !b.cannotSend(to) {
		flags |= noticeAnswer
	}
	others := func(id member.ID) bool { return id != to && n.reaches(id) }
	if n.isVoter() && n.majority(others) && !b.steppedDownWithin(lastingTimeouts) {
		flags |= noticeCanLead
	}
	return flags
}

// serves reports whether a member is this leader, or responds to it on a link that is not blocked.
func (b *blockage) serves(id member.ID) bool {
	n, l := b.n, b.n.links[id]
	return id == n.cfg.RaftID || (l != nil && n.ticks-l.answerTick < 2*b.timeout() && !slices.Contains(b.blocked, id))
}

// lacksMajority reports whether blocked links keep the leader from committing.
func (b *blockage) lacksMajority() bool { return len(b.blocked) > 0 && !b.n.majority(b.serves) }

// stepsDown reports whether the leader has to.
func (b *blockage) stepsDown() bool {
	if !b.lacksMajority() || !b.anySays(noticeCanLead) {
		return false
	}
	b.n.log.Warn("this leader's writes do not reach a majority, and the other servers reach each other; stepping down")
	b.steppedDown, b.blocked = b.n.ticks, nil
	return true
}

// steppedDownWithin takes a number of election timeouts.
func (b *blockage) steppedDownWithin(timeouts uint64) bool {
	return b.steppedDown != 0 && b.n.ticks-b.steppedDown < timeouts*b.timeout()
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
