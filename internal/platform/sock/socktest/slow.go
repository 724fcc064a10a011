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
	Delay          atomic.Int64  // nanoseconds that are added to Latency; may change at any time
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
	if !ok || l.(*listener).open.Err() != nil {
		return nil, syscall.ECONNREFUSED
	}
	here, there := net.Pipe()
	l.(*listener).conns <- accepted{there}
	return here, nil
}

// DialSlow connects through the bottleneck.
func (n *SlowNetwork) DialSlow(ctx context.Context, addr string) (net.Conn, error) {
	server, err := n.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	time.Sleep(2 * n.latency())
	here, client := net.Pipe()
	go n.forward(server, client)
	go n.forward(client, server)
	return here, nil
}

func (n *SlowNetwork) latency() time.Duration { return n.Latency + time.Duration(n.Delay.Load()) }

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
		arrival := time.Now().Add(n.latency())
		inFlight <- func() {
			time.Sleep(time.Until(arrival))
			_, _ = to.Write(packet[:k]) // if to is closed, the other direction closes from
		}
	}
}

// accepted is a server's end of a connection. Its peer has an IP address, which TLS may verify.
type accepted struct{ net.Conn }

func (accepted) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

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

// Close also closes the connections that have not been accepted.
func (l *listener) Close() error {
	for l.close(); ; {
		select {
		case c := <-l.conns:
			c.Close()
		default:
			return nil
		}
	}
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }
