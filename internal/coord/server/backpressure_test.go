package server

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

// smallLimit is the lowest memory limit that the manual recommends.
type smallLimit struct{ fakeMemory }

func (*smallLimit) Plan() memlimit.Plan { return memlimit.PlanFor(256 << 20) }

func underSmallLimit(t *testing.T) (*ensemble, *Server, *smallLimit) {
	limit := new(smallLimit)
	e := newEnsemble(t, 1, func(c *Config) { c.Memory = limit })
	e.measure()
	return e, e.members[0].server, limit
}

func largeValue(i int) string { return strings.Repeat(fmt.Sprintf("%09d,", i), 100_000) }

func (c *rawClient) createWide(path string) {
	c.create(path, "", 0)
	multi := &wire.MultiRequest{}
	for i := range costlySteps {
		multi.Ops = append(multi.Ops, wire.Op{Type: zk.OpCreate, Path: fmt.Sprintf("%s/%060d", path, i), ACL: zk.OpenACL()})
	}
	c.must(zk.OpMulti, multi)
}

func (c *rawClient) expectData(want string) {
	c.t.Helper()
	if got, _, code := getReply(c.reply()); got != want {
		c.t.Fatalf("read %d bytes that begin with %.20q (%v), want %.20q", len(got), got, code, want)
	}
}

func (c *rawClient) expectChildren(want int) {
	c.t.Helper()
	h, d := c.reply()
	if names := d.Strings(nil); len(names) != want {
		c.t.Fatalf("listed %d children (%v), want %d", len(names), h.Err, want)
	}
}

// occupy fills a gate until the returned function is called.
func occupy(g *admission.Turnstile) (free func()) {
	n := admission.GateWidth()
	for range n {
		g.Pass(func() bool { return true })
	}
	return func() {
		for range n {
			g.Leave()
		}
	}
}

func withAndWithoutTLS(t *testing.T, test func(*testing.T, *ensemble, *Server)) {
	for _, name := range []string{"plain", "TLS"} {
		t.Run(name, func(t *testing.T) {
			e, s, _ := underSmallLimit(t)
			if name == "TLS" {
				e.guard = anonymousGuard(t)
			}
			test(t, e, s)
		})
	}
}

func TestOutBufferSplices(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		var o outBuffer
		var want, got []byte
		for range rng.IntN(8) {
			piece := fmt.Append(nil, rng.Uint64()>>rng.IntN(64))
			if want = append(want, piece...); rng.IntN(2) == 0 {
				o.b = append(o.b, piece...)
			} else {
				o.insert(len(o.b), &segment{data: piece})
			}
		}
		o.insert(len(o.b), &segment{data: []byte("cut")})
		o.cut(len(o.splices) - 1)
		for ; o.sent < o.size(); o.sent = len(got) {
			next := o.next(1+rng.IntN(30), make([]byte, rng.IntN(20)))
			got = append(got, next[:1+rng.IntN(len(next))]...)
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("sent %s, want %s", got, want)
		}
	}
}

// Unread values take no memory until they are replaced, and then count once.
func TestHerdSharesValues(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const znodes = 4
		e, s, limit := underSmallLimit(t)
		writer, herd := e.piped(0), make([]*rawClient, 120)
		for i := range herd {
			if i < znodes {
				writer.create(fmt.Sprint("/", i), largeValue(i), 0)
			}
			herd[i] = e.piped(0)
			herd[i].send(zk.OpGetData, &wire.ReadRequest{Path: fmt.Sprint("/", i%znodes)})
		}
		expectTotal := func(values int64) {
			t.Helper()
			if synctest.Wait(); s.replies.total.Load() != values*int64(len(largeValue(0))) {
				t.Fatalf("replies take %d bytes, want %d values", s.replies.total.Load(), values)
			}
		}
		expectTotal(0)
		writer.must(zk.OpSetData, setReq("/0", largeValue(9)))
		writer.must(zk.OpDelete, &wire.Op{Type: zk.OpDelete, Path: "/1", Version: -1})
		expectTotal(2)
		limit.live.Store(limit.Plan().Heap) // but only with the replies
		for range 2 * admission.MemoryPatience / time.Second {
			e.measure()
			time.Sleep(time.Second / 2)
			s.Housekeep(s.Age())
		}
		e.measure()
		writer.create("/not-refused", largeValue(9), 0)
		writer.send(zk.OpGetData, &wire.ReadRequest{Path: "/0"})
		writer.expectData(largeValue(9))
		for i, c := range herd {
			if i < 2*znodes {
				c.expectData(largeValue(i % znodes))
			}
			c.nc.Close()
		}
		expectTotal(0)
	})
}

func TestOutdatedValuesDoNotDelayReadsOfOtherZnodes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, s, _ := underSmallLimit(t)
		c, value := e.piped(0), largeValue(1)
		c.create("/hot", value, 0)
		c.create("/cold", value, 0)
		for !s.replies.isFull() {
			e.piped(0).send(zk.OpGetData, &wire.ReadRequest{Path: "/hot"})
			synctest.Wait()
			c.must(zk.OpSetData, setReq("/hot", value))
		}
		if c.get("/cold", false); !s.replies.isFull() {
			t.Error("the read has waited for the slow readers")
		}
	})
}

// The old values of slow readers use up the budget. Those readers wait, and others read the same znode at once.
func TestSlowReadersDelayOnlyThemselves(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, s, _ := underSmallLimit(t)
		prompt, slow, value := e.piped(0), e.piped(0), largeValue(1)
		hot := &wire.ReadRequest{Path: "/hot"}
		prompt.create("/hot", value, 0)
		prompt.get("/hot", false)
		slow.send(zk.OpGetData, hot)
		time.Sleep(2 * slowReading)
		slow.expectData(value)
		stall := func() {
			e.piped(0).send(zk.OpGetData, hot)
			synctest.Wait()
			prompt.must(zk.OpSetData, setReq("/hot", value))
		}
		for !s.replies.isFull() {
			stall()
		}
		slow.send(zk.OpGetData, hot)
		if synctest.Wait(); s.replies.waiting.Load() != 1 {
			t.Error("a client that is known to be slow does not wait")
		}
		began := time.Now()
		e.piped(0).get("/hot", false)
		for range 20 { // more than can be lent
			stall()
		}
		for range 20 {
			prompt.get("/hot", false)
		}
		if waited := time.Since(began); waited >= slowReading {
			t.Errorf("other clients have waited for %v", waited)
		}
		if total, budget := s.replies.total.Load(), s.replies.budget(); total > budget+budget/lendingShare {
			t.Errorf("replies take %d bytes of %d", total, budget)
		}
	})
}

// Unfinished requests hold all buffers. More of them wait, and one that arrives at once passes.
func TestSlowSendersDelayOnlyThemselves(t *testing.T) {
	testenv.LinuxOnly(t, "sock.Queued")
	withAndWithoutTLS(t, func(t *testing.T, e *ensemble, s *Server) {
		prompt, line := e.client(0), &s.memory.Requests
		prompt.create("/a", "", 0)
		request, begun := request1(1, zk.OpSetData, setReq("/a", largeValue(1))), readBufferBytes+1
		var slow []*rawClient
		for !line.HasWaiters() {
			slow = append(slow, e.client(0))
			slow[len(slow)-1].write(request[:begun])
			poll.Until(t, "the request has a buffer, or waits", func() bool {
				return s.inTotal.Load() >= int64(len(slow)*len(request)) || line.HasWaiters()
			})
		}
		prompt.must(zk.OpSetData, setReq("/a", largeValue(2)[:2*readBufferBytes-100]))
		if !line.HasWaiters() {
			t.Error("the line has moved")
		}
		for _, c := range slow {
			c.write(request[begun:])
			if h, _ := c.reply(); h.Err != zk.OK {
				t.Errorf("a slow sender got %v", h.Err)
			}
		}
		poll.Until(t, "the loan is returned", func() bool { return line.Lent.Load() == 0 })
	})
}

// A cached listing needs no turn at the gate, but each client has its own ACL check and watch.
func TestSharedListing(t *testing.T) {
	plain := (&wire.ReadRequest{Path: "/wide", Watch: true}).Append(nil)
	page := wire.PageRequest{MaxBytes: maxPageBytes, From: wire.PageCursor{Czxid: wire.FirstPageCzxid}}
	for _, request := range []rawRecord{rawRecord(plain), rawRecord(page.Append(slices.Clone(plain)))} {
		e := newEnsemble(t, 1, nil)
		first, second := e.client(0), e.client(0)
		first.createWide("/wide")
		first.must(zk.OpGetChildren2, request)
		free := occupy(&e.members[0].server.gates.Work)
		second.send(zk.OpGetChildren2, request)
		second.expectChildren(costlySteps)
		free()
		first.create("/wide/new", "", 0)
		second.send(zk.OpGetChildren2, request)
		if second.expectChildren(costlySteps + 1); len(second.events) != 1 {
			t.Errorf("got the events %v, want one", second.events)
		}
		acl := []zk.ACL{{Perms: zk.PermAdmin, ID: zk.OpenACL()[0].ID}}
		first.must(zk.OpSetACL, &wire.Op{Type: zk.OpSetACL, Path: "/wide", ACL: acl, Version: -1})
		if h, _ := second.call(zk.OpGetChildren2, request); h.Err != zk.ErrNoAuth {
			t.Errorf("listing without the permission: %v", h.Err)
		}
	}
}

// Reads between two writes all see the first, however much they return.
func TestLargeReadsBetweenWrites(t *testing.T) {
	for _, tc := range []struct {
		size, reads  int
		linearizable bool
	}{{900_000, 100, false}, {30_000, 400, false}, {900_000, 10, true}} {
		virtualtime.Test(t, func(t *testing.T) {
			e := newEnsemble(t, 1, func(c *Config) { c.LinearizableReads = tc.linearizable })
			c, value := e.piped(0), largeValue(1)[:tc.size]
			c.create("/a", "", 0)
			e.hold()
			c.send(zk.OpSetData, setReq("/a", value))
			reads := bytes.Repeat(request1(7, zk.OpGetData, &wire.ReadRequest{Path: "/a"}), tc.reads)
			c.write(append(reads, request1(8, zk.OpSetData, setReq("/a", "later"))...))
			synctest.Wait()
			e.release()
			synctest.Wait()
			if total := e.members[0].server.replies.total.Load(); total > 2*outHigh {
				t.Errorf("%+v: replies take %d bytes", tc, total)
			}
			c.reply()
			for range tc.reads {
				c.expectData(value)
			}
			if h, _ := c.reply(); h.Xid != 8 || h.Err != zk.OK {
				t.Errorf("%+v: the last write got %+v", tc, h)
			}
		})
	}
}

// A wide listing behind a write runs at the gate, not on the Raft loop. Pings are answered during both waits.
func TestCostlyReadWaitsWithPings(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 1, nil)
		s, c, other := e.members[0].server, e.piped(0), e.piped(0)
		c.createWide("/wide")
		free := occupy(&s.gates.Work)
		e.hold()
		c.write(slices.Concat(request1(1, zk.OpCreate, createReq("/wide/first", "", 0)),
			request1(2, zk.OpGetChildren, &wire.ReadRequest{Path: "/wide"}),
			request1(3, zk.OpCreate, createReq("/wide/second", largeValue(1)[:5*readBufferBytes], 0))))
		c.must(zk.OpPing, nil)
		e.release()
		c.reply()
		synctest.Wait()
		s.sessionConn(c.session).heard.Store(false)
		c.must(zk.OpPing, nil)
		if synctest.Wait(); !s.sessionConn(c.session).heard.Load() {
			t.Error("the session of a waiting client is not kept alive")
		}
		s.sessionConn(c.session).heard.Store(false)
		if time.Sleep(2 * admission.WaitPollEvery); s.sessionConn(c.session).heard.Load() {
			t.Error("the session of a silent client is kept alive")
		}
		other.create("/other", "", 0)
		other.must(zk.OpGetChildren, &wire.ReadRequest{Path: "/"})
		free()
		c.expectChildren(costlySteps + 1)
		if h, _ := c.reply(); h.Xid != 3 || h.Err != zk.OK {
			t.Errorf("the last write got %+v", h)
		}
	})
}

// The kernel does not take a paused client's reply. Its session lives while it pings, and it gets everything later.
func TestPausedReader(t *testing.T) {
	testenv.LinuxOnly(t, "sock.LimitUnsent")
	withAndWithoutTLS(t, func(t *testing.T, e *ensemble, s *Server) {
		c := e.client(0)
		c.create("/a", largeValue(1), 0)
		c.send(zk.OpGetData, &wire.ReadRequest{Path: "/a"})
		far := s.sessionConn(c.session)
		poll.Until(t, "the socket is full", far.blocked.Load)
		far.heard.Store(false)
		poll.Until(t, "an unread ping is noticed", func() bool { c.send(zk.OpPing, nil); return far.heard.Load() })
		c.expectData(largeValue(1))
	})
}

// Output beyond a connection's share waits for its turn, even if the share is small. Short replies do not wait.
func TestBulkOutputTakesTurns(t *testing.T) {
	e := newEnsemble(t, 1, func(c *Config) { c.MaxOutTotal = outLow })
	sends, c, value := &e.members[0].server.gates.Sends, e.client(0), strings.Repeat("x", outLow)
	c.create("/a", value, 0)
	free := occupy(sends)
	c.send(zk.OpGetData, &wire.ReadRequest{Path: "/a"})
	poll.Until(t, "the reply waits", func() bool { return waitingAt(sends) == 1 })
	e.client(0).get("/", false)
	free()
	c.expectData(value)
}

func TestEventsDoNotKeepSessionAlive(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, e *ensemble, s *Server) {
		c := e.client(0)
		c.get("/", true)
		far := s.sessionConn(c.session)
		isIdle := func() bool { return far.lease.listening.Load() && s.busy() == 0 }
		poll.Until(t, "the reply is sent", isIdle)
		far.heard.Store(false)
		e.client(0).must(zk.OpSetData, setReq("/", "1"))
		if poll.Until(t, "the event is sent", isIdle); far.heard.Load() {
			t.Error("an event that reached the kernel counts as a sign of life")
		}
	})
}

// A client that fills the budget and does not read is closed when another needs the memory. Other requests never wait.
func TestUnreadRepliesGiveWay(t *testing.T) {
	testenv.LinuxOnly(t, "sock.FlowOf")
	e, s, _ := underSmallLimit(t)
	hog, paused, c := e.client(0), e.client(0), e.client(0)
	c.create("/large", largeValue(1), 0)
	c.create("/a", strings.Repeat("x", sharedBytes), 0)
	c.createWide("/wide")
	paused.send(zk.OpGetData, &wire.ReadRequest{Path: "/large"})
	members := slices.Repeat([]wire.Op{{Type: zk.OpGetData, Path: "/a"}}, int(s.replies.budget()/sharedBytes)+1)
	hog.send(zk.OpMultiRead, &wire.MultiRequest{Ops: members})
	poll.Until(t, "the budget is used up", s.replies.isFull)
	c.create("/b", largeValue(2), 0)
	c.send(zk.OpGetChildren, &wire.ReadRequest{Path: "/wide"})
	c.expectChildren(costlySteps)
	if c.get("/b", false); !s.replies.isFull() {
		t.Fatal("a client was closed although nobody needed its memory")
	}
	c.must(zk.OpMultiRead, &wire.MultiRequest{Ops: members[:20]})
	hog.ended()
	paused.expectData(largeValue(1))
}

// Handshakes wait for the gate without timing out, and do not hold it while they wait for their clients.
func TestHandshakesTakeTurns(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	s, g := e.members[0].server, anonymousGuard(t)
	free := occupy(&s.gates.Work)
	for range admission.GateWidth() {
		newClient(t, e.through(g)).write([]byte("\x16\x03\x01\x02\x00")) // and nothing more
	}
	poll.Until(t, "the stalled handshakes wait", func() bool { return waitingAt(&s.gates.Work) == admission.GateWidth() })
	secure, done := g.Source.Client(e.through(g), "localhost"), make(chan error, 1)
	go func() { done <- secure.Handshake() }()
	poll.Until(t, "the handshake waits", func() bool { return waitingAt(&s.gates.Handshakes) == 1 })
	s.Housekeep(s.Age() + 2*DefaultHandshakeTimeout)
	free()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

func waitingAt(g *admission.Turnstile) int {
	_, waiting := g.Load()
	return waiting
}
