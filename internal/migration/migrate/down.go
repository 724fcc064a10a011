package migrate

import (
	"context"
	"errors"
	"net"
	"strconv"
	"syscall"
	"time"

	"gopherwood/internal/member"
)

// IsDown says whether a ZooKeeper's process is gone for certain: its machine answers, and refuses connections to the ports
// on which every server listens. A machine that says nothing may be cut off, and its ZooKeeper at work.
func IsDown(l member.Line) bool { return Network{}.IsDown(l) }

// IsDown is the function of that name, on this network.
func (n Network) IsDown(l member.Line) bool {
	ports := []string{net.JoinHostPort(l.Host, strconv.Itoa(l.ElectionPort()))}
	if l.ClientPort != 0 {
		ports = append(ports, net.JoinHostPort(l.Host, strconv.Itoa(l.ClientPort)))
	}
	for _, addr := range ports {
		if err := n.Knock(context.Background(), addr, downTimeout); !errors.Is(err, syscall.ECONNREFUSED) {
			return false
		}
	}
	return true
}

// downTimeout bounds the wait for a machine that says nothing. It covers a slow round trip.
const downTimeout = 2 * time.Second
