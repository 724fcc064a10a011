package server

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

// inPieces makes an ensemble in which a request of more than 1,000 bytes goes in pieces of 100.
func inPieces(t testing.TB, n int) *ensemble {
	return newEnsemble(t, n, func(c *Config) { c.MaxEntry, c.PieceBytes = 1000, 100 })
}

// TestLongWrite: it is answered, seen and watched like any other, in its session's order, and those of others go
// between its pieces.
func TestLongWrite(t *testing.T) {
	e := inPieces(t, 3)
	c, other, far := e.client(0), e.client(0), e.client(1)
	c.create("/a", "", 0)
	e.quiet() // at the other server, too
	far.get("/a", true)
	long := strings.Repeat("long", 1000)

	e.hold()
	c.send(zk.OpSetData, setReq("/a", "before"))
	e.await(1)
	c.send(zk.OpSetData, setReq("/a", long))
	c.send(zk.OpGetData, &wire.ReadRequest{Path: "/a"})
	c.send(zk.OpSetData, setReq("/a", "after"))
	e.await(1 + maxPieces)
	other.send(zk.OpCreate, createReq("/b", "", 0))
	e.await(1 + maxPieces + 1)
	e.mu.Lock()
	if got := len(e.log); got != 1+maxPieces+1 {
		t.Errorf("%d commands are under way", got)
	}
	e.mu.Unlock()
	e.release()

	if h, _ := other.reply(); h.Err != zk.OK {
		t.Error(h.Err)
	}
	for _, version := range []int32{1, 2} {
		h, d := c.reply()
		var stat zk.Stat
		d.Stat(&stat)
		if h.Err != zk.OK || stat.Version != version {
			t.Errorf("%v, version %d, not %d", h.Err, stat.Version, version)
		}
	}
	if data, stat, code := getReply(c.reply()); code != zk.OK || data != long || stat.Version != 2 {
		t.Errorf("the read behind it: %d bytes, version %d, %v", len(data), stat.Version, code)
	}
	if h, _ := c.reply(); h.Err != zk.OK {
		t.Error(h.Err)
	}
	e.quiet()
	if got := far.seen(); !strings.HasPrefix(got, "NodeDataChanged /a") {
		t.Errorf("events %q", got)
	}
	h, d := c.call(zk.OpMulti, &wire.MultiRequest{Ops: []wire.Op{
		{Type: zk.OpSetData, Path: "/a", Data: []byte(long), Version: -1}, {Type: zk.OpDelete, Path: "/none", Version: -1},
	}})
	if h.Err != zk.OK || d.Err() != nil {
		t.Errorf("a long multi: %v", h.Err)
	}
	if data, _, _ := far.get("/a", false); data != "after" {
		t.Errorf("a multi that was refused has changed /a: %d bytes", len(data))
	}
}

// TestLongWriteAbandoned: of a write whose client is gone before all pieces are there nothing is left, and the next one
// has its turn.
func TestLongWriteAbandoned(t *testing.T) {
	e := inPieces(t, 2)
	c, next := e.client(0), e.client(0)
	next.create("/a", "", 0)
	e.hold()
	c.send(zk.OpSetData, setReq("/a", strings.Repeat("x", 2000)))
	e.await(maxPieces)
	next.send(zk.OpSetData, setReq("/a", strings.Repeat("y", 2000)))
	e.members[0].server.sessionConn(c.session).kill(reasonQuiet)
	c.ended()
	e.release()
	if h, _ := next.reply(); h.Err != zk.OK {
		t.Fatal(h.Err)
	}
	if data, stat, _ := next.get("/a", false); data != strings.Repeat("y", 2000) || stat.Version != 1 {
		t.Errorf("%d bytes, version %d", len(data), stat.Version)
	}
}

// urgent lets a leader's datagrams and barriers overtake a log that is held, as they overtake a slow disk.
type urgent struct{ *replicator }

func (u urgent) ReadIndex(w replica.Waiter) { u.do(func() { w.Done(nil, nil) }) }
func (u urgent) ToLeader(data []byte)       { u.do(func() { u.server.Message(u.leads.Leader, data) }) }

// Pings are answered while the pieces of a write wait for slow disks, and the requests behind it keep their order.
func TestPingOvertakesLongWrite(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := inPieces(t, 1)
		c := e.piped(0)
		c.create("/a", "", 0)
		synctest.Wait()
		e.members[0].server.rep = urgent{e.members[0]}
		e.hold()
		long := strings.Repeat("x", 4000)
		write := c.send(zk.OpSetData, setReq("/a", long))
		const syncTime = 2 * time.Second
		for range 3 {
			time.AfterFunc(syncTime, func() { e.step(maxPieces, maxPieces) })
			c.replyIsTo(c.send(zk.OpPing, nil))
		}
		time.AfterFunc(syncTime, e.release)
		c.send(zk.OpGetData, &wire.ReadRequest{Path: "/a"})
		c.replyIsTo(write)
		if data, _, code := getReply(c.reply()); code != zk.OK || data != long {
			t.Errorf("the read behind it: %d bytes, %v", len(data), code)
		}
		time.Sleep(time.Second)
		c.replyIsTo(c.send(zk.OpPing, nil)) // no read deadline is left
	})
}
