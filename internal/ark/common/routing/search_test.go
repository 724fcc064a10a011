package routing

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

func TestHedging(t *testing.T) {
	const never, ms = time.Hour, time.Millisecond
	for _, tt := range []struct {
		name   string
		call   func(*Router, context.Context, wire.Kind, any, any) error
		delays []time.Duration // of each server's answer
		bytes  int
		within time.Duration
	}{
		{"silent leader", (*Router).CallLeader, []time.Duration{never, 0, 0}, 1, 150 * ms},
		{"two silent servers", (*Router).Call, []time.Duration{never, never, 0}, 1, 1100 * ms},
		{"slow answer", (*Router).CallLeader, []time.Duration{1500 * ms, never, never}, 1, 1600 * ms},
		{"very slow answer", (*Router).Call, []time.Duration{3000 * ms}, 1, 5100 * ms},
		{"large answer, sent once", (*Router).Call, []time.Duration{0, 0, 0}, 1_000_000, 10_200 * ms},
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
					time.AfterFunc(delay, func() { r.Reply(want, nil, nil) })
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
			if err := tt.call(c, ctx, wire.KindQuery, nil, &got); err != nil || got != want {
				t.Errorf("%s: %d bytes, %v", tt.name, len(got), err)
			}
		})
	}
}

// TestSilentPort: an admin port accepts the connection, and waits for an HTTP request.
func TestSilentPort(t *testing.T) {
	for _, timeout := range []time.Duration{time.Second, 3 * time.Second, time.Minute} {
		virtualtime.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Minute) // packets in flight
			network := &socktest.SlowNetwork{}
			l, _ := network.Listen("admin")
			defer l.Close()
			go func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					go func() {
						defer conn.Close()
						_, _ = io.Copy(io.Discard, conn)
					}()
				}
			}()
			c := New([]string{"admin"}, &wire.Dialer{Dial: network.Dial})
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			err := c.Refresh(ctx)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("after %v: %v", timeout, err)
			}
			text := strings.ReplaceAll(err.Error(), context.DeadlineExceeded.Error(), "timed out") // as commands print it
			if strings.Count(text, "timed out") != 1 || !strings.Contains(text, "admin port") {
				t.Errorf("after %v: %s", timeout, text)
			}
		})
	}
}

func TestWhileServing(t *testing.T) {
	c := New(nil, &wire.Dialer{})
	stays, leaves := topology.TargetOf(0, 1), topology.TargetOf(0, 2)
	set := func(rev uint64, state topology.State) {
		members := []topology.Member{{Target: stays, State: topology.Serving}, {Target: leaves, State: state}}
		c.merge(topology.Cluster{ID: 1, Rev: rev, Chains: []topology.Chain{{Rev: rev, Version: rev, Members: members}}})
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
