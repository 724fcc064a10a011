// Package socktest has ports and an in-memory network for tests.
package socktest

import (
	"fmt"
	"net"
	"sync"
)

// Ports come from below the kernel's range for outgoing connections (32768 and up on Linux): a killed server's port must still
// be free when it starts again, and a client's outgoing connection could take one of that range.
const (
	portFirst  = 18000
	portLast   = 32000
	blockPorts = 500
)

// block is the ports of one test process. It listens on the first one as long as it lives, so that processes that run side by
// side have different blocks: nobody else takes a port between FreePort and the server that gets it.
type block struct {
	mu    sync.Mutex
	first net.Listener // nil: it has no ports yet
	at    int          // the first port
	given int          // how many were returned
}

var own block

// FreePort returns a loopback port that nothing listens on. It is the caller's: no other process gets it from here, and this one
// again only after some hundred others.
func FreePort() (int, error) { return own.port() }

func (b *block) port() (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for at := portFirst; b.first == nil; at += blockPorts {
		if at >= portLast {
			return 0, fmt.Errorf("other tests have all ports between %d and %d on 127.0.0.1", portFirst, portLast)
		}
		if l, err := listen(at); err == nil {
			b.first, b.at = l, at
		}
	}
	for range blockPorts - 1 {
		port := b.at + 1 + b.given%(blockPorts-1)
		b.given++
		if l, err := listen(port); err == nil {
			l.Close()
			return port, nil
		}
	}
	return 0, fmt.Errorf("no free port between %d and %d on 127.0.0.1", b.at, b.at+blockPorts)
}

func listen(port int) (net.Listener, error) {
	return net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
}
