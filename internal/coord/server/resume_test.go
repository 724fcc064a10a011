package server

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/test/virtualtime"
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
		if inside, _ := p.server.openings.Load(); inside != 0 || len(p.pending) != 1 {
			t.Errorf("%d handshakes hold up others, and %d commands wait", inside, len(p.pending))
		}
		read := c.send(zk.OpExists, &wire.ReadRequest{Path: "/"})
		p.housekeep(2 * time.Second)
		c.replyIsTo(c.send(zk.OpPing, nil))
		p.heal()
		c.replyIsTo(read)
		c.create("/a", "", zk.ModeEphemeral)
	})
}

// The client may have gone on to a server that took the session over meanwhile, so what it has sent here is stale.
func TestContestedResumeCarriesOutNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, req := stall(t)
		c := p.hello(req)
		p.housekeep(time.Second)
		c.frame()
		c.send(zk.OpSetData, setReq("/", "stale"))
		elsewhere := newClient(t, p.pipe(2))
		elsewhere.handshake(&req)
		p.heal()
		c.ended()
		again := newClient(t, p.pipe(0))
		again.handshake(&req)
		if data, _, _ := again.get("/", false); data != "" {
			t.Errorf("the root has %q", data)
		}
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

// The leader has revalidated the session, and its close is applied before the takeover is proposed.
func TestClosedSessionIsNotResumedEarly(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, old, req := stall(t)
		c := p.hello(req)
		old.replyIsTo(old.send(zk.OpCloseSession, nil))
		p.housekeep(time.Second)
		c.endedUnanswered()
	})
}

// The close and the takeover both wait for the disks, and only the close commits.
func TestCloseEndsALaterConnectionOfTheSameServer(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, _ := stall(t)
		p.heal()
		old := newClient(t, p.pipe(1))
		old.connect()
		synctest.Wait()
		p.cut = true
		old.send(zk.OpCloseSession, nil)
		synctest.Wait()
		c := p.hello(wire.ConnectRequest{SessionID: old.session, Passwd: old.passwd})
		time.Sleep(10 * time.Millisecond)
		synctest.Wait()
		if len(p.pending) != 2 {
			t.Fatalf("%d commands wait, want the close and the takeover", len(p.pending))
		}
		p.add(p.pending[0])
		p.pending = p.pending[1:]
		p.housekeep(time.Second)
		c.endedUnanswered()
	})
}

func (c *rawClient) endedUnanswered() {
	c.t.Helper()
	defer c.nc.Close()
	if got, err := io.ReadAll(c.nc); len(got) > 0 || err != nil {
		c.t.Errorf("the client gets %x and %v, want the end of the connection", got, err)
	}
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
		write := c.send(zk.OpSetData, setReq("/", "slow"))
		p.housekeep(3 * time.Second)
		c.replyIsTo(c.send(zk.OpPing, nil))
		p.heal()
		c.replyIsTo(write)
	})
}

// An answer would make the client trust a session that nothing has confirmed lately.
func TestPingWaitsForTakeoverWithoutContact(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, req := stall(t)
		c := p.hello(req)
		p.housekeep(time.Second)
		c.frame()
		p.server.rep = p
		read := c.send(zk.OpExists, &wire.ReadRequest{Path: "/"})
		time.Sleep(ms(req.TimeOut)/3 + time.Millisecond)
		ping := c.send(zk.OpPing, nil)
		synctest.Wait()
		p.heal()
		c.replyIsTo(read)
		c.replyIsTo(ping)
	})
}

// lateBarriers answers after a long round trip.
type lateBarriers struct{ *partitioned }

func (l lateBarriers) ReadIndex(w replica.Waiter) {
	time.AfterFunc(100*time.Millisecond, func() { l.replicator.ReadIndex(w) })
}

func TestSupersededHandshakeProposesNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p, _, req := stall(t)
		p.server.rep = lateBarriers{p}
		earlier := p.hello(req)
		time.Sleep(time.Millisecond)
		synctest.Wait()
		p.server.rep = stalledDisks{p}
		p.hello(req)
		time.Sleep(time.Second)
		synctest.Wait()
		if earlier.ended(); len(p.pending) != 1 {
			t.Errorf("%d takeovers are proposed", len(p.pending))
		}
		p.heal()
	})
}

func TestEarlierHandshakeDoesNotReplaceLater(t *testing.T) {
	r := registry{sessions: map[int64]*conn{}}
	earlier, later := &conn{helloNs: 1}, &conn{helloNs: 2}
	r.setSessionConn(7, later)
	if replaced := r.setSessionConn(7, earlier); replaced != earlier || r.sessionConn(7) != later {
		t.Error("the connection that the client has left replaces the one that it uses")
	}
}

func (c *rawClient) replyIsTo(xid int32) {
	c.t.Helper()
	var h wire.ReplyHeader
	d := wire.NewDecoder(c.frame())
	if h.Decode(&d); h.Xid != xid || h.Err != zk.OK {
		c.t.Errorf("the next reply is %+v, want that to %d", h, xid)
	}
}
