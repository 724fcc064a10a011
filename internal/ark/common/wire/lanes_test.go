package wire

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

// pipelined is a link to a server that holds a request for the duration in its text. It responds with the request's
// data, or with as many bytes as requested, each of which is the low byte of their number.
type pipelined struct {
	*Link
	dials atomic.Int32

	mu         sync.Mutex
	held, peak int
}

func overLanes(t *testing.T, test func(*testing.T, *pipelined)) {
	virtualtime.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * time.Minute) }) // held requests
		network, p := &socktest.SlowNetwork{}, &pipelined{}
		l, _ := network.Listen("server")
		serveOn(t, &Server{Serve: p.serve}, l)
		p.Link = link(t, "server", &Dialer{Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			p.dials.Add(1)
			return network.Dial(ctx, addr)
		}})
		test(t, p)
	})
}

func (p *pipelined) serve(r *Request) {
	var n note
	_ = r.Decode(&n)
	hold, _ := time.ParseDuration(n.Text)
	p.count(1)
	time.AfterFunc(hold, func() {
		p.count(-1)
		r.Reply(&n, bytes.Repeat([]byte{byte(n.Bytes)}, n.Bytes), nil)
	})
}

func (p *pipelined) count(change int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held += change
	p.peak = max(p.peak, p.held)
}

func (p *pipelined) read(ctx context.Context, hold time.Duration, size int) error {
	into := make([]byte, size)
	_, err := p.Call(ctx, KindRead, &note{hold.String(), size}, nil, &note{}, into)
	if err == nil && bytes.Count(into, []byte{byte(size)}) != size {
		return errors.New("it has the data of another call")
	}
	return err
}

// load runs 64 callers, with requests that take from one to two times hold, so that responses overtake each other.
func (p *pipelined) load(t *testing.T, hold time.Duration, calls int) {
	var wg sync.WaitGroup
	for who := range 64 {
		wg.Go(func() {
			for i := range calls {
				if err := p.read(t.Context(), hold+hold*time.Duration((who+i)%4)/4, SmallBytes+1+who); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
}

func TestFastRequestsArePipelined(t *testing.T) {
	overLanes(t, func(t *testing.T, p *pipelined) {
		p.load(t, time.Millisecond, 5)
		if p.peak != minLanes*maxDepth || p.dials.Load() != minLanes {
			t.Errorf("the server had up to %d requests, on %d connections", p.peak, p.dials.Load())
		}
	})
}

func TestSlowRequestsAreNotPipelined(t *testing.T) {
	overLanes(t, func(t *testing.T, p *pipelined) {
		p.load(t, pipelineTime, 1)
		if p.peak != minLanes {
			t.Errorf("the server had up to %d requests", p.peak)
		}
	})
}

func TestSerialRequestsUseOneLane(t *testing.T) {
	overLanes(t, func(t *testing.T, p *pipelined) {
		for range 10 {
			if err := p.read(t.Context(), 0, SmallBytes+1); err != nil || p.dials.Load() != 1 {
				t.Fatalf("%d connections, %v", p.dials.Load(), err)
			}
		}
	})
}

// Reads that hang time out amid others on their lanes, and those notice nothing when the lanes are closed for that.
func TestCanceledReadsDoNotFailOthers(t *testing.T) {
	overLanes(t, func(t *testing.T, p *pipelined) {
		var wg sync.WaitGroup
		wg.Go(func() { p.load(t, 10*time.Millisecond, 50) })
		time.Sleep(200 * time.Millisecond)
		for _, limit := range []time.Duration{40 * time.Millisecond, 40 * time.Millisecond, 300 * time.Millisecond} {
			start, ctx := time.Now(), WithIdleTimeout(t.Context(), limit)
			err := p.read(ctx, time.Minute, SmallBytes+1)
			if took := time.Since(start); !errors.Is(err, context.DeadlineExceeded) || took > limit+3*sampleEvery {
				t.Errorf("with a limit of %v: %v after %v", limit, err, took)
			}
		}
		wg.Wait()
		if p.dials.Load() <= minLanes {
			t.Error("no lane was closed")
		}
	})
}

func TestCanceledReadsDoNotFailWrites(t *testing.T) {
	overLanes(t, func(t *testing.T, p *pipelined) {
		var wg sync.WaitGroup
		for who := range 32 {
			wg.Go(func() {
				for range 20 {
					if who%2 == 0 {
						ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
						_ = p.read(ctx, time.Minute, SmallBytes+1)
						cancel()
						continue
					}
					if _, err := p.Call(t.Context(), KindWrite, &note{Text: "3ms"}, make([]byte, SmallBytes+1), nil, nil); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
	})
}
