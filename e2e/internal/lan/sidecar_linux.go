package lan

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
)

// sidecar is a transparent TCP proxy on a host, as in a service mesh. It accepts every connection and acknowledges
// every byte, whatever happens to its own connection to the target.
//
// No firewall is needed to redirect to it. The switch returns a packet for a target to its sender with the two IP
// addresses swapped, which keeps the checksums valid. The proxy listens on the target's port number, and its replies
// are returned in the same way. Its own connections are recognized by their source ports.
type sidecar struct {
	host    *Host
	targets []netip.AddrPort
	dialed  atomic.Int64
	work    sync.WaitGroup
}

// Sidecar passes the host's connections to the targets through a proxy, until stop is called. The targets' port numbers
// must differ from each other, and be free on this host. Targets on the host itself are ignored.
func (h *Host) Sidecar(targets []netip.AddrPort) (stop func(), err error) {
	isOwn := func(a netip.AddrPort) bool { return a.Addr() == h.addr }
	s := &sidecar{host: h, targets: slices.DeleteFunc(slices.Clone(targets), isOwn)}
	ctx, cancel := context.WithCancel(context.Background())
	stop = func() { cancel(); s.work.Wait() }
	for _, target := range s.targets {
		var l net.Listener
		if err := h.Enter(func() (err error) {
			l, err = net.Listen("tcp", netip.AddrPortFrom(h.addr, target.Port()).String())
			return err
		}); err != nil {
			stop()
			return nil, err
		}
		context.AfterFunc(ctx, func() { l.Close() })
		s.work.Go(func() {
			for {
				local, err := l.Accept()
				if err != nil {
					return
				}
				s.work.Go(func() { s.relay(ctx, local, target) })
			}
		})
	}
	h.lan.mu.Lock()
	defer h.lan.mu.Unlock()
	h.sidecar = s
	return stop, nil
}

func (s *sidecar) relay(ctx context.Context, local net.Conn, target netip.AddrPort) {
	defer local.Close()
	from := &net.TCPAddr{Port: firstSidecarPort + int(s.dialed.Add(1)%sidecarPorts)}
	dialer := net.Dialer{LocalAddr: from, Timeout: sidecarDialLimit, KeepAlive: -1}
	var remote net.Conn
	if s.host.Enter(func() (err error) {
		remote, err = dialer.DialContext(ctx, "tcp", target.String())
		return err
	}) != nil {
		return
	}
	defer remote.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, ends := range [][2]net.Conn{{local, remote}, {remote, local}} {
		s.work.Go(func() {
			_, _ = io.Copy(ends[0], ends[1]) // any end of one side closes both
			cancel()
		})
	}
	<-ctx.Done()
}

// intercepts reports whether a packet that the host sends is between one of its processes and the proxy.
func (s *sidecar) intercepts(p Packet) bool {
	port := p.From.Port()
	if s == nil || (port >= firstSidecarPort && port < firstSidecarPort+sidecarPorts) {
		return false
	}
	return slices.Contains(s.targets, p.To) || slices.Contains(s.targets, netip.AddrPortFrom(p.To.Addr(), port))
}

func swapAddresses(packet []byte) {
	from, to := (*[4]byte)(packet[12:]), (*[4]byte)(packet[16:])
	*from, *to = *to, *from
}
