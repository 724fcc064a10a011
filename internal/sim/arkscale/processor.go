package arkscale

import (
	"net"
	"sync"
	"time"
)

// processor is the one CPU on which a metadata server reads its requests. It serves them in order.
type processor struct {
	mu   sync.Mutex
	free time.Time
}

// occupy queues work, and returns when that will end.
func (p *processor) occupy(work time.Duration) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); p.free.Before(now) {
		p.free = now
	}
	p.free = p.free.Add(work)
	return p.free
}

// chargedListener makes everything that its connections receive and send take time.
type chargedListener struct {
	net.Listener
	cpu *processor
}

// Accept implements net.Listener.
func (l chargedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return chargedConn{c, l.cpu}, nil
}

type chargedConn struct {
	net.Conn
	cpu *processor
}

// Read implements net.Conn.
func (c chargedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		time.Sleep(time.Until(c.cpu.occupy(readCost + time.Duration(n)*byteCost)))
	}
	return n, err
}

// Write implements net.Conn. It delays what is read next, as its caller may hold a mutex.
func (c chargedConn) Write(b []byte) (int, error) {
	c.cpu.occupy(time.Duration(len(b)) * sendCost)
	return c.Conn.Write(b)
}
