package migrate

import (
	"context"
	"errors"
	"net"
	"strconv"
	"syscall"
	"time"

	"gopherwood/internal/platform/member"
)

// IsDown reports whether a ZooKeeper's process is certainly gone: its host refuses connections to the ports on which
// every server listens. A silent host may be partitioned, with its ZooKeeper still running.
func (n Network) IsDown(l member.Line) bool {
	ports := []string{l.ElectionAddr()}
	if l.ClientPort != 0 {
		ports = append(ports, net.JoinHostPort(l.Host, strconv.Itoa(l.ClientPort)))
	}
	for _, addr := range ports {
		if err := n.Probe(context.Background(), addr, downTimeout); !errors.Is(err, syscall.ECONNREFUSED) {
			return false
		}
	}
	return true
}

// downTimeout bounds the wait for a silent host. It covers a slow round trip.
const downTimeout = 2 * time.Second
