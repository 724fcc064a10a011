package wire

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

// overSlowLink runs a test with a link of 50 kB/s to a server that echoes, but never answers KindPurge.
func overSlowLink(t *testing.T, test func(*testing.T, *Link, *socktest.SlowNetwork)) {
	virtualtime.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // packets in flight
		network := &socktest.SlowNetwork{BytesPerSecond: 50_000}
		l, _ := network.Listen("server")
		serveOn(t, &Server{Serve: func(r *Request) {
			if r.Kind == KindRead {
				r.Data = buffer.Get(4096)
			}
			if r.Kind != KindPurge {
				echo(r)
			}
		}}, l)
		test(t, link(t, "server", &Dialer{Dial: network.DialSlow}), network)
	})
}

func TestSlowTransfersDoNotTimeOut(t *testing.T) {
	for _, size := range []struct{ up, down int }{{300_000, 0}, {100, 300_000}, {SmallBytes, 0}, {100, SmallBytes}} {
		overSlowLink(t, func(t *testing.T, l *Link, _ *socktest.SlowNetwork) {
			var wg sync.WaitGroup
			for range minLanes + 1 {
				wg.Go(func() {
					ctx := WithIdleTimeout(t.Context(), time.Second)
					defer ctx.Cancel()
					if _, err := l.Call(ctx, KindWrite, &note{Bytes: size.down}, make([]byte, size.up), nil, make([]byte, size.down)); err != nil {
						t.Errorf("%+v: %v", size, err)
					}
				})
			}
			time.Sleep(time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			if _, err := l.Call(ctx, KindQuery, &note{}, nil, nil, nil); err != nil {
				t.Errorf("%+v: a call without data: %v", size, err)
			}
			l.Probe() // must not disturb a live server
			wg.Wait()
		})
	}
}

func TestWriteWaitsWhileServerIsAlive(t *testing.T) {
	for _, size := range []int{10, 100_000} {
		overSlowLink(t, func(t *testing.T, l *Link, network *socktest.SlowNetwork) {
			cut := time.Now().Add(2 * stallTimeout)
			time.AfterFunc(2*stallTimeout, func() { network.Cut.Store(true) })
			var wg sync.WaitGroup
			for range minLanes + 1 {
				wg.Go(func() {
					ctx := WithIdleTimeout(t.Context(), 5*time.Second)
					defer ctx.Cancel()
					_, err := l.Call(ctx, KindPurge, nil, make([]byte, size), nil, nil)
					if d := time.Since(cut); !errors.Is(err, ErrSilent) || d < 0 || d > 3*time.Second || !l.Suspect() {
						t.Errorf("%d bytes: %v, %v after the cut", size, err, d)
					}
				})
			}
			wg.Wait()
			network.Cut.Store(false)
			if _, err := l.Call(t.Context(), KindWrite, &note{}, make([]byte, size), nil, nil); err != nil {
				t.Errorf("after the cut: %v", err)
			}
		})
	}
}

// A read from a hung disk times out although the server answers pings and other reads.
func TestUnansweredReadTimesOut(t *testing.T) {
	for _, size := range []int{100, 100_000} {
		overSlowLink(t, func(t *testing.T, l *Link, _ *socktest.SlowNetwork) {
			limit, cancel := context.WithTimeout(t.Context(), 4*time.Second)
			defer cancel()
			go func() {
				for limit.Err() == nil {
					l.Call(limit, KindRead, &note{Bytes: size}, nil, nil, make([]byte, size))
				}
			}()
			ctx := WithIdleTimeout(limit, 2*time.Second)
			defer ctx.Cancel()
			if _, err := l.Call(ctx, KindPurge, nil, nil, nil, make([]byte, size)); !errors.Is(err, context.DeadlineExceeded) || limit.Err() != nil {
				t.Errorf("%d bytes: %v, %v", size, err, limit.Err())
			}
		})
	}
}

func TestProbeInterruptsSilentServer(t *testing.T) {
	overSlowLink(t, func(t *testing.T, l *Link, network *socktest.SlowNetwork) {
		network.Cut.Store(true)
		go l.Probe()
		start := time.Now()
		if _, err := l.Call(t.Context(), KindQuery, &note{}, nil, nil, nil); !errors.Is(err, ErrSilent) || time.Since(start) > probeTime {
			t.Errorf("%v after %v", err, time.Since(start))
		}
	})
}

func TestProbeAllowsForRoundTrip(t *testing.T) {
	overSlowLink(t, func(t *testing.T, l *Link, network *socktest.SlowNetwork) {
		network.Delay.Store(int64(time.Second / 2))
		if _, err := l.Call(t.Context(), KindQuery, &note{}, nil, nil, nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if l.Probe(); l.Suspect() {
			t.Error("a healthy link was interrupted")
		}
		network.Delay.Store(0)
		time.Sleep(time.Minute)
		if _, err := l.Call(t.Context(), KindQuery, &note{}, nil, nil, nil); err != nil || l.Delay() > sampleEvery {
			t.Errorf("when the link is fast again: delay %v, %v", l.Delay(), err)
		}
	})
}

func TestConnectingOutlastsTheCaller(t *testing.T) {
	overSlowLink(t, func(t *testing.T, l *Link, network *socktest.SlowNetwork) {
		network.Delay.Store(int64(time.Second / 2))
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if _, err := l.Call(ctx, KindQuery, &note{}, nil, nil, nil); !errors.Is(err, ErrNotSent) {
			t.Errorf("got %v, want %v", err, ErrNotSent)
		}
		if time.Sleep(time.Second); l.control.conn.Load() == nil {
			t.Error("the next call has no connection")
		}
	})
}
