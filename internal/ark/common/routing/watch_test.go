package routing

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/test/poll"
)

// A metadata server that is cut off from the others still takes polls, but never has news.
func TestNewsArrivesDespiteAnIsolatedMaster(t *testing.T) {
	const alias = "service.invalid:1" // of the isolated server
	for name, test := range map[string]struct {
		isolated int
		failures [3]int32 // of each server's first polls
		alias    bool
	}{
		"after polls have failed on both others": {isolated: 2, failures: [3]int32{2, 1, 0}},
		"the seed is another name of it":         {alias: true},
		"the seed stood in for a failed member":  {alias: true, failures: [3]int32{0, 1, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			listeners := []net.Listener{listen(t), listen(t), listen(t)}
			cluster := topology.Cluster{ID: 1, Rev: 1, Masters: []uint16{1, 2, 3}}
			var addresses []string
			for i, l := range listeners {
				addresses = append(addresses, l.Addr().String())
				cluster.Servers = append(cluster.Servers, topology.Server{ID: uint16(i + 1), Addr: addresses[i], Rev: 1})
			}
			for i, l := range listeners {
				var polls atomic.Int32
				s := &wire.Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *wire.Request) {
					var q wire.WatchRequest
					if r.Kind != wire.KindWatch || r.Decode(&q) != nil {
						return
					}
					switch {
					case q.Rev == 0:
						r.Reply(&cluster, nil, nil)
					case polls.Add(1) <= test.failures[i]:
						r.Refuse(wire.Refused(wire.NotReady, "it is starting"))
					case i == test.isolated || q.Rev > 1: // the poll ends without news
						time.AfterFunc(time.Millisecond, func() { r.Reply(&cluster, nil, nil) })
					default:
						r.Reply(&topology.Cluster{ID: 1, Rev: 2}, nil, nil)
					}
				}}
				go func() { _ = s.Listen(l) }()
				defer s.Close()
			}
			seeds := addresses
			if test.alias {
				seeds = []string{alias}
			}
			c := New(seeds, &wire.Dialer{Dial: func(ctx context.Context, addr string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", strings.Replace(addr, alias, addresses[test.isolated], 1))
			}})
			defer c.Close()
			ctx, end := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() { c.Run(ctx) })
			defer running.Wait()
			defer end()
			poll.Options{Timeout: 10 * time.Second}.Until(t, "the new topology arrives", func() bool {
				f, _ := c.Cluster()
				return f.Rev == 2
			})
		})
	}
}
