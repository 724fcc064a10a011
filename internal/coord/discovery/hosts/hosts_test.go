package hosts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestRefreshAndFailures(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var answer atomic.Value
		var lookups atomic.Int32
		c := New(Config{Log: slog.New(slog.DiscardHandler), Self: []netip.Addr{netip.MustParseAddr("192.0.2.9")},
			Lookup: func(context.Context, string) ([]netip.Addr, error) {
				lookups.Add(1)
				time.Sleep(time.Millisecond)
				switch text := answer.Load().(string); text {
				case "outage":
					return nil, errors.New("timed out")
				case "deleted":
					return nil, &net.DNSError{IsNotFound: true}
				default:
					return []netip.Addr{netip.MustParseAddr(text)}, nil
				}
			}})
		for i, step := range []struct {
			resolver string
			after    time.Duration
			want     string
			lookups  int32
		}{
			{"::ffff:192.0.2.1", 0, "[192.0.2.1]", 1},
			{"192.0.2.2", time.Second, "[192.0.2.1]", 1},
			{"192.0.2.2", freshFor, "[192.0.2.1]", 2},
			{"outage", time.Second, "[192.0.2.2]", 2},
			{"outage", freshFor, "[192.0.2.2]", 3},
			{"outage", time.Second, "[192.0.2.2]", 3},
			{"outage", staleFor, "[]", 4},
			{"127.0.1.1", retryAfter, "[]", 5},
			{"deleted", freshFor, "[192.0.2.9]", 6},
			{"deleted", time.Second, "[]", 6},
		} {
			answer.Store(step.resolver)
			time.Sleep(step.after)
			got := c.Resolve([]string{"app", "APP", "10.0.0.1"})
			time.Sleep(10 * time.Millisecond)
			if want := fmt.Sprintf("[%s %[1]s [10.0.0.1]]", step.want); fmt.Sprint(got) != want || lookups.Load() != step.lookups {
				t.Errorf("step %d: %v after %d lookups, want %s after %d", i, got, lookups.Load(), want, step.lookups)
			}
		}
	})
}

func TestHangingResolverIsBounded(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var started atomic.Int32
		release := make(chan struct{})
		defer close(release)
		c := New(Config{Lookup: func(context.Context, string) ([]netip.Addr, error) {
			started.Add(1)
			<-release
			return nil, nil
		}})
		var names []string
		for i := range 2 * maxQueued {
			names = append(names, fmt.Sprint("host", i))
		}
		began := time.Now()
		c.Resolve(names)
		c.mu.Lock()
		defer c.mu.Unlock()
		if waited := time.Since(began); waited != maxWait || started.Load() != MaxLookups || c.queued != maxQueued {
			t.Errorf("waited %v, with %d lookups running and %d queued", waited, started.Load(), c.queued)
		}
	})
}
