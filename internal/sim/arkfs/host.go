package arkfs

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"testing/synctest"
	"time"

	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

const stateDir = "/state"

// host is a machine with a supervisor that restarts its server. It belongs to the operator's goroutine.
type host struct {
	id      uint16
	state   *disk   // of the metadata server
	disks   []*disk // by place
	rack    string
	process *process // nil: not running

	enabled bool      // the supervisor keeps the server running
	startAt time.Time // but does not start it before this
	away    bool      // it is not started when the others are

	raftID    uint64 // of its metadata server, when that was last verified
	mayRejoin bool   // since then a fault has given it a reason to rejoin as a new member
}

func (h *host) allDisks() []*disk { return append([]*disk{h.state}, h.mounted()...) }

func (h *host) isDamaged() bool { return anyDamaged(h.allDisks()) }

// server is nil until the host's server has started.
func (h *host) server() *server.Server {
	if h.process == nil {
		return nil
	}
	return h.process.server.Load()
}

func address(id uint16) string { return fmt.Sprintf("s%d.invalid:7400", id) }

func metadataAddresses() (all []string) {
	for id := range uint16(metadataServers) {
		all = append(all, address(id+1))
	}
	return all
}

// supervise notices exits, and starts the server when that is due. A server may only exit when it has no working disk,
// or misses a file that the operator has deleted.
func (w *world) supervise(h *host) {
	staysDown := h.process == nil && (!h.enabled || time.Now().Before(h.startAt))
	if staysDown || slices.ContainsFunc(h.disks, (*disk).isBad) || h.isDamaged() {
		w.watcher.disturb(h)
	}
	if h.process != nil && h.process.err() != nil {
		w.Trace.Printf("server %d exits: %v", h.id, h.process.err())
		missesFile := h.isDamaged() && errors.Is(h.process.err(), fs.ErrNotExist)
		if !missesFile && slices.ContainsFunc(h.mounted(), func(d *disk) bool { return !d.isBad() }) {
			w.Fatalf("server %d has stopped although it has a working disk: %v", h.id, h.process.err())
		}
		w.kill(h)
	}
	if h.process == nil && h.enabled && !time.Now().Before(h.startAt) {
		w.Net.PowerOn(h.id)
		h.process = w.spawn(h)
	}
	w.followPlaces(h)
}

// kill is SIGKILL.
func (w *world) kill(h *host) { w.end(h, bubble.Clone) }

// powerOff kills the server without a word to its peers, and loses some of what was not synced.
func (w *world) powerOff(h *host) {
	if h.process != nil && h.process.syncing.Load() > 0 {
		w.CountSilently("timing: power cut in a flush or compaction")
	}
	w.Net.PowerOff(h.id)
	w.end(h, func(mem *vfstest.Mem) *vfstest.Mem { return mem.Crash(nil) })
}

// end gives the host what remains of its disks. The process shuts down on the originals, without any effect.
func (w *world) end(h *host, remains func(*vfstest.Mem) *vfstest.Mem) {
	if h.process == nil {
		return
	}
	synctest.Wait()
	w.watcher.disturb(h)
	for _, d := range h.allDisks() {
		d.mem = remains(d.mem)
	}
	h.process.sockets.Close()
	h.process.cancel()
	h.process, h.startAt = nil, time.Now().Add(restartDelay)
}

// crash ends servers at the same moment, each by SIGKILL or a power cut. They stay down.
func (w *world) crash(hosts ...*host) {
	for _, h := range hosts {
		if h.enabled = false; w.OneIn(2) {
			w.Count("fault: power cut", "server ", h.id)
			w.powerOff(h)
		} else {
			w.Count("fault: kill", "server ", h.id)
			w.kill(h)
		}
	}
}

// start starts those of the servers that are down, and not away.
func (w *world) start(hosts ...*host) {
	for _, h := range hosts {
		if h.process == nil && !h.away {
			w.Trace.Printf("start server %d", h.id)
			h.enabled, h.startAt = true, time.Time{}
			w.supervise(h)
		}
	}
}

// stagger starts servers in order, some of them after a pause.
func (w *world) stagger(hosts ...*host) {
	for i, h := range hosts {
		if w.OneIn(2) && i > 0 && h.process == nil {
			w.Pause(maxPause)
		}
		w.start(h)
	}
}
