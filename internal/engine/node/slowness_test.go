package node

import (
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
)

const (
	secondTicks = 50
	hourMs      = 3_600_000
	startMs     = 1_700_000_000_000
)

// timed is a cluster whose members have clocks.
type timed struct {
	*cluster
	monoMs  int64
	wrongMs map[*replica]int64
}

func newTimed(t *testing.T, n int) *timed {
	c := &timed{cluster: newCluster(t, n), wrongMs: map[*replica]int64{}}
	c.run(2 * secondTicks)
	return c
}

func (c *timed) run(ticks int) {
	for range ticks {
		c.monoMs += 20
		for _, m := range c.members {
			m.node.Now(startMs+c.monoMs+c.wrongMs[m], c.monoMs)
		}
		c.tick(1)
	}
}

func (c *timed) followers() []*replica {
	return slices.DeleteFunc(slices.Clone(c.members), func(m *replica) bool { return m == c.leader() || m.dead })
}

func TestStalledLeaderGivesWayAndGoesOnServing(t *testing.T) {
	c := newTimed(t, 3)
	old := c.leader()
	old.stall = true
	var results []*result
	for range 4 * secondTicks {
		results = append(results, old.submit("a")...)
		c.run(1)
	}
	if c.leader() == old || old.node.OutpacedTicks() < 3*secondTicks {
		t.Errorf("it still leads, or has been outpaced for only %d ticks", old.node.OutpacedTicks())
	}
	if i := slices.IndexFunc(results, func(r *result) bool { return r.times != 1 || r.err != nil }); i >= 0 {
		t.Errorf("command %d of %d: %+v", i, len(results), results[i])
	}
}

func TestStalledLeaderGivesWayToAFollowerThatReachesALostOne(t *testing.T) {
	c := newTimed(t, 3)
	old, followers := c.leader(), c.followers()
	lost := followers[0].id.Server()
	c.cut = map[[2]uint16]bool{{old.id.Server(), lost}: true, {lost, old.id.Server()}: true}
	old.stall = true
	write := followers[1].submit("a")[0]
	c.run(6 * secondTicks)
	if !followers[1].node.Leadership().Mine || write.times != 1 || write.err != nil {
		t.Errorf("leadership %+v, write %+v", followers[1].node.Leadership(), write)
	}
}

func TestNobodyGivesWayWhenTheOthersCannotServe(t *testing.T) {
	for name, fault := range map[string]func(c *timed, f []*replica){
		"all stall":       func(_ *timed, f []*replica) { f[0].stall, f[1].stall = true, true },
		"another stalls":  func(_ *timed, f []*replica) { f[0].stall = true },
		"another is dead": func(c *timed, f []*replica) { c.kill(f[0]) },
		"another hangs":   func(_ *timed, f []*replica) { f[0].dead = true },
	} {
		c := newTimed(t, 3)
		leader, read := c.leader(), &result{}
		fault(c, c.followers())
		leader.stall = true
		leader.submit("a")
		c.run(20 * secondTicks)
		if err := leader.node.Barrier(read); err != nil {
			t.Fatal(err)
		}
		c.run(1)
		if s := leader.node.Status(); !s.Leadership.Mine || leader.node.OutpacedTicks() != 0 || read.times != 1 || s.CommitWaitMs < 19_000 {
			t.Errorf("%s: outpaced for %d ticks, read %+v, status %+v", name, leader.node.OutpacedTicks(), read, s)
		}
	}
}

// A snapshot that is ahead of the log could not be opened after a crash.
func TestSnapshotWaitsForTheLog(t *testing.T) {
	c := newTimed(t, 3)
	m := c.followers()[0]
	m.stall = true
	c.leader().submit("a")
	c.run(2)
	if err := m.node.TakeSnapshot(); err != nil || len(m.sm.commands) != 1 || len(m.snapshot) != 0 {
		t.Fatalf("%v; applied %q, and %d snapshots are being written", err, m.sm.commands, len(m.snapshot))
	}
	m.stall = false
	c.run(1)
	if index, _, _ := m.node.SnapshotStatus(); index != m.node.Finished() {
		t.Errorf("the snapshot is at %d of %d", index, m.node.Finished())
	}
}

func TestLateAnswerConfirmsOnlyEarlierBarriers(t *testing.T) {
	c := newTimed(t, 3)
	var answers [][]byte
	c.drop = func(m *peer.Message) bool {
		late := m.Raft.GetType() == pb.MsgReadIndexResp
		if late {
			answers = append(answers, peer.AppendMessage(nil, m))
		}
		return late
	}
	m, first, second := c.followers()[0], &result{}, &result{}
	for _, r := range []*result{first, second} {
		if err := m.node.Barrier(r); err != nil {
			t.Fatal(err)
		}
		c.run(10 * secondTicks)
	}
	if len(answers) > 8 {
		t.Errorf("%d requests in 20 s: no backoff", len(answers))
	}
	c.wire = answers[:1]
	if c.settle(); first.times != 1 || second.times != 0 {
		t.Errorf("the first answer confirmed %+v and %+v", first, second)
	}
}

// Raft repeats its probe with every heartbeat, which would fill a narrow link with copies.
func TestLargeProbeIsNotRepeatedInTransit(t *testing.T) {
	c := newTimed(t, 3)
	leader, m, copies := c.leader(), c.followers()[0], 0
	c.drop = func(msg *peer.Message) bool {
		if msg.To.Server() == m.id.Server() && len(msg.Raft.GetEntries()) > 0 {
			copies++
		}
		return msg.To.Server() == m.id.Server()
	}
	leader.node.cfg.SnapshotBytes = 1 << 30
	leader.node.raw.ReportUnreachable(uint64(m.id))
	leader.submit(strings.Repeat("x", largeMessageBytes))
	for range 5 * secondTicks {
		m.node.Receiving(leader.id)
		c.run(1)
	}
	if l := m.node.Leadership(); copies != 1 || l.Leader != leader.id {
		t.Errorf("%d copies were sent, and the follower has %+v", copies, l)
	}
	c.drop = nil
	c.run(3 * secondTicks)
	c.wantJournals(leader.sm.commands)
}

func TestOneWrongClockIsNotStamped(t *testing.T) {
	for name, fault := range map[string]func(c *timed){
		"ahead":  func(c *timed) { c.wrongMs[c.leader()] = 8 * hourMs },
		"behind": func(c *timed) { c.wrongMs[c.leader()] = -8 * hourMs },
		"ahead, and a voter has died": func(c *timed) {
			c.kill(c.followers()[0])
			c.wrongMs[c.leader()] = 8 * hourMs
		},
		"ahead, and a voter died long ago": func(c *timed) {
			c.kill(c.followers()[0])
			c.monoMs += 24 * hourMs
			c.run(5 * secondTicks)
			c.wrongMs[c.leader()] = 30_000
		},
		"ahead, and another behind": func(c *timed) { c.wrongMs[c.leader()], c.wrongMs[c.followers()[0]] = hourMs, -hourMs },
		"a follower behind":         func(c *timed) { c.wrongMs[c.followers()[0]] = -hourMs },
	} {
		c := newTimed(t, 3)
		c.leader().submit("before")
		c.run(5 * secondTicks)
		fault(c)
		for range 3 * secondTicks {
			c.run(1)
			c.leader().submit("a")
			if c.settle(); abs(c.leader().node.Status().TimeMs-(startMs+c.monoMs)) > clockToleranceMs {
				t.Fatalf("%s: the log's time is off by %d ms", name, c.leader().node.Status().TimeMs-(startMs+c.monoMs))
			}
		}
		for _, s := range c.leader().node.Status().Members {
			if m := c.member(s.RaftID); m != nil && abs(s.ClockOffsetMs-c.wrongMs[m]) > clockToleranceMs {
				t.Errorf("%s: server %d is said to be off by %d ms", name, s.ServerID, s.ClockOffsetMs)
			}
		}
	}
}

func TestLargeCommandIsNotRepeatedWhileEntriesArrive(t *testing.T) {
	c := newTimed(t, 3)
	leader, follower, copies := c.leader(), c.followers()[0], 0
	c.drop = func(m *peer.Message) bool {
		copies += int(m.Origin.Count)
		return m.Raft.GetType() == pb.MsgApp
	}
	follower.submit(strings.Repeat("x", largeMessageBytes))
	for range 150 {
		follower.node.Receiving(leader.id)
		c.run(secondTicks / 10)
	}
	if copies != 1 {
		t.Errorf("it was sent %d times", copies)
	}
}
