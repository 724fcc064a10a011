package ark_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"gopherwood/ark"
)

// gate is a network that a test can cut.
type gate struct {
	mu    sync.Mutex
	state gateState
	conns []net.Conn
}

type gateState bool

const open, closed gateState = false, true

func (g *gate) dial(ctx context.Context, addr string) (net.Conn, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.state == closed {
		return nil, errors.New("the network is down")
	}
	c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err == nil {
		g.conns = append(g.conns, c)
	}
	return c, err
}

func (g *gate) set(state gateState) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.state = state; state == closed {
		for _, c := range g.conns {
			c.Close()
		}
	}
}

// A file that stayed open would never give its space back.
func TestCloseThatTimedOutIsFinished(t *testing.T) {
	t.Parallel()
	servers, link, ctx := start(t, 1), &gate{}, t.Context()
	servers.awaitStatus("all chains are whole", isWhole)
	c, err := dialAsRoot(ctx, ark.Config{Servers: servers.Addrs(), Timeout: 2 * time.Second, Dial: link.dial})
	servers.must(err)
	defer c.Close()
	f, err := c.Create(ctx, "/f", 0o644)
	servers.must(err)
	servers.must(c.Remove(ctx, "/f"))
	link.set(closed)
	if err := f.Close(); !errors.Is(err, ark.ErrUnknown) {
		t.Fatalf("close without a network: %v", err)
	}
	link.set(open)
	servers.awaitStatus("the file is up for collection", func(s *ark.Status) bool { return s.Removed == 1 })
}
