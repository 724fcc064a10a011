package socktest

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// packetBytes is how much a connection moves before others get their turn.
const packetBytes = 4 << 10

// packetsInFlight bounds the undelivered packets of a connection, in each direction.
const packetsInFlight = 64

// SlowNetwork is an in-memory network for testing/synctest. Connections made with DialSlow share one bottleneck.
type SlowNetwork struct {
	BytesPerSecond int
	Latency        time.Duration // one way
	Carried        atomic.Int64  // bytes that have passed the bottleneck
	Cut            atomic.Bool   // nothing passes it

	listeners sync.Map // address → *listener
	mu        sync.Mutex
	busyUntil time.Time
}

// Listen returns a listener for any address.
func (n *SlowNetwork) Listen(addr string) (net.Listener, error) {
	l := &listener{conns: make(chan net.Conn, 64)}
	l.open, l.close = context.WithCancel(context.Background())
	n.listeners.Store(addr, l)
	return l, nil
}

// Dial connects without the bottleneck.
func (n *SlowNetwork) Dial(_ context.Context, addr string) (net.Conn, error) {
	l, ok := n.listeners.Load(addr)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	here, there := net.Pipe()
	l.(*listener).conns <- there
	return here, nil
}

// DialSlow connects through the bottleneck.
func (n *SlowNetwork) DialSlow(ctx context.Context, addr string) (net.Conn, error) {
	server, err := n.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	time.Sleep(2 * n.Latency)
	here, client := net.Pipe()
	go n.forward(server, client)
	go n.forward(client, server)
	return here, nil
}

func (n *SlowNetwork) forward(to, from net.Conn) {
	inFlight := make(chan func(), packetsInFlight)
	defer close(inFlight)
	go func() {
		defer to.Close()
		for deliver := range inFlight {
			deliver()
		}
	}()
	for {
		packet := make([]byte, packetBytes)
		k, err := from.Read(packet)
		if err != nil {
			return
		}
		if n.Cut.Load() {
			continue
		}
		n.mu.Lock()
		wait := max(0, time.Until(n.busyUntil)) + time.Duration(k)*time.Second/time.Duration(n.BytesPerSecond)
		n.busyUntil = time.Now().Add(wait)
		n.mu.Unlock()
		time.Sleep(wait)
		n.Carried.Add(int64(k))
		arrival := time.Now().Add(n.Latency)
		inFlight <- func() {
			time.Sleep(time.Until(arrival))
			_, _ = to.Write(packet[:k]) // if to is closed, the other direction closes from
		}
	}
}

type listener struct {
	conns chan net.Conn
	open  context.Context
	close context.CancelFunc
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error   { l.close(); return nil }
func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }
