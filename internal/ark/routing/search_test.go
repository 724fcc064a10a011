package routing

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/sock/socktest"
	"gopherwood/internal/virtualtime"
)

func TestHedging(t *testing.T) {
	const never, ms = time.Hour, time.Millisecond
	for _, tt := range []struct {
		name   string
		call   func(*Chart, context.Context, wire.Kind, any, any) error
		delays []time.Duration // of each server's answer
		bytes  int
		within time.Duration
	}{
		{"silent leader", (*Chart).Lead, []time.Duration{never, 0, 0}, 1, 150 * ms},
		{"two silent servers", (*Chart).Call, []time.Duration{never, never, 0}, 1, 1100 * ms},
		{"slow answer", (*Chart).Lead, []time.Duration{1500 * ms, never, never}, 1, 1600 * ms},
		{"very slow answer", (*Chart).Call, []time.Duration{3000 * ms}, 1, 5100 * ms},
		{"large answer, sent once", (*Chart).Call, []time.Duration{0, 0, 0}, 1_000_000, 10_200 * ms},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Minute) // packets in flight
			network := &socktest.SlowNetwork{BytesPerSecond: 100_000}
			want := strings.Repeat("x", tt.bytes)
			var addrs []string
			for i, delay := range tt.delays {
				addrs = append(addrs, strconv.Itoa(i))
				l, _ := network.Listen(addrs[i])
				s := &wire.Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *wire.Request) {
					time.AfterFunc(delay, func() { r.Answer(want, nil, nil) })
				}}
				go s.Listen(l)
				defer s.Close()
				defer l.Close()
			}
			c := New(addrs, &wire.Dialer{Dial: network.DialSlow})
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), tt.within)
			defer cancel()
			var got string
			if err := tt.call(c, ctx, wire.Ask, nil, &got); err != nil || got != want {
				t.Errorf("%s: %d bytes, %v", tt.name, len(got), err)
			}
		})
	}
}

func TestWhileServing(t *testing.T) {
	c := New(nil, &wire.Dialer{})
	stays, leaves := topology.TargetOf(0, 1), topology.TargetOf(0, 2)
	set := func(rev uint64, state topology.State) {
		members := []topology.Member{{Target: stays, State: topology.Serving}, {Target: leaves, State: state}}
		c.merge(topology.Fleet{ID: 1, Rev: rev, Chains: []topology.Chain{{Rev: rev, Version: rev, Members: members}}})
	}
	set(1, topology.Serving)
	a, b := c.WhileServing(stays), c.WhileServing(leaves)
	set(2, topology.Syncing)
	if a.Err() != nil || b.Err() == nil || c.WhileServing(leaves).Err() == nil {
		t.Errorf("serving: %v, evicted: %v", a.Err(), b.Err())
	}
	set(3, topology.Serving)
	if err := c.WhileServing(leaves).Err(); err != nil {
		t.Errorf("serving again: %v", err)
	}
}
