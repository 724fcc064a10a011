package migrate

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// Watch monitors ZooKeeper's processes while a cutover waits for them to stop. A port that accepted connections and
// then refuses them has lost its process; a firewall refuses, too, but does so from the start. Such a server still
// counts as down if its host then goes silent, as a container's network does. It is up again once it accepts a
// connection, at any address of its name.
type Watch struct {
	ctx  context.Context
	stop context.CancelFunc
	all  sync.WaitGroup
	net  Network

	mu sync.Mutex
	// guarded by mu
	servers map[uint64]*watched
	begun   chan struct{} // closed when the first is gone: the others may follow at any moment
}

type watched struct {
	gone     bool
	ips      []string     // as they were last known
	answered map[int]bool // the ports that have accepted a connection
}

// NewWatch returns a Watch that ends with ctx, or with Close.
func NewWatch(ctx context.Context, n Network) *Watch {
	ctx, stop := context.WithCancel(ctx)
	return &Watch{ctx: ctx, stop: stop, net: n, servers: make(map[uint64]*watched), begun: make(chan struct{})}
}

// Begin probes all servers once, and keeps probing in the background. gone lists those that the operator has declared
// to be down already.
func (w *Watch) Begin(lines member.Lines, gone map[uint64]bool) {
	var first sync.WaitGroup
	for id, l := range lines {
		s := &watched{gone: gone[id], answered: make(map[int]bool)}
		w.servers[id] = s
		first.Go(func() { w.update(l, s) })
	}
	first.Wait()
	for id, l := range lines {
		w.all.Go(func() { w.watch(l, w.servers[id]) })
	}
}

// IsDown reports whether a server's process is certainly gone.
func (w *Watch) IsDown(l member.Line) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.servers[l.ID]
	return s != nil && s.gone
}

// IsUp reports whether a server accepts connections now.
func (w *Watch) IsUp(l member.Line) bool {
	ips, err := w.net.Resolve(w.ctx, l.Host)
	up, _ := w.probe(l, &watched{ips: ips, answered: make(map[int]bool)})
	return err == nil && up
}

var _ follow.Processes = (*Watch)(nil)

// Close stops the watch, and waits for its goroutines.
func (w *Watch) Close() {
	w.stop()
	w.all.Wait()
}

// The probe intervals. Each probe writes a line to the server's log.
const (
	watchSeldom = 200 * time.Millisecond
	watchOften  = 10 * time.Millisecond
)

func (w *Watch) watch(l member.Line, s *watched) {
	for w.ctx.Err() == nil {
		pause, begun := watchSeldom, w.begun
		if concurrent.IsClosed(begun) {
			pause, begun = watchOften, nil
		}
		select {
		case <-time.After(pause):
		case <-begun:
		case <-w.ctx.Done():
		}
		w.update(l, s)
	}
}

// update probes a server once. Calls for one server must not overlap.
func (w *Watch) update(l member.Line, s *watched) {
	if ips, err := w.net.Resolve(w.ctx, l.Host); err == nil {
		s.ips = ips
	}
	up, refused := w.probe(l, s)
	w.mu.Lock()
	defer w.mu.Unlock()
	s.gone = !up && (s.gone || refused)
	if s.gone && !concurrent.IsClosed(w.begun) {
		close(w.begun)
	}
}

// probe reports whether any of the ports on which every server listens accepts a connection, and whether all that
// accepted one before now refuse.
func (w *Watch) probe(l member.Line, s *watched) (up, refused bool) {
	refused = len(s.answered) > 0
	for _, ip := range s.ips {
		for _, port := range slices.Compact([]int{l.ElectionPort(), cmp.Or(l.ClientPort, l.ElectionPort())}) {
			err := w.net.Probe(context.Background(), net.JoinHostPort(ip, strconv.Itoa(port)), downTimeout)
			if err == nil {
				up, s.answered[port] = true, true
			}
			refused = refused && (errors.Is(err, syscall.ECONNREFUSED) || !s.answered[port])
		}
	}
	return up, refused && !up
}
