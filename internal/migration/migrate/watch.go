package migrate

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/migration/follow"
)

// Watch looks whether ZooKeeper's processes are gone while a switch waits for that. A port that has answered, and then refuses
// connections, has lost its process: a firewall refuses, too, but it does so from the start. Such a ZooKeeper stays gone if
// nothing is heard of its machine after that, as with a container whose network goes with it. If it answers again, there or
// under the same name elsewhere, it is back.
type Watch struct {
	ctx  context.Context
	stop context.CancelFunc
	all  sync.WaitGroup
	net  Network
	dial func(addr string) error

	mu sync.Mutex
	// guarded by mu
	servers map[uint64]*watched
	begun   chan struct{} // closed when one is gone: the others may follow at any moment
}

type watched struct {
	gone     bool
	ips      []string     // as they were last known
	answered map[int]bool // the ports that have
}

// NewWatch is a Watch that ends with ctx, or with Close.
func NewWatch(ctx context.Context, n Network) *Watch {
	dial := func(addr string) error { return n.Knock(context.Background(), addr, downTimeout) }
	ctx, stop := context.WithCancel(ctx)
	return &Watch{ctx: ctx, stop: stop, net: n, servers: make(map[uint64]*watched), begun: make(chan struct{}), dial: dial}
}

// Begin looks at all servers once, and goes on doing so. gone are those whose processes were gone before, for certain: somebody
// has said so.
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

// IsDown says whether a server's process is gone for certain.
func (w *Watch) IsDown(l member.Line) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.servers[l.ID]
	return s != nil && s.gone
}

// IsUp says whether a server's process answers at this moment.
func (w *Watch) IsUp(l member.Line) bool {
	ips, err := w.net.Resolve(w.ctx, l.Host)
	up, _ := w.look(l, &watched{ips: ips, answered: make(map[int]bool)})
	return err == nil && up
}

var _ follow.Processes = (*Watch)(nil)

// Close ends the watch, and waits until nobody looks any more.
func (w *Watch) Close() {
	w.stop()
	w.all.Wait()
}

// How often a server is looked at: each time it writes a line into its log.
const (
	watchSeldom = 200 * time.Millisecond
	watchOften  = 10 * time.Millisecond
)

func (w *Watch) watch(l member.Line, s *watched) {
	for w.ctx.Err() == nil {
		pause, begun := watchSeldom, w.begun
		if isClosed(begun) {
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

// update looks at a server once. One goroutine at a time does so.
func (w *Watch) update(l member.Line, s *watched) {
	if ips, err := w.net.Resolve(w.ctx, l.Host); err == nil {
		s.ips = ips
	}
	up, refused := w.look(l, s)
	w.mu.Lock()
	defer w.mu.Unlock()
	s.gone = !up && (s.gone || refused)
	if s.gone && !isClosed(w.begun) {
		close(w.begun)
	}
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// look says whether somebody answers at one of the ports on which every server listens, and whether all that have answered
// before are refused.
func (w *Watch) look(l member.Line, s *watched) (up, refused bool) {
	refused = len(s.answered) > 0
	for _, ip := range s.ips {
		for _, port := range slices.Compact([]int{l.ElectionPort(), secondPort(l)}) {
			err := w.dial(net.JoinHostPort(ip, strconv.Itoa(port)))
			if err == nil {
				up, s.answered[port] = true, true
			}
			refused = refused && (errors.Is(err, syscall.ECONNREFUSED) || !s.answered[port])
		}
	}
	return up, refused && !up
}

// secondPort is the port for clients, or the other one if that is not known.
func secondPort(l member.Line) int {
	if l.ClientPort != 0 {
		return l.ClientPort
	}
	return l.ElectionPort()
}
