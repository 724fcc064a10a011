package cutover

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/sim/cutover/zkmodel"
)

// The new servers are new1.test to new3.test on the hosts 1 to 3. The old ones are zk1.test to zk3.test on 4 to 6.
// Both have the IDs 1 to 3, and the same ports.

func newName(id uint64) string { return fmt.Sprintf("new%d.test", id) }
func oldName(id uint64) string { return fmt.Sprintf("zk%d.test", id) }

func isNewHost(host uint16) bool { return host <= servers }

func hostIP(host uint16) string { return fmt.Sprintf("192.0.2.%d", host) }

// addresses is the name service.
var addresses = func() map[string]string {
	all := map[string]string{}
	for id := uint16(1); id <= servers; id++ {
		all[newName(uint64(id))], all[oldName(uint64(id))] = hostIP(id), hostIP(servers+id)
	}
	return all
}()

func lookup(_ context.Context, host string) ([]string, error) {
	if ip, ok := addresses[host]; ok {
		return []string{ip}, nil
	}
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

func hostPort(host string, port int) string { return fmt.Sprintf("%s:%d", host, port) }

// clientAddrs is the connect string of one side.
func clientAddrs(name func(uint64) string) string {
	var addrs []string
	for id := uint64(1); id <= servers; id++ {
		addrs = append(addrs, hostPort(name(id), zkmodel.ClientPort))
	}
	return strings.Join(addrs, ",")
}

// originalMembers are the server.N lines of the old servers before the migration.
func originalMembers(withClientPort bool) member.Lines {
	lines := member.Lines{}
	for id := uint64(1); id <= servers; id++ {
		l := member.Line{ID: id, Host: oldName(id), PeerPort: zkmodel.QuorumPort, ElectPort: zkmodel.ElectionPort}
		if withClientPort {
			l.ClientHost, l.ClientPort = "0.0.0.0", zkmodel.ClientPort
		}
		lines[id] = l
	}
	return lines
}

// sockets are those of one process, with names resolved. Any goroutine may use them.
type sockets struct {
	endpoint *bubble.Endpoint
	host     uint16

	mu        sync.Mutex
	listeners []net.Listener
	closed    bool
}

// openSockets returns those of a new process. Its peers see data through bubble.PeerProcess.
func (w *world) openSockets(host uint16, data zkmodel.Data) *sockets {
	return &sockets{endpoint: w.Net.Endpoint(host, data), host: host}
}

// Dial implements zkmodel.Sockets.
func (s *sockets) Dial(ctx context.Context, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ips, err := lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	return s.endpoint.Dial(ctx, net.JoinHostPort(ips[0], port))
}

// dialClient is Dial for package client.
func (s *sockets) dialClient(ctx context.Context, _, addr string) (net.Conn, error) {
	return s.Dial(ctx, addr)
}

// Listen implements zkmodel.Sockets.
func (s *sockets) Listen(port int) net.Listener {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		port = 0 // the next process may have the port already
	}
	l := s.endpoint.Listen(hostPort(hostIP(s.host), port))
	if s.listeners = append(s.listeners, l); s.closed {
		_ = l.Close()
	}
	return l
}

// Close implements zkmodel.Sockets.
func (s *sockets) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.endpoint.Close()
	for _, l := range s.listeners {
		_ = l.Close()
	}
}

// reservePorts makes the ports of a host known to the network, so that a firewall hides whether they are open.
func (w *world) reservePorts(host uint16) {
	s := w.openSockets(host, nil)
	for _, port := range []int{zkmodel.ClientPort, zkmodel.QuorumPort, zkmodel.ElectionPort} {
		s.Listen(port)
	}
	s.Close()
}
