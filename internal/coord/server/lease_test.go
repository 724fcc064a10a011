package server

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/zk"
)

const leaseTestTimeout = 10 * time.Second // what rawClient.connect requests

// filtered drops the datagrams to the leader once lost is set.
type filtered struct {
	*replicator
	lost    atomic.Bool
	reports atomic.Int32
}

func (f *filtered) ToLeader(data []byte) {
	if data[0] == leadership.RenewMessage(0, nil)[0] {
		f.reports.Add(1)
	}
	if !f.lost.Load() {
		f.replicator.ToLeader(data)
	}
}

// followerOf returns a follower without a housekeeper, and a client of it.
func followerOf(t *testing.T) (*filtered, *rawClient) {
	e := newEnsemble(t, 3, nil)
	synctest.Wait()
	f := &filtered{replicator: e.members[1]}
	e.revalidates, f.server.rep = true, f
	return f, e.piped(1)
}

// isHeld reports whether the output of the server's only connection is held once a second has passed.
func (f *filtered) isHeld() bool {
	time.Sleep(time.Second + renewEvery/2)
	synctest.Wait()
	return f.server.conns()[0].lease.holding.Load()
}

func TestLeaseIsRenewedOnDemand(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f, c := followerOf(t)
		if c.must(zk.OpPing, nil); f.reports.Load() != 0 {
			t.Error("a new session needed a renewal")
		}
		time.Sleep(leaseTestTimeout / 2)
		began := time.Now()
		c.must(zk.OpPing, nil)
		if took := time.Since(began); f.reports.Load() == 0 || took > renewEvery {
			t.Errorf("the ping took %v and %d probes", took, f.reports.Load())
		}
	})
}

func TestNoAnswerWithoutProof(t *testing.T) {
	for fault, inject := range map[string]func(*filtered){
		"reports are lost": func(f *filtered) { f.lost.Store(true) },
		"no quorum":        func(f *filtered) { f.holdSyncs() },
		"expiry in flight": func(f *filtered) {
			leader := &partitioned{replicator: f.members[0], cut: true}
			leader.server.rep = stalledLeader{leader}
			f.tick(2 * leaseTestTimeout.Milliseconds())
		},
	} {
		t.Run(fault, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				f, c := followerOf(t)
				rounds := partitioned{replicator: f.replicator}
				rounds.housekeep(time.Second)
				inject(f)
				time.Sleep(leaseTestTimeout / 3)
				if c.send(zk.OpPing, nil); !f.isHeld() {
					t.Fatal("the ping was answered")
				}
				rounds.housekeep(time.Second)
				if fault != "expiry in flight" && !IsOutOfTouch(f.server) {
					t.Error("the server is ready")
				}
				rounds.housekeep(leaseTestTimeout / 3)
				c.ended()
			})
		})
	}
}

// A deposed leader's acknowledgment and its successor's barrier are no proof together.
func TestProofNeedsOneLeader(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f, c := followerOf(t)
		f.holdSyncs()
		time.Sleep(leaseTestTimeout / 2)
		c.send(zk.OpPing, nil)
		synctest.Wait()
		f.lead(2)
		f.do(func() { f.syncs[0].w.Done(nil, nil) })
		if !f.isHeld() {
			t.Fatal("the ping was answered")
		}
		f.do(func() { f.syncs[1].w.Done(nil, nil) })
		c.reply()
	})
}

func TestEventDoesNotRenewSilentSession(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f, c := followerOf(t)
		c.get("/", true)
		(&partitioned{replicator: f.replicator}).housekeep(leaseTestTimeout * 3 / 4)
		before := f.reports.Load()
		f.piped(0).must(zk.OpSetData, setReq("/", "x"))
		if h, _ := parseReply(t, c.frame()); h.Xid != zk.XidNotification || f.reports.Load() != before {
			t.Errorf("got %+v after %d probes", h, f.reports.Load()-before)
		}
	})
}

// TestBlockedLog runs a server with all its goroutines on a real replica, while every warning blocks.
func TestBlockedLog(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var blocked atomic.Int32
		unblock := make(chan struct{})
		log := slog.New(blockingHandler{slog.DiscardHandler, func() { blocked.Add(1); <-unblock }})
		s, err := New(Config{ID: 1, Log: log, SlowRequest: time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		cfg := replica.Config{Dir: "/data", ServerID: 1, Logger: quietLog(t)}
		cfg.FS = vfstest.NewMem(1)
		rep, err := replica.Start(cfg, s)
		if err != nil {
			t.Fatal(err)
		}
		defer rep.Close()
		defer close(unblock)
		s.Attach(slowReplica{rep})
		e := &ensemble{t: t, members: []*replicator{{server: s}}}
		holder, silent := e.piped(0), e.piped(0)
		holder.create("/lock", "", zk.ModeEphemeral)
		holder.send(zk.OpSync, &wire.PathRequest{Path: "/"})
		holder.send(zk.OpExists, &wire.ReadRequest{Path: "/"}) // the chores log it as a slow request
		holder.reply()
		holder.reply()
		for range 6 {
			time.Sleep(leaseTestTimeout / 4)
			holder.must(zk.OpExists, &wire.ReadRequest{Path: "/lock"})
		}
		silent.ended() // its reader logs the expiry
		if n := blocked.Load(); n != 2 || IsOutOfTouch(s) {
			t.Errorf("%d goroutines are blocked, want 2; out of touch: %v", n, IsOutOfTouch(s))
		}
	})
}

type blockingHandler struct {
	slog.Handler
	block func()
}

func (blockingHandler) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }
func (h blockingHandler) Handle(context.Context, slog.Record) error  { h.block(); return nil }

// slowReplica makes a barrier take virtual time.
type slowReplica struct{ *replica.Replica }

func (l slowReplica) ReadIndex(w replica.Waiter) {
	time.AfterFunc(10*time.Millisecond, func() { l.Replica.ReadIndex(w) })
}
