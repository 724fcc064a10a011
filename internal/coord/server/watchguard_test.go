package server

import (
	"fmt"
	"testing"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

// halfMiBOfWatches is the i-th request of a client that watches long paths.
func halfMiBOfWatches(client, i int) *wire.SetWatches {
	var req wire.SetWatches
	for k := range 26 {
		req.ExistWatches = append(req.ExistWatches, fmt.Sprint("/", client, "-", i, "-", k, filler))
	}
	return &req
}

func TestMemoryUsedUpByWatches(t *testing.T) {
	plan := memlimit.PlanFor(16 << 20) // a heap of 11 MiB
	for name, c := range map[string]struct {
		requests      [3]int // of each client
		live          int64
		closed, short bool // the first client; the server
	}{
		"a leak":                  {[3]int{14, 1, 0}, plan.Heap, true, false},
		"a leak not yet measured": {[3]int{18, 1, 0}, 0, true, false},
		"many watches that fit":   {[3]int{14, 1, 0}, plan.Heap - 1, false, false},
		"another cause":           {[3]int{4, 0, 0}, 2 * plan.Heap, false, true},
		"equal clients":           {[3]int{6, 5, 5}, plan.Heap, false, false},
		"equal clients, no room":  {[3]int{6, 5, 5}, plan.Heap + plan.Buffer(), true, false},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				e, memories := withMemory(t, 0, 0, 0)
				var clients []*rawClient
				var sessions []*wire.ConnectResponse
				for k, n := range c.requests {
					client := newClient(t, e.pipe(1))
					clients, sessions = append(clients, client), append(sessions, client.connect())
					for i := range n {
						client.must(zk.OpSetWatches, halfMiBOfWatches(k, i))
					}
				}
				memories[1].limit.Store(plan.Limit)
				memories[1].live.Store(c.live)
				e.measure()
				high := e.members[0].server.memory.Status().High // before a closed client's watches are freed
				e.measure()                                      // the heap has not been measured again yet
				if m := e.members[0].server.Memory(); m.IsShort() != c.short || high != 2 {
					t.Errorf("the leader's verdict: %+v, short: %t", m.Status(), m.IsShort())
				}
				for k, client := range clients {
					if k > 0 || !c.closed {
						client.get("/", true)
					}
				}
				if !c.closed {
					return
				}
				clients[0].ended()
				memories[1].live.Store(0)
				time.Sleep(watchSettling)
				back, s := newClient(t, e.pipe(1)), sessions[0]
				back.handshake(&wire.ConnectRequest{SessionID: s.SessionID, Passwd: s.Passwd, TimeOut: s.TimeOut})
				half := c.requests[0] / 2
				for i := range half {
					back.must(zk.OpSetWatches, halfMiBOfWatches(0, i))
				}
				back.send(zk.OpSetWatches, halfMiBOfWatches(0, half))
				back.ended()
			})
		})
	}
}

func TestWriterDoesNotGetWatchersDisconnected(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		plan := memlimit.PlanFor(16 << 20)
		e, _ := withMemory(t, 0)
		for k := range 3 {
			c := e.piped(0)
			for i := range 5 {
				c.must(zk.OpSetWatches, halfMiBOfWatches(k, i))
			}
		}
		g := &e.members[0].server.watches
		g.choose(plan, plan.Heap, 0)
		if victims, isCause := g.choose(plan, plan.Heap+plan.Buffer(), plan.Buffer()); len(victims) > 0 || isCause {
			t.Errorf("%d clients are closed; writes go on: %v", len(victims), isCause)
		}
	})
}

func TestSpareMemoryOfWatchesIsFreedLater(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, _ := withMemory(t, 0)
		stays, leaves := e.piped(0), e.piped(0)
		stays.get("/", true)
		var req wire.SetWatches
		for i := range 5000 {
			req.ExistWatches = append(req.ExistWatches, fmt.Sprint("/", i))
		}
		leaves.must(zk.OpSetWatches, &req)
		g := &e.members[0].server.watches
		g.tidy()
		leaves.must(zk.OpCloseSession, nil)
		leaves.ended()
		e.quiet()
		for _, kept := range []bool{true, false} {
			g.tidy()
			g.mu.Lock()
			_, spare := g.table.Bytes()
			watches := g.table.Counts().Records
			g.neededNs -= int64(watchSpareLasts)
			g.mu.Unlock()
			if (spare > 0) != kept || watches != 1 {
				t.Errorf("%d spare bytes beside %d watches; want them kept: %t", spare, watches, kept)
			}
		}
	})
}
