package server

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

const teamLimits = admission.QuotaRoot + "/team/zookeeper_limits"

// limitTeam creates /team with a quota, and /team-2 without one.
func limitTeam(e *ensemble, c *rawClient, limits string) {
	for _, path := range []string{"/team", "/team-2", zk.Parent(teamLimits)} {
		c.create(path, "", zk.ModePersistent)
	}
	c.create(teamLimits, limits, zk.ModePersistent)
	e.quiet()
}

// wantUsed waits until a server reports that much use of one of the limits of /team.
func wantUsed(e *ensemble, i int, name string, want int64) {
	e.t.Helper()
	poll.NoError(e.t, fmt.Sprint(want, " ", name, " are used"), func() error {
		all, _ := QuotaUses(e.members[i].server)
		found := slices.ContainsFunc(all, func(u QuotaUse) bool { return u.Name == name && u.Used == want })
		return poll.Expect(found, "%+v", all)
	})
}

// wantMulti checks the code of a multi's first operation that has failed.
func (c *rawClient) wantMulti(failed int, want zk.Code, ops ...wire.Op) {
	c.t.Helper()
	var m wire.MultiResponse
	m.Decode(c.must(zk.OpMulti, &wire.MultiRequest{Ops: ops}))
	at := slices.IndexFunc(m.Results, func(r wire.MultiResult) bool { return r.Err != zk.OK })
	if at != failed || at >= 0 && m.Results[at].Err != want {
		c.t.Fatalf("%+v, want %v at %d", m.Results, want, failed)
	}
}

func ephemeralOp(path string) wire.Op {
	return wire.Op{Type: zk.OpCreate, Path: path, ACL: zk.OpenACL(), Flags: zk.ModeEphemeral}
}

func deleteOp(path string) wire.Op { return wire.Op{Type: zk.OpDelete, Path: path, Version: -1} }

func watchReq(path string) *wire.ReadRequest { return &wire.ReadRequest{Path: path, Watch: true} }

func TestEphemeralLimitCountsWritesUnderWay(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	a, b := e.client(0), e.client(0)
	limitTeam(e, a, "ephemerals=3")
	e.hold()
	for range 2 {
		a.send(zk.OpCreate, createReq("/team/a-", "", zk.ModeEphemeralSequential))
	}
	e.await(2)
	for range 5 {
		b.send(zk.OpCreate, createReq("/team/b-", "", zk.ModeEphemeralSequential))
	}
	e.await(3)
	e.release()
	for i, want := range []zk.Code{zk.OK, zk.ErrSystem, zk.ErrSystem, zk.ErrSystem, zk.ErrSystem} {
		if h, _ := b.reply(); h.Err != want || h.Xid != int32(i+1) {
			t.Errorf("reply %d: %+v, want %v", i, h, want)
		}
	}
	wantUsed(e, 0, "ephemerals", 3)
	if _, throttled := QuotaUses(e.members[0].server); throttled["/team"] != 4 {
		t.Errorf("throttled: %v", throttled)
	}
}

func TestEphemeralLimit(t *testing.T) {
	e := newEnsemble(t, 3, nil)
	c, other := e.client(0), e.client(1)
	limitTeam(e, c, "ephemerals=2")
	refused := func(c *rawClient) {
		t.Helper()
		e.quiet()
		c.wantCode(zk.ErrSystem, zk.OpCreate, createReq("/team/more", "", zk.ModeEphemeral))
	}
	other.create("/team/other", "", zk.ModeEphemeral)
	e.quiet()

	// A multi counts as a whole, and one that is rolled back leaves the count as it was.
	c.wantMulti(1, zk.ErrSystem, ephemeralOp("/team/a"), ephemeralOp("/team/b"))
	c.wantMulti(1, zk.ErrNoNode, ephemeralOp("/team/a"), deleteOp("/missing"))
	c.wantMulti(1, zk.ErrNoNode, deleteOp("/team/other"), deleteOp("/missing"))
	c.wantCode(zk.ErrNoNode, zk.OpCreate, createReq("/team/missing/a", "", zk.ModeEphemeral))
	wantUsed(e, 0, "ephemerals", 1)
	c.create("/team/a", "", zk.ModeEphemeral)
	refused(c)
	refused(other) // the limit is for the ensemble

	// What adds no ephemeral znode to the subtree is served as usual.
	c.create("/team/plain", "", zk.ModePersistent)
	c.create("/team-2/a", "", zk.ModeEphemeral)
	c.wantCode(zk.ErrNodeExists, zk.OpCreate, createReq("/team/a", "", zk.ModeEphemeral))
	c.wantMulti(-1, zk.OK, deleteOp("/team/a"), ephemeralOp("/team/b"))
	c.wantMulti(1, zk.ErrSystem, deleteOp("/team/plain"), ephemeralOp("/team/c"))

	// A delete that is still under way makes room for the session's next create.
	e.hold()
	c.send(zk.OpDelete, &wire.Op{Type: zk.OpDelete, Path: "/team/b", Version: -1})
	c.send(zk.OpCreate, createReq("/team/c", "", zk.ModeEphemeral))
	e.await(1)
	e.release()
	for range 2 {
		if h, _ := c.reply(); h.Err != zk.OK {
			t.Fatalf("%+v", h)
		}
	}

	other.must(zk.OpCloseSession, nil)
	wantUsed(e, 0, "ephemerals", 1)
	c.must(zk.OpSetData, setReq(teamLimits, "ephemerals=3"))
	c.wantMulti(-1, zk.OK, ephemeralOp("/team/d"), ephemeralOp("/team/e"))
	refused(c)

	// Above a lowered limit, deletes still work.
	c.must(zk.OpSetData, setReq(teamLimits, "ephemerals=0"))
	c.must(zk.OpDelete, &wire.Op{Type: zk.OpDelete, Path: "/team/d", Version: -1})
	wantUsed(e, 2, "ephemerals", 2)
	refused(c)
	c.must(zk.OpDelete, &wire.Op{Type: zk.OpDelete, Path: teamLimits, Version: -1})
	c.create("/team/more", "", zk.ModeEphemeral)
}

// A multi that deletes a znode and creates it again frees nothing.
func TestEphemeralLimitWithAReplacedZnode(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	c := e.client(0)
	limitTeam(e, c, "ephemerals=1")
	c.create("/team/a", "", zk.ModeEphemeral)
	c.create("/team/plain", "", zk.ModePersistent)
	c.wantMulti(-1, zk.OK, deleteOp("/team/a"), ephemeralOp("/team/a"))
	c.wantMulti(2, zk.ErrSystem, deleteOp("/team/a"), ephemeralOp("/team/a"), ephemeralOp("/team/b"))
	c.wantMulti(1, zk.ErrSystem, deleteOp("/team/plain"), ephemeralOp("/team/plain"))
	wantUsed(e, 0, "ephemerals", 1)
}

func TestLimitsAfterASnapshot(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	c := e.client(0)
	limitTeam(e, c, "ephemerals=2,watches=1")
	c.create("/team/a", "", zk.ModeEphemeral)
	snapshot := e.snapshotOf(0)
	c.create("/team/b", "", zk.ModeEphemeral)
	c.must(zk.OpExists, watchReq("/team"))

	// A server that starts has no limiters yet, and one that installs a snapshot keeps its own.
	starting := newEnsemble(t, 1, func(c *Config) { c.ID = 2 }) // or its sessions could get the same IDs
	for _, e := range []*ensemble{starting, e} {
		e.do(func() {
			if err := e.members[0].server.Restore(bytes.NewReader(snapshot)); err != nil {
				t.Error(err)
			}
		})
		wantUsed(e, 0, "ephemerals", 1)
		wantUsed(e, 0, "watches", 0)
		again := e.client(0)
		again.wantMulti(1, zk.ErrSystem, ephemeralOp("/team/c"), ephemeralOp("/team/d"))
		again.must(zk.OpExists, watchReq("/team/a"))
		again.wantCode(zk.ErrSystem, zk.OpExists, watchReq("/team/d"))
	}
}

func TestWatchLimit(t *testing.T) {
	e := newEnsemble(t, 2, nil)
	c, neighbor, elsewhere := e.client(0), e.client(0), e.client(1)
	limitTeam(e, c, "count=-1")
	c.create("/team/a", "", zk.ModePersistent)
	c.create("/team/b", "", zk.ModePersistent)
	c.must(zk.OpGetData, watchReq("/team/a"))
	c.must(zk.OpSetData, setReq(teamLimits, "watches=2"))
	wantUsed(e, 0, "watches", 1) // it was there before the limit
	neighbor.must(zk.OpGetData, watchReq("/team/a"))

	for _, op := range []zk.OpCode{zk.OpGetData, zk.OpExists, zk.OpGetChildren, zk.OpGetChildren2} {
		if h, d := c.call(op, watchReq("/team/b")); h.Err != zk.ErrSystem || d.Remaining() > 0 {
			t.Errorf("%v: %v, with %d bytes", op, h.Err, d.Remaining())
		}
		c.must(op, &wire.ReadRequest{Path: "/team/b"})
		c.must(op, watchReq("/team/a")) // it watches that path already
		c.must(op, watchReq("/team-2"))
	}
	c.wantCode(zk.ErrSystem, zk.OpExists, watchReq("/team/missing"))
	for _, mode := range []zk.AddWatchMode{zk.AddWatchPersistent, zk.AddWatchPersistentRecursive} {
		c.wantCode(zk.ErrSystem, zk.OpAddWatch, &wire.AddWatchRequest{Path: "/team", Mode: mode})
	}
	c.must(zk.OpSetData, setReq("/team/b", "x"))
	if events := c.seen(); events != "" {
		t.Errorf("a refused watch has fired: %s", events)
	}
	e.quiet()
	elsewhere.must(zk.OpGetData, watchReq("/team/b")) // the limit is for each server

	// Watches that come back after a reconnect are restored, and they count.
	since := e.members[0].server.lastZxid()
	neighbor.must(zk.OpSetWatches, &wire.SetWatches{RelativeZxid: since, DataWatches: []string{"/team", "/team/b"}})
	wantUsed(e, 0, "watches", 4)
	c.must(zk.OpSetData, setReq("/team/b", "y"))
	if events := neighbor.seen(); !strings.Contains(events, "/team/b") {
		t.Errorf("a restored watch has not fired: %q", events)
	}
	wantUsed(e, 0, "watches", 3)
	neighbor.must(zk.OpCloseSession, nil)
	neighbor.ended()
	wantUsed(e, 0, "watches", 1)
	c.must(zk.OpGetData, watchReq("/team/b"))
	c.must(zk.OpRemoveWatches, &wire.WatchesRequest{Path: "/team/a", Type: zk.WatcherAny})
	wantUsed(e, 0, "watches", 1)
}

// pipedClient has a session without a socket, as virtual time needs.
func pipedClient(e *ensemble) *rawClient {
	c := &rawClient{t: e.t, nc: e.pipe(0)}
	c.connect()
	return c
}

// sendAll sends requests while the caller reads the replies.
func (c *rawClient) sendAll(frames ...[]byte) {
	go func() { _, _ = c.nc.Write(bytes.Join(frames, nil)) }()
}

// backlog alternates between writes of /team and reads that must show them. Their xids count from 1.
func backlog(n, valueBytes int) (frames [][]byte) {
	for xid := int32(1); len(frames) < n; xid += 2 {
		frames = append(frames, request1(xid, zk.OpSetData, setReq("/team", fmt.Sprintf("%0*d", valueBytes, xid))),
			request1(xid+1, zk.OpGetData, &wire.ReadRequest{Path: "/team"}))
	}
	return frames
}

// awaitBacklog checks the replies to a backlog, and returns the longest silence between any two frames.
func awaitBacklog(c *rawClient, n int) (silence time.Duration) {
	c.t.Helper()
	for xid, heard := int32(1), time.Now(); int(xid) <= n; {
		h, d := c.reply()
		silence, heard = max(silence, time.Since(heard)), time.Now()
		if h.Xid == zk.XidPing {
			continue
		}
		if h.Xid != xid || h.Err != zk.OK {
			c.t.Fatalf("%+v, want the reply to %d", h, xid)
		}
		if xid%2 == 0 {
			if value, _, _ := getReply(h, d); strings.TrimLeft(value, "0") != fmt.Sprint(xid-1) {
				c.t.Fatalf("read %d shows write %s", xid, strings.TrimLeft(value, "0"))
			}
		}
		xid++
	}
	return silence
}

func TestRatesDelayInOrder(t *testing.T) {
	check := wire.Op{Type: zk.OpCheck, Path: "/team", Version: -1}
	free := wire.Op{Type: zk.OpCheck, Path: "/team-2", Version: -1}
	for name, c := range map[string]struct {
		limits string
		load   func(c *rawClient)
	}{ // Each load is five seconds' worth, of which one is saved up.
		"requests": {"requestsPerSecond=20", func(c *rawClient) {
			c.sendAll(backlog(100, 10)...)
			awaitBacklog(c, 100)
		}},
		"bytes in both directions": {"bytesPerSecond=200000", func(c *rawClient) {
			c.sendAll(backlog(100, 10_000)...)
			awaitBacklog(c, 100)
		}},
		"operations of multis": {"requestsPerSecond=20", func(c *rawClient) {
			for range 25 {
				c.wantMulti(-1, zk.OK, free, check, check, check, check)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				e := newEnsemble(t, 1, nil)
				team := pipedClient(e)
				limitTeam(e, team, c.limits)
				time.Sleep(time.Minute)
				began := time.Now()
				c.load(team)
				if took := time.Since(began); took < 3700*time.Millisecond || took > 4300*time.Millisecond {
					t.Errorf("it took %v of virtual time, want 4 s", took)
				}
			})
		})
	}
}

// A client whose request waits for longer than its session's timeout gets replies to pings, and holds up nobody else.
func TestDelayedClientStaysConnected(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 1, nil)
		team, neighbor := pipedClient(e), pipedClient(e)
		limitTeam(e, neighbor, "bytesPerSecond=100")
		team.must(zk.OpSetData, setReq("/team", strings.Repeat("x", 100_000)))
		began := time.Now()
		team.sendAll(append(backlog(10, 10), request1(zk.XidPing, zk.OpPing, nil))...)
		if h, _ := team.reply(); h.Xid != zk.XidPing || time.Since(began) > time.Second {
			t.Fatalf("%+v after %v, want the reply to the ping", h, time.Since(began))
		}
		for range 10 {
			time.Sleep(3 * time.Second)
			began = time.Now()
			team.must(zk.OpPing, nil)
			if time.Since(began) > time.Second {
				t.Fatalf("a ping took %v", time.Since(began))
			}
			neighbor.must(zk.OpPing, nil) // after a pause, its session's lease has to be renewed first
			began = time.Now()
			neighbor.must(zk.OpSetData, setReq("/team-2", "x"))
			if time.Since(began) > 0 {
				t.Fatalf("the neighbor waited for %v", time.Since(began))
			}
		}

		began = time.Now()
		neighbor.must(zk.OpSetData, setReq(teamLimits, "bytesPerSecond=1000000"))
		awaitBacklog(team, 10)
		if time.Since(began) > 2*delayPoll {
			t.Errorf("the requests waited for %v after the limit was raised", time.Since(began))
		}
	})
}

// The C client sends no ping while it waits for a reply, and gives up on a silent server.
func TestSilentClientHearsFromItsServer(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 1, nil)
		team := pipedClient(e)
		limitTeam(e, team, "bytesPerSecond=100")
		team.must(zk.OpSetData, setReq("/team", strings.Repeat("x", 10_000)))
		team.sendAll(backlog(2, 10)...)
		if silence := awaitBacklog(team, 2); silence > ms(team.timeout)/3 {
			t.Errorf("the server was silent for %v", silence)
		}
	})
}

// The pings behind a backlog that does not fit the inbox cannot be read, and are answered all the same.
func TestPingsBehindALongBacklog(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 1, nil)
		team := pipedClient(e)
		limitTeam(e, team, "bytesPerSecond=25000")
		team.sendAll(backlog(40, 500_000)...)
		if silence := awaitBacklog(team, 4); silence > ms(team.timeout)/3 {
			t.Errorf("the server was silent for %v", silence)
		}
		team.nc.Close()
		synctest.Wait()
	})
}
