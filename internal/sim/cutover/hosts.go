package cutover

import (
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/shutdown"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/cutover/zkmodel"
)

// newHost is a machine with a Gopherwood server. Only the operator's goroutine changes it.
type newHost struct {
	id      uint16
	disk    *vfstest.Mem
	follow  bool                    // its configuration has follow=
	process atomic.Pointer[process] // nil: not running

	enabled bool      // the supervisor keeps the server running
	startAt time.Time // but does not start it before this
	mayExit bool      // the operator has given it a reason to refuse to run
	exit    error     // that refusal
}

// superviseNew notices exits, and starts the server when that is due.
func (w *world) superviseNew(h *newHost) {
	if p := h.process.Load(); p != nil {
		if h.exit = p.failure(); h.exit == nil {
			return
		}
		w.Trace.Printf("new server %d exits: %v", h.id, h.exit)
		if w.stopNew(h); !h.mayExit {
			w.Fatalf("new server %d has stopped although nothing is wrong with it: %v", h.id, h.exit)
		}
	}
	if h.enabled && !time.Now().Before(h.startAt) {
		w.Trace.Printf("new server %d starts, follow=%v", h.id, h.follow)
		w.Net.PowerOn(h.id)
		h.process.Store(w.spawn(h))
	}
}

func (w *world) startNew(h *newHost) {
	h.enabled, h.startAt, h.exit = true, time.Time{}, nil
	w.superviseNew(h)
}

func (w *world) stopNew(h *newHost) {
	w.observe()
	if p := h.process.Swap(nil); p != nil {
		began := time.Now()
		if p.kill(); time.Since(began) >= shutdown.CloseTimeout {
			w.Trace.Failf("new server %d has timed out closing, although no I/O was left to wait for", h.id)
		}
	}
	h.enabled = false
	w.disturbed = time.Now()
}

// crashNew kills a server or cuts its power. The supervisor starts it again after a while.
func (w *world) crashNew(h *newHost, downtime time.Duration) {
	if h.process.Load() == nil {
		return
	}
	powerCut := w.OneIn(3)
	w.Trace.Printf("crash new server %d for %v, power cut: %v", h.id, downtime, powerCut)
	if powerCut {
		w.Net.PowerOff(h.id)
	}
	if w.stopNew(h); powerCut {
		h.disk = h.disk.Crash(nil)
	}
	h.enabled, h.startAt = true, time.Now().Add(downtime)
}

// processes are the new servers that run.
func (w *world) processes() (all []*process) {
	for _, h := range w.news {
		if p := h.process.Load(); p != nil {
			all = append(all, p)
		}
	}
	return all
}

// newLeader is the host whose server leads; nil if there is none.
func (w *world) newLeader() *newHost {
	for _, h := range w.news {
		if p := h.process.Load(); p != nil && p.server.IsLeading() {
			return h
		}
	}
	return nil
}

// oldHost is a machine with a ZooKeeper server and its supervisor. Hooks use it from a command's goroutine.
type oldHost struct {
	*zkmodel.Host
	id         uint64
	rivalWrite string // that it was seen to hold; only for the operator's goroutine

	mu      sync.Mutex
	startAt time.Time // zero: the server is to stay down
}

// enable has the supervisor start the server after a while, unless it runs.
func (h *oldHost) enable(after time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.startAt = time.Now().Add(after)
}

// disable stops the server, and keeps it down.
func (h *oldHost) disable() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.startAt = time.Time{}
	h.Stop()
}

// crash kills the server. The supervisor starts it again after a while, unless it is disabled.
func (h *oldHost) crash(downtime time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.Stop(); !h.startAt.IsZero() {
		h.startAt = time.Now().Add(downtime)
	}
}

func (w *world) superviseOld(h *oldHost) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.startAt.IsZero() && !time.Now().Before(h.startAt) {
		h.Start(func() zkmodel.Sockets { return w.openSockets(servers+uint16(h.id), h.Lookup) })
	}
}

// oldLeader is the host whose ZooKeeper leads; nil if there is none.
func (w *world) oldLeader() *oldHost {
	for _, h := range w.olds {
		if h.Mode() == "leader" {
			return h
		}
	}
	return nil
}

// countOld counts the old servers that pass a test.
func (w *world) countOld(test func(*oldHost) bool) (n int) {
	for _, h := range w.olds {
		if test(h) {
			n++
		}
	}
	return n
}

func (h *oldHost) serves() bool { return h.Mode() != "" }

func (h *oldHost) isEnabled() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.startAt.IsZero()
}
