package heartbeat

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

// TestDelayAddsNoLoad counts what three metadata servers get from a server whose reports the leader always wants.
func TestDelayAddsNoLoad(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // answers in flight
		var delay, requests, reports atomic.Int64
		network, addrs := &socktest.SlowNetwork{}, []string{"a", "b", "c"}
		for _, addr := range addrs {
			l, _ := network.Listen(addr)
			s := &wire.Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *wire.Request) {
				var p wire.Heartbeat
				_ = r.Decode(&p)
				requests.Add(1)
				if reports.Add(int64(len(p.Reports))); addr != "b" {
					r.Refuse(wire.Refused(wire.NotLeader, "no"))
					return
				}
				time.AfterFunc(time.Duration(delay.Load()), func() { r.Reply(&wire.HeartbeatResponse{}, nil, nil) })
			}}
			go s.Listen(l)
			defer s.Close()
			defer l.Close()
		}
		router, began := routing.New(addrs, &wire.Dialer{Dial: network.Dial}), time.Now()
		defer router.Close()
		loop := NewLoop(Config{
			Router: router, Now: func() int64 { return time.Since(began).Milliseconds() },
			Lease: 300 * time.Millisecond, MaxLease: 2400 * time.Millisecond,
			Collect: func() (*wire.Heartbeat, [][]topology.Report, Handler) {
				return &wire.Heartbeat{Disks: make([]wire.DiskState, 1)}, [][]topology.Report{{{Target: target}}},
					func(int64, *wire.HeartbeatResponse, []Grant) {}
			},
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go loop.Run(ctx)
		measure := func(d time.Duration) (int64, int64) {
			delay.Store(int64(d))
			time.Sleep(30 * time.Second)
			return requests.Swap(0), reports.Swap(0)
		}
		usualRequests, usualReports := measure(time.Millisecond)
		for _, d := range []time.Duration{150, 500, 2000, 1} {
			n, m := measure(d * time.Millisecond)
			if n > usualRequests*21/20 || m > usualReports*21/20 || m == 0 ||
				loop.Age() > 2*d*time.Millisecond+Interval {
				t.Errorf("%d ms: %d requests and %d reports, against %d and %d", d, n, m, usualRequests, usualReports)
			}
		}
	})
}
