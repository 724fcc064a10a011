package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

// Clients that are slow, wait, or have stopped waiting, and what others notice of them. A test that lets time pass, or
// waits until nobody has anything to do, runs in a bubble of synctest. There a goroutine that waits for a socket counts
// as busy, so the clients are piped.

// piped is client without a socket.
func (e *ensemble) piped(i int) *rawClient {
	e.t.Helper()
	c := newClient(e.t, e.pipe(i))
	c.connect()
	return c
}

// TestSlowOnce: a client did not take a reply at once. The deadline that its server then sets must not stay, or it
// would end the connection much later.
func TestSlowOnce(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	e.client(0).create("/big", strings.Repeat("x", 1_000_000), 0)
	near, far := sockets(t)
	if err := far.SetWriteBuffer(64 << 10); err != nil { // so that the reply does not go into the kernel's buffers
		t.Fatal(err)
	}
	limits := make(chan time.Time, 100)
	e.members[0].server.ServeConn(&limitedConn{far, limits})
	c := newClient(t, near)
	c.connect()
	c.send(zk.OpGetData, &wire.ReadRequest{Path: "/big"})
	last := <-limits // the server waits for its client
	c.reply()
	c.must(zk.OpPing, nil)
	for len(limits) > 0 {
		last = <-limits
	}
	if !last.IsZero() {
		t.Errorf("everything is sent, and the deadline of %v is still set", last)
	}
}

// limitedConn tells the test which deadlines its writes get.
type limitedConn struct {
	*net.TCPConn
	limits chan<- time.Time
}

func (c *limitedConn) SetWriteDeadline(t time.Time) error {
	c.limits <- t
	return c.TCPConn.SetWriteDeadline(t)
}

// TestReaderBehindEvents: a reader that waits for its client to read goes on when little is left, although there is
// always one more event to send.
func TestReaderBehindEvents(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 1, nil)
		other, c := e.piped(0), e.piped(0)
		other.create("/x", "", 0)
		other.create("/big", strings.Repeat("x", outHigh+1), 0)
		c.must(zk.OpAddWatch, &wire.AddWatchRequest{Path: "/x", Mode: zk.AddWatchPersistentRecursive})
		synctest.Wait() // its reader waits for requests, so it does not send the next event itself

		other.must(zk.OpSetData, setReq("/x", "")) // nobody reads this event, so a writer of its own is at work
		c.send(zk.OpGetData, &wire.ReadRequest{Path: "/big"})
		pinged := make(chan error, 1)
		go func() {
			_, err := c.nc.Write(request1(zk.XidPing, zk.OpPing, nil))
			pinged <- err
		}()
		synctest.Wait()
		for range 100 {
			other.must(zk.OpSetData, setReq("/x", ""))
			synctest.Wait() // a reader that was woken runs now; otherwise all 100 rounds can pass before it is scheduled
			if h, _ := parseReply(t, c.frame()); h.Xid == zk.XidPing {
				if err := <-pinged; err != nil {
					t.Error(err)
				}
				return
			}
		}
		t.Fatal("100 frames came, and the ping is not answered")
	})
}

// TestAnswerIsNotHeldBack: a read is answered, and its reader then waits for something else.
func TestAnswerIsNotHeldBack(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	c := e.client(0)
	e.mu.Lock()
	e.noSync = true
	e.mu.Unlock()
	b := append(request1(1, zk.OpGetData, &wire.ReadRequest{Path: "/"}), request1(2, zk.OpSync, &wire.PathRequest{Path: "/"})...)
	c.write(append(b, request1(3, zk.OpSetData, setReq("/", "1"))...))
	if h, _ := c.reply(); h.Xid != 1 {
		t.Errorf("reply to %d", h.Xid)
	}
}

// TestManyEventsAtOnce: one command makes more events than may wait for a client. It is sent them all if it reads.
func TestManyEventsAtOnce(t *testing.T) {
	const nodes = 2000
	e := newEnsemble(t, 1, func(c *Config) { c.MaxOutBytes = 64 << 10 })
	w, c := e.client(0), e.client(0)
	c.create("/x", "", 0)
	w.must(zk.OpAddWatch, &wire.AddWatchRequest{Path: "/x", Mode: zk.AddWatchPersistentRecursive})
	for i := range nodes {
		c.create(fmt.Sprintf("/x/%020d", i), "", zk.ModeEphemeral)
		w.frame()
	}
	c.send(zk.OpCloseSession, nil)
	for range nodes {
		if h, _ := parseReply(t, w.frame()); h.Xid != zk.XidNotification {
			t.Fatalf("reply to %d", h.Xid)
		}
	}
	w.must(zk.OpPing, nil)
}

// TestLongReadsBehindWrites: the loop executes what waits behind a write, so only a few long reads may. All are
// answered in their order.
func TestLongReadsBehindWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 1, nil)
		c := e.piped(0)
		c.create("/big", strings.Repeat("x", longReply), 0)
		c.get("/big", false)
		synctest.Wait()
		e.hold()
		b := request1(1, zk.OpSetData, setReq("/", "1"))
		const reads = 20
		for i := range int32(reads) {
			b = append(b, request1(2+i, zk.OpGetData, &wire.ReadRequest{Path: "/big"})...)
		}
		c.write(b)
		synctest.Wait()
		if waiting := e.members[0].server.conns()[0].queue.len - 1; waiting != outHigh/longReply {
			t.Errorf("%d reads wait behind the write", waiting)
		}
		e.release()
		for i := range int32(reads + 1) {
			if h, _ := c.reply(); h.Xid != 1+i || h.Err != zk.OK {
				t.Fatalf("reply to %d: %v, want one to %d", h.Xid, h.Err, 1+i)
			}
		}
	})
}

// TestTotalBoundInOneBatch: many clients have long reads behind their writes, and one batch answers them all.
func TestTotalBoundInOneBatch(t *testing.T) {
	const clients, reads, size, limit = 20, 10, 1 << 20, 16 << 20
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 1, func(c *Config) { c.MaxOutTotal = limit })
		s := e.members[0].server
		e.piped(0).create("/big", strings.Repeat("x", size-100), 0)
		var all []*rawClient
		for range clients {
			all = append(all, e.piped(0))
		}
		e.quiet()
		e.hold()
		for _, c := range all {
			b := request1(1, zk.OpSetData, setReq("/", "1"))
			for i := range int32(reads) {
				b = append(b, request1(2+i, zk.OpGetData, &wire.ReadRequest{Path: "/big"})...)
			}
			c.write(b)
		}
		synctest.Wait()
		held := 0
		e.add(proposal{from: e.members[0], w: waiterFunc(func() {
			for _, c := range s.conns() {
				c.mu.Lock()
				held += c.ownBytesLocked()
				c.mu.Unlock()
			}
		})})
		e.step(clients+1, clients+1)
		if held == 0 || held > size {
			t.Errorf("%d bytes wait to be sent at the end of the batch", held)
		}
		e.release()
		for _, c := range all {
			for range 1 + reads {
				c.reply()
			}
		}
	})
}

type waiterFunc func()

func (f waiterFunc) Done(any, error) { f() }

// TestGivenUp: a client has stopped waiting for its turn at one server and is served by another. When its turn comes,
// its session stays where it is.
func TestGivenUp(t *testing.T) {
	testenv.LinuxOnly(t, "sock.HasHungUp")
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 2, nil)
		e.members[0].server.openings.Limit = 1
		c := e.piped(1)
		e.quiet()
		e.hold()
		before := make(chan struct{})
		go func() { defer close(before); e.piped(0) }()
		e.await(1)
		near, far := sockets(t) // only a socket tells whether the other end has gone
		e.members[0].server.ServeConn(far)
		gone := &rawClient{t: t, nc: near} // without newClient's deadline, which would be of the bubble's time
		b, mark := wire.BeginFrame(nil)
		gone.write(endFrame((&wire.ConnectRequest{TimeOut: 10_000, SessionID: c.session, Passwd: c.passwd}).Append(b), mark))
		time.Sleep(impatience)
		near.Close()
		if _, err := far.Read(make([]byte, 1)); err != io.EOF { // the server's end knows of it
			t.Fatal(err)
		}
		e.release()
		<-before
		synctest.Wait()
		c.must(zk.OpSetData, setReq("/", "1"))
	})
}

// TestReconfigEndsWithItsClient: a client's connection breaks while it waits for a reconfig, and it comes back.
func TestReconfigEndsWithItsClient(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 3, func(c *Config) {
			c.Reconfig, c.Security.SkipACL, c.ReconfigTimeout = true, true, 2*testDeadline
		})
		c := e.piped(0)
		c.send(zk.OpReconfig, &wire.ReconfigRequest{LeavingServers: []byte("9"), CurConfigID: -1})
		synctest.Wait()
		c.nc.Close()
		again := newClient(t, e.pipe(0))
		again.session, again.passwd = c.session, c.passwd
		if r := again.connect(); r.SessionID != c.session {
			t.Error("the session is gone")
		}
	})
}

// TestReadsDuringRestore: a read that waits while a snapshot is taken over must not show the new state. Its client has
// not been told of the changes, and with the new zxid it would not be told when it comes back. So the tree stays locked
// until every client is cut off.
func TestReadsDuringRestore(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	first, _ := e.client(0), e.client(0)
	e.quiet()
	s := e.members[0].server
	last := s.conns()[1]
	last.mu.Lock() // so that the first client is cut off, and this one is not yet
	restored := make(chan error, 1)
	defer func() {
		last.mu.Unlock()
		if err := <-restored; err != nil {
			t.Error(err)
		}
	}()
	go e.do(func() {
		var snapshot bytes.Buffer
		v, err := s.View()
		if err == nil {
			_, err = v.WriteTo(&snapshot)
			v.Close()
		}
		restored <- errors.Join(err, s.Restore(&snapshot))
	})
	first.ended()
	if s.Mu.TryRLock() {
		s.Mu.RUnlock()
		t.Error("the new state can be read by a client that is not cut off")
	}
}
