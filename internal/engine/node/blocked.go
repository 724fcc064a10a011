package node

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"slices"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/fields"
	"gopherwood/internal/platform/member"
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
	flow        flow   // as last observed

	noticeTerm  uint64 // of the other member's last notice
	noticeUntil uint64 // tick until which that counts
	flags       uint64 // what it said
}

// flow is how far the writes to a member have got.
type flow struct {
	reached  uint64 // the last command or entry that has got through
	waiting  bool   // more are waiting
	snapshot bool   // a snapshot is being sent to it
}

// blockage is a member's part in that.
type blockage struct {
	log         *slog.Logger
	passages    map[member.ID]passage // of members; looked up only
	blocked     []member.ID           // the leader, or the leader's followers
	steppedDown uint64                // tick; 0: never
}

// reconnected counts a connection to a member that has been replaced.
func (b *blockage) reconnected(now instant, to member.ID, f flow) {
	p := b.passages[to]
	if p.flow = f; !p.isStuck(now) {
		p.term, p.reached, p.connections = now.term, f.reached, 0
	}
	if p.lastTick = now.tick; f.waiting && !f.snapshot {
		if p.connections++; p.connections == 1 {
			p.suspectTick = now.tick
		}
	}
	b.passages[to] = p
}

// suspects reports whether review needs a member's flow.
func (b *blockage) suspects(id member.ID) bool { return b.passages[id].connections > 0 }

// observe takes a member's flow.
func (b *blockage) observe(to member.ID, f flow) {
	p := b.passages[to]
	p.flow = f
	b.passages[to] = p
}

// isStuck reports whether connections keep ending while the same write waits.
func (p passage) isStuck(now instant) bool {
	return p.connections > 0 && p.term == now.term && now.tick-p.lastTick <= lastingConnectionTimeouts*now.election &&
		p.flow.waiting && p.flow.reached == p.reached
}

// cannotSend reports whether enough have ended, and slow disks do not explain the wait.
func (b *blockage) cannotSend(now instant, m *measurements, to member.ID) bool {
	p, l := b.passages[to], m.links[to]
	if l == nil || p.connections < blockedConnections || !p.isStuck(now) {
		return false
	}
	return now.tick-p.suspectTick >= now.election+2*max(m.quorumWriteTicks(now), now.ticksOf(l.writeMs()))
}

// notice returns the flags of a member's notice, if it has lately sent one.
func (b *blockage) notice(now instant, from member.ID) (flags uint64, ok bool) {
	p := b.passages[from]
	if p.noticeTerm != now.term || now.tick >= p.noticeUntil {
		return 0, false
	}
	return p.flags, true
}

// anySays reports whether the notice from some blocked link has a flag.
func (b *blockage) anySays(now instant, flag uint64) bool {
	return slices.ContainsFunc(b.blocked, func(id member.ID) bool {
		flags, _ := b.notice(now, id)
		return flags&flag != 0
	})
}

// receive takes a notice (peer.TopicBlocked), and reports whether it was a member's and well-formed.
func (b *blockage) receive(now instant, from member.ID, body []byte) bool {
	d := fields.Decoder{Rest: body}
	term, flags := d.Uvarint(), d.Uvarint()
	if d.Failed() || !now.isMember(from) {
		return false
	}
	p := b.passages[from]
	p.noticeTerm, p.flags, p.noticeUntil = term, flags, now.tick+blockedNoticeTimeouts*now.election
	b.passages[from] = p
	return true
}

// The flags of a notice.
const (
	noticeGiveWay = 1 // from the leader
	noticeAnswer  = 2 // the follower has no evidence of its own
	noticeCanLead = 4 // the follower reaches a majority without the leader
)

// review decides which links are blocked, and returns the notices to send.
func (b *blockage) review(now instant, m *measurements) (notices []*peer.Message) {
	was := b.blocked
	b.blocked = nil
	for _, other := range now.members {
		id := other.RaftID
		flags, told := b.notice(now, id)
		if (told && flags&noticeAnswer == 0) ||
			((now.leads() || id == now.lead) && m.isPresent(now, id) && b.cannotSend(now, m, id)) {
			b.blocked = append(b.blocked, id)
		}
	}
	for _, id := range b.blocked {
		if !slices.Contains(was, id) {
			b.log.Warn("writes do not get through between this server and another, although heartbeats do; "+blockedRemedy,
				"peer", id.Number())
		}
		if p := b.passages[id]; p.flow.snapshot && b.cannotSend(now, m, id) {
			p.lastTick = now.tick // its connection now lasts only because it carries no entries
			b.passages[id] = p
		}
		if slices.Contains(was, id) { // so the tests of the links have begun
			body := binary.AppendUvarint(binary.AppendUvarint(nil, now.term), b.flagsFor(now, m, id))
			notices = append(notices, peer.NewNotice(now.self, id.Server(), peer.TopicBlocked, body))
		}
	}
	return notices
}

func (b *blockage) flagsFor(now instant, m *measurements, to member.ID) (flags uint64) {
	if now.leads() {
		sound := func(id member.ID) bool {
			return id == now.self || (b.serves(now, m, id) && !b.passages[id].isStuck(now))
		}
		if now.majority(sound) {
			return noticeGiveWay
		}
		return 0
	}
	if !b.cannotSend(now, m, to) {
		flags |= noticeAnswer
	}
	others := func(id member.ID) bool { return id != to && m.reaches(now, id) }
	if now.isVoter() && now.majority(others) && !b.steppedDownWithin(now, lastingTimeouts) {
		flags |= noticeCanLead
	}
	return flags
}

// serves reports whether a member is this leader, or responds to it on a link that is not blocked.
func (b *blockage) serves(now instant, m *measurements, id member.ID) bool {
	return id == now.self || (m.responds(now, id) && !slices.Contains(b.blocked, id))
}

// lacksMajority reports whether blocked links keep the leader from committing.
func (b *blockage) lacksMajority(now instant, m *measurements) bool {
	return len(b.blocked) > 0 && !now.majority(func(id member.ID) bool { return b.serves(now, m, id) })
}

// stepsDown reports whether the leader has to.
func (b *blockage) stepsDown(now instant, m *measurements) bool {
	if !b.lacksMajority(now, m) || !b.anySays(now, noticeCanLead) {
		return false
	}
	b.log.Warn("this leader's writes do not reach a majority, and the other servers reach each other; stepping down")
	b.steppedDown, b.blocked = now.tick, nil
	return true
}

// steppedDownWithin takes a number of election timeouts.
func (b *blockage) steppedDownWithin(now instant, timeouts uint64) bool {
	return b.steppedDown != 0 && now.tick-b.steppedDown < timeouts*now.election
}

const blockedRemedy = "check their logs, and the MTU, proxies and firewalls between them"

// reason is Status.Blocked. mute is Node.isMute.
func (b *blockage) reason(now instant, m *measurements, mute bool) string {
	other := now.lead
	switch {
	case len(b.blocked) > 0 && (!now.leads() || b.lacksMajority(now, m)):
		other = b.blocked[0]
	case !mute: // as when the link loses the large packets of a TLS handshake too
		return ""
	}
	return fmt.Sprintf("writes do not get through between servers %d and %d, although heartbeats do; %s",
		now.self.Number(), other.Number(), blockedRemedy)
}
