package server

import (
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/virtualtime"
	"gopherwood/internal/wire"
	"gopherwood/replica"
	"gopherwood/zk"
)

// stalledDisks is a replicator whose commands wait for heal, while its barriers are answered after a round trip.
type stalledDisks struct{ *partitioned }

func (d stalledDisks) ReadIndex(w replica.Waiter) {
	time.AfterFunc(time.Millisecond, func() { d.replicator.ReadIndex(w) })
}

// stall is partition with stalled disks, and a leader that revalidates.
func stall(t *testing.T) (*partitioned, *rawClient, wire.ConnectRequest) {
	p, c, req := partition(t)
	p.revalidates, p.server.rep = true, stalledDisks{p}
	t.Cleanup(func() { time.Sleep(time.Millisecond) }) // for the last barrier
	return p, c, req
}

func TestResumeNeedsNoDisk(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, req := stall(t)
		c := p.hello(req)
		p.housekeep(time.Second)
		var r wire.ConnectResponse
		d := wire.NewDecoder(c.frame())
		if r.Decode(&d); r.SessionID != req.SessionID {
			t.Fatalf("answered %+v", r)
		}
		if inside := p.server.openings.inside; inside != 0 || len(p.pending) != 1 {
			t.Errorf("%d handshakes hold up others, and %d commands wait", inside, len(p.pending))
		}
		p.heal()
		c.create("/a", "", zk.ModeEphemeral)
	})
}

// The leader's word holds for one session timeout.
func TestResumeEndsWithItsRevalidation(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, req := stall(t)
		c := p.hello(req)
		p.housekeep(time.Second)
		c.frame()
		p.housekeep(4 * time.Second)
		c.ended()
		p.heal()
	})
}

func TestExpiringSessionIsNotResumedEarly(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, old, req := stall(t)
		leader := &partitioned{replicator: p.members[0], cut: true}
		leader.server.rep = stalledLeader{leader}
		p.tick(60_000)
		if len(leader.pending) == 0 {
			t.Fatal("the leader has not proposed the expiry")
		}
		c := p.hello(req)
		p.housekeep(time.Second)
		leader.heal()
		p.heal()
		var r wire.ConnectResponse
		d := wire.NewDecoder(c.frame())
		if r.Decode(&d); r.SessionID != 0 {
			t.Errorf("the client is told that it has session 0x%x", r.SessionID)
		}
		old.ended()
	})
}

// stalledLeader holds up the leader's own commands too.
type stalledLeader struct{ *partitioned }

func (l stalledLeader) TryPropose(data []byte, w replica.Waiter) error { return l.Propose(data, w) }

func TestPingOvertakesStalledWrite(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, _ := stall(t)
		p.heal()
		c := newClient(t, p.pipe(1))
		c.connect()
		synctest.Wait()
		p.cut = true
		c.send(zk.OpSetData, setReq("/", "slow"))
		p.housekeep(3 * time.Second)
		ping := c.send(zk.OpPing, nil)
		var h wire.ReplyHeader
		d := wire.NewDecoder(c.frame())
		if h.Decode(&d); h.Xid != ping || h.Err != zk.OK {
			t.Errorf("the first reply is %+v, want that to the ping", h)
		}
		p.heal()
		c.frame()
	})
}
