package node

import (
	"log/slog"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
)

var largeCommand = strings.Repeat("x", 3000)

// blackHole models the transport on links that lose large packets: a main connection delivers nothing from the first
// large message on, until it is replaced. The members probe the quorum as servers do.
type blackHole struct {
	*timed
	stalled map[[2]*replica]int // for how many ticks
	loses   func(from, to *replica) bool
}

func newBlackHole(c *timed, loses func(from, to *replica) bool) *blackHole {
	h := &blackHole{c, map[[2]*replica]int{}, loses}
	for _, m := range c.members {
		m.node.cfg.SnapshotBytes = 1 << 30 // a snapshot would bypass the model
	}
	c.drop = func(m *peer.Message) bool {
		way := [2]*replica{c.members[m.From.Server()-1], c.members[m.To.Server()-1]}
		if loses(way[0], way[1]) && len(peer.AppendMessage(nil, m)) > 1400 {
			h.stalled[way] = max(h.stalled[way], 1)
		}
		return h.stalled[way] > 0 && !m.IsUrgent()
	}
	return h
}

func (h *blackHole) run(seconds int) {
	for tick := range seconds * secondTicks {
		for _, from := range h.members {
			if tick%(secondTicks/2) == 0 {
				_ = from.node.Barrier(&result{})
			}
			for _, to := range h.members {
				if tick%5 == 0 && to != from && from.node.MayTakeOver() {
					from.node.LinkTested(to.id, !h.loses(from, to) && !h.loses(to, from))
				}
				if way := [2]*replica{from, to}; h.stalled[way] > secondTicks && !to.dead {
					h.stalled[way] = 0
					to.node.PeerUp(from.id)
					from.node.PeerReachable(to.id.Server())
				} else if h.stalled[way] > 0 {
					h.stalled[way]++
				}
			}
		}
		h.timed.run(1)
	}
}

func TestBlockedMemberGivesWayAndReturns(t *testing.T) {
	for _, name := range []string{"follower sending", "follower receiving", "leader sending", "leader receiving"} {
		t.Run(name, func(t *testing.T) {
			c := newTimed(t, 3)
			victim, term, broken := c.leader(), c.leader().node.term, true
			if strings.HasPrefix(name, "follower") {
				victim = c.followers()[0]
			}
			h := newBlackHole(c, func(from, to *replica) bool {
				return broken && ((strings.HasSuffix(name, "sending") && from == victim) ||
					(strings.HasSuffix(name, "receiving") && to == victim))
			})
			results := map[*replica]*result{}
			for _, m := range c.members {
				results[m] = m.submit(largeCommand)[0]
			}
			h.run(10)
			for range 30 {
				for _, m := range c.members {
					s := m.node.Status()
					if is := m == victim; m.node.GivesWay() != is || (s.Blocked != "") != is || (s.Leadership.Leader == 0) != is {
						t.Fatalf("server %d, with %d broken: %+v", m.id.Server(), victim.id.Server(), s)
					}
					if m != victim && results[m].times != 1 {
						t.Fatalf("server %d cannot write", m.id.Server())
					}
				}
				h.run(1)
			}
			if strings.HasPrefix(name, "follower") && c.leader().node.term != term {
				t.Error("there was an election")
			}
			broken = false
			if h.run(5); victim.node.GivesWay() || victim.node.Status().Blocked != "" || results[victim].times != 1 {
				t.Errorf("after the repair: %+v", victim.node.Status())
			}
		})
	}
}

func TestNobodyGivesWayWithoutABetterMajority(t *testing.T) {
	c := newTimed(t, 3)
	leader, follower := c.leader(), c.followers()[0]
	c.kill(c.followers()[1])
	h := newBlackHole(c, func(from, _ *replica) bool { return from == follower })
	follower.submit(largeCommand)
	h.run(30)
	if c.leader() != leader || follower.node.GivesWay() || follower.node.Status().Blocked == "" {
		t.Errorf("%+v", follower.node.Status())
	}
}

func TestLeaderStaysWhenAllLinksAreBlocked(t *testing.T) {
	c := newTimed(t, 3)
	h := newBlackHole(c, func(_, _ *replica) bool { return true })
	for _, m := range c.members {
		m.submit(largeCommand)
	}
	h.run(30)
	for _, m := range c.members {
		if m.node.Elections() > 1 || m.node.GivesWay() || m.node.Status().Blocked == "" {
			t.Errorf("%d elections: %+v", m.node.Elections(), m.node.Status())
		}
	}
}

func TestLeaderStepsDownWithOneBlockedAndOneDeafFollower(t *testing.T) {
	c := newTimed(t, 3)
	leader, f := c.leader(), c.followers()
	h := newBlackHole(c, func(from, to *replica) bool { return from == leader && to == f[0] })
	leader.submit(largeCommand)
	h.run(10)
	c.cut[[2]uint16{leader.id.Server(), f[1].id.Server()}] = true
	r := f[0].submit(largeCommand)[0]
	if h.run(8); r.times != 1 {
		t.Errorf("%+v", f[0].node.Status())
	}
}

func TestPreferredServerDoesNotLeadAcrossABlackHole(t *testing.T) {
	for _, toLeader := range []bool{true, false} {
		c := newTimed(t, 3)
		leader, preferred, broken := c.leader(), c.followers()[0], true
		h := newBlackHole(c, func(from, to *replica) bool {
			return broken && from == preferred && (to == leader) == toLeader
		})
		preferred.node.cfg.Priority = 1
		if h.run(20); c.leader() != leader {
			t.Error("leadership has moved")
		}
		broken = false
		if h.run(2); c.leader() != preferred { // its probation has gone on meanwhile
			t.Error("leadership has not moved after the repair")
		}
	}
}

func TestReconnectsBesideStalledDisksBlockNobody(t *testing.T) {
	c := newTimed(t, 3)
	for _, m := range c.members {
		m.stall = true
		m.submit("a")
	}
	for second := range 30 {
		c.run(secondTicks)
		for _, m := range c.members {
			for _, to := range c.members {
				if second < 3 && to != m {
					m.node.PeerReachable(to.id.Server())
				}
			}
			if s := m.node.Status(); s.Blocked != "" || s.Leadership.Leader == 0 {
				t.Fatalf("after %d s: %+v", second, s)
			}
		}
	}
}

func TestLeaderIsElectedRightAfterAnOutage(t *testing.T) {
	for ticks := secondTicks; ticks <= 5*secondTicks; ticks += 7 {
		for _, retransmitted := range []bool{true, false} {
			c := newTimed(t, 3)
			var held, heartbeats [][]byte // which the urgent connection may deliver last
			c.drop = func(m *peer.Message) bool {
				if held = append(held, peer.AppendMessage(nil, m)); m.Raft.GetType() == pb.MsgHeartbeat {
					heartbeats = append(heartbeats, peer.AppendMessage(nil, m))
				}
				return true
			}
			c.run(ticks)
			if c.drop = nil; retransmitted {
				c.wire = append(held, heartbeats...)
			} else {
				c.connect()
			}
			r := c.members[0].submit("a")[0]
			if c.run(secondTicks / 4); r.times != 1 {
				t.Errorf("no write after an outage of %d ticks; retransmitted: %v", ticks, retransmitted)
			}
		}
	}
}

func TestPreferredServerLeadsOnlyIfAllVotersReachIt(t *testing.T) {
	for direction := range 2 {
		c := newTimed(t, 3)
		leader, f := c.leader(), c.followers()
		c.drop = func(m *peer.Message) bool {
			return m.From == f[direction].id && m.To.Server() == f[1-direction].id.Server()
		}
		var log strings.Builder
		leader.node.preference.log, f[0].node.cfg.Priority = slog.New(slog.NewTextHandler(&log, nil)), 1
		if c.run(60 * secondTicks); c.leader() != leader {
			t.Errorf("direction %d: leadership has moved", direction)
		}
		if strings.Count(log.String(), "does not get leadership") != 1 {
			t.Errorf("direction %d: the leader does not say why, once:\n%s", direction, &log)
		}
		c.kill(f[1])
		if c.run(20 * secondTicks); c.leader() != f[0] {
			t.Errorf("direction %d: a voter that is down keeps the preferred server from leading", direction)
		}
	}
}
