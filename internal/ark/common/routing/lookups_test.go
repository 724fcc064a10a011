package routing

import (
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

func TestLookupsSpreadUnderLoad(t *testing.T) {
	const us, never, lookups = time.Microsecond, time.Hour, 2400
	for _, tt := range []struct {
		name        string
		callers     int
		work        [3]time.Duration // of each server for a lookup, one at a time
		least, most [3]int           // percent
	}{
		{"one caller", 1, [3]time.Duration{200 * us, 200 * us, 200 * us}, [3]int{100, 0, 0}, [3]int{100, 0, 0}},
		{"a few", 4, [3]time.Duration{500 * us, 500 * us, 500 * us}, [3]int{100, 0, 0}, [3]int{100, 0, 0}},
		{"many", 24, [3]time.Duration{500 * us, 500 * us, 500 * us}, [3]int{25, 25, 25}, [3]int{45, 45, 45}},
		{"a silent follower", 24, [3]time.Duration{500 * us, 500 * us, never}, [3]int{35, 35, 0}, [3]int{65, 65, 1}},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			var network socktest.SlowNetwork
			var mu sync.Mutex
			var asked [3]int
			var addrs []string
			for i, work := range tt.work {
				addrs = append(addrs, strconv.Itoa(i))
				l, _ := network.Listen(addrs[i])
				free := time.Now()
				s := &wire.Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *wire.Request) {
					mu.Lock()
					defer mu.Unlock()
					asked[i]++
					free = time.Now().Add(max(0, time.Until(free)) + work)
					time.AfterFunc(time.Until(free), func() { r.Reply(nil, nil, nil) })
				}}
				go s.Listen(l)
				defer s.Close()
				defer l.Close()
			}
			c := New(addrs, &wire.Dialer{Dial: network.Dial})
			defer c.Close()
			var callers sync.WaitGroup
			for range tt.callers {
				callers.Go(func() {
					for range lookups / tt.callers {
						if err := c.Lookup(t.Context(), wire.KindQuery, nil, nil); err != nil {
							t.Error(err)
						}
					}
				})
			}
			callers.Wait()
			for i, n := range asked {
				if percent := 100 * n / lookups; percent < tt.least[i] || percent > tt.most[i] {
					t.Errorf("%s: the servers got %v lookups", tt.name, asked)
				}
			}
		})
	}
}
