package server

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// TestTooManyOpenings: a connection without a token is closed, one that comes later gets its session.
func TestTooManyOpenings(t *testing.T) {
	e := newEnsemble(t, 1, func(c *Config) { c.Throttle = admission.Throttle{Tokens: 1, FillTimeMs: 1 << 30} })
	s := e.members[0].server
	e.client(0).must(zk.OpPing, nil)
	late := newClient(t, e.dial(0))
	b, mark := wire.BeginFrame(nil)
	req := wire.ConnectRequest{TimeOut: 10_000}
	late.write(endFrame(req.Append(b), mark))
	late.ended()
	if s.stats.Rejected.Load() != 1 {
		t.Errorf("%d rejected", s.stats.Rejected.Load())
	}
	s.tokens = admission.NewTokenBucket(s.cfg.Throttle, false) // a full bucket
	e.client(0).must(zk.OpPing, nil)
}

// TestTurns: beyond the limit requests wait, the oldest first, and one whose client has gone gives its place up.
func TestTurns(t *testing.T) {
	e := newEnsemble(t, 1, func(c *Config) { c.Throttle.MaxRequests = 1 })
	s := e.members[0].server
	first, second, gone, third := e.client(0), e.client(0), e.client(0), e.client(0)
	e.hold()
	waiting := func() int {
		_, waiting := s.turns.Load()
		return waiting
	}
	for i, c := range []*rawClient{first, second, gone, third} {
		c.send(zk.OpCreate, createReq("/n-", "", zk.ModePersistentSequential))
		e.await(1)
		poll.Until(t, "the client waits", func() bool { return waiting() == i })
	}
	s.sessionConn(gone.session).kill(reasonQuiet)
	gone.ended()
	poll.Until(t, "two clients wait", func() bool { return waiting() == 2 })
	e.release()
	for i, c := range []*rawClient{first, second, third} {
		_, d := c.reply()
		if got, want := d.String(), "/n-000000000"+string(rune('0'+i)); got != want {
			t.Errorf("client %d got %q, not %q", i, got, want)
		}
	}
	e.quiet()
	if inside, _ := s.turns.Load(); inside != 0 || s.outstanding.Load() != 0 {
		t.Errorf("%d inside, %d outstanding", inside, s.outstanding.Load())
	}
}

// TestWaitedTooLong: a request that has waited for its turn for too long is answered THROTTLEDOP and not carried out.
func TestWaitedTooLong(t *testing.T) {
	e := newEnsemble(t, 1, func(c *Config) { c.Throttle.MaxRequests, c.Throttle.OpWait = 1, 1 })
	first, second := e.client(0), e.client(0)
	e.hold()
	first.send(zk.OpCreate, createReq("/a", "", zk.ModePersistent))
	e.await(1)
	second.send(zk.OpCreate, createReq("/b", "", zk.ModePersistent))
	s := e.members[0].server
	poll.Until(t, "one client waits", func() bool {
		_, waiting := s.turns.Load()
		return waiting == 1
	})
	e.release()
	if h, _ := second.reply(); h.Err != zk.ErrThrottledOp {
		t.Errorf("%v", h.Err)
	}
	if h, _ := first.reply(); h.Err != zk.OK {
		t.Errorf("%v", h.Err)
	}
	if _, _, code := second.get("/b", false); code != zk.ErrNoNode {
		t.Errorf("/b: %v", code)
	}
}

// TestGlobalOutstanding: beyond the limit each connection has one request under way.
func TestGlobalOutstanding(t *testing.T) {
	e := newEnsemble(t, 1, func(c *Config) { c.Throttle.GlobalOutstanding = 2 })
	s := e.members[0].server
	a, b := e.client(0), e.client(0)
	e.hold()
	for range 5 {
		a.send(zk.OpCreate, createReq("/n-", "", zk.ModePersistentSequential))
	}
	poll.Until(t, "three requests are outstanding", func() bool { return s.outstanding.Load() == 3 })
	b.send(zk.OpCreate, createReq("/b", "", zk.ModePersistent))
	poll.Until(t, "four requests are outstanding", func() bool { return s.outstanding.Load() == 4 })
	e.release()
	for range 5 {
		if h, _ := a.reply(); h.Err != zk.OK {
			t.Error(h.Err)
		}
	}
	if h, _ := b.reply(); h.Err != zk.OK {
		t.Error(h.Err)
	}
}

// TestLargeRequests: one that would be too much together with those under way costs its connection; afterwards there is
// room again.
func TestLargeRequests(t *testing.T) {
	e := newEnsemble(t, 1, func(c *Config) { c.Throttle.LargeThreshold, c.Throttle.LargeMaxBytes = 1000, 5000 })
	s := e.members[0].server
	a, b := e.client(0), e.client(0)
	e.hold()
	a.send(zk.OpCreate, createReq("/a", strings.Repeat("x", 3000), zk.ModePersistent))
	e.await(1)
	b.send(zk.OpCreate, createReq("/small", strings.Repeat("x", 500), zk.ModePersistent))
	e.await(2)
	b.send(zk.OpCreate, createReq("/b", strings.Repeat("x", 3000), zk.ModePersistent))
	b.ended()
	e.release()
	if h, _ := a.reply(); h.Err != zk.OK {
		t.Error(h.Err)
	}
	e.quiet()
	if n := s.large.Bytes.Load(); n != 0 || s.stats.LargeRejected.Load() != 1 {
		t.Errorf("%d bytes of large requests, %d rejected", n, s.stats.LargeRejected.Load())
	}
	a.must(zk.OpSetData, setReq("/a", strings.Repeat("y", 4000)))
}

// TestBusyServerKeepsSessions: a session whose request waits here does not expire, although nothing is heard of it.
func TestBusyServerKeepsSessions(t *testing.T) {
	e := newEnsemble(t, 1, func(c *Config) { c.Throttle.MaxRequests = 1 })
	s := e.members[0].server
	working, waiting, silent := e.client(0), e.client(0), e.client(0)
	e.mu.Lock()
	e.noSync = true
	e.mu.Unlock()
	working.send(zk.OpSync, &wire.PathRequest{Path: "/"}) // takes the only turn
	poll.Until(t, "one request is outstanding", func() bool { return s.outstanding.Load() == 1 })
	waiting.send(zk.OpCreate, createReq("/b", "", zk.ModePersistent))
	poll.Until(t, "one client waits", func() bool {
		_, waiting := s.turns.Load()
		return waiting == 1
	})
	e.tick(50)
	for at := int64(1000); at <= 30_000; at += 1000 { // the timeout is 10 s
		s.Housekeep(time.Duration(s.Nanos()))
		e.quiet()
		e.tick(at)
	}
	silent.ended()
	e.mu.Lock()
	e.noSync = false
	e.log = append(e.log, e.syncs...)
	e.wake.Broadcast()
	e.mu.Unlock()
	for _, c := range []*rawClient{working, waiting} {
		if h, _ := c.reply(); h.Err != zk.OK {
			t.Errorf("%v", h.Err)
		}
	}
}

// TestSilentServer: the sessions of a server that reports nothing more have their full timeout from then on; those of
// one that reports do not.
func TestSilentServer(t *testing.T) {
	e := newEnsemble(t, 3, nil)
	dying, living := e.client(1), e.client(2)
	e.tick(50)
	ticks := func(from, to int64, reporting ...int) {
		for at := from; at <= to; at += 500 {
			for _, i := range reporting {
				e.members[i].server.Housekeep(0)
			}
			e.quiet()
			e.tick(at)
		}
	}
	ticks(500, 8000, 0, 1, 2) // nothing of the clients since their beginning
	ticks(8500, 16_000, 0, 2)
	living.ended() // after 10 s and a tick
	e.tick(16_050)
	dying.must(zk.OpPing, nil)
	ticks(16_500, 24_000, 0, 2)
	dying.ended() // 10 s after the silence was noticed, and a tick
}

// TestQuotasOfAServer: the key decides whether a client is bound, and what happened is in its account.
func TestQuotasOfAServer(t *testing.T) {
	e := newEnsemble(t, 2, func(c *Config) { c.EnforceQuota = c.ID == 1 })
	bound, free := e.client(0), e.client(1)
	for _, n := range [][2]string{{"/app", ""}, {"/zookeeper/quota/app", ""}, {"/zookeeper/quota/app/zookeeper_limits", "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2"}, {"/zookeeper/quota/app/zookeeper_stats", ""}} {
		bound.create(n[0], n[1], zk.ModePersistent)
	}
	bound.create("/app/a", "12345", zk.ModePersistent)
	if h, _ := bound.call(zk.OpCreate, createReq("/app/b", "", zk.ModePersistent)); h.Err != zk.ErrQuotaExceeded {
		t.Errorf("beyond the hard limit: %v", h.Err)
	}
	free.create("/app/b", "", zk.ModePersistent)
	e.quiet()
	want := QuotaFigures{CountLimits: metrics.Keyed{"app": 2}, ByteLimits: metrics.Keyed{"app": -1}, Counts: metrics.Keyed{"app": 3}, Bytes: metrics.Keyed{"app": 5},
		Refused: metrics.Keyed{"app": 1}}
	if got := e.members[0].server.Account().Quotas; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, not %+v", got, want)
	}
	if n := len(e.members[1].server.quotaRefused.Counts()); n != 0 {
		t.Error("the other server has refused nothing")
	}
}

func TestNamespacesAreBounded(t *testing.T) {
	var q metrics.Namespaces
	for i := range metrics.MaxNamespaces + 5 {
		q.Count(string(rune('一' + i)))
	}
	if n := q.Counts(); len(n) != metrics.MaxNamespaces+1 || n[metrics.OtherNamespaces] != 5 {
		t.Errorf("%d namespaces, %d others", len(n), n[metrics.OtherNamespaces])
	}
}
