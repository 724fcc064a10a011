package ops

import (
	"cmp"
	"context"
	"errors"
	"syscall"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs/vfstest"
)

// host is a machine with a supervisor that restarts its server. It belongs to the operator's goroutine.
type host struct {
	id      uint16
	disk    *vfstest.Mem
	list    serverList // in its configuration file
	logDir  string     // likewise: dataLogDir
	process *process   // nil: not running
	hidden  bool       // it is not production's, and the clients do not know its port
	copyOn  uint16     // it is a copy of server id, on this machine; 0: it is none

	enabled bool             // the supervisor keeps the server running
	startAt time.Time        // but does not start it before this
	mayExit func(error) bool // the exits that the current action provokes; nil: none
	exit    error            // the last of those
}

// machine is its number in the network.
func (h *host) machine() uint16 { return cmp.Or(h.copyOn, h.id) }

func isFenced(err error) bool     { return errors.Is(err, datadir.ErrFenced) }
func isRolledBack(err error) bool { return errors.Is(err, datadir.ErrRolledBack) }

func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, raftlog.ErrNoSpace)
}

func isDiverged(err error) bool {
	_, ok := errors.AsType[*node.DivergedError](err)
	return ok
}

// supervise notices power cuts and exits, and starts the server when that is due.
func (w *world) supervise(h *host) {
	if powerIsOff(h.disk) {
		w.powerOff(h)
	}
	if p := h.process; p != nil {
		if err := p.failure(); err != nil {
			w.kill(h)
			if !p.diskFailed || isFenced(err) || isRolledBack(err) || isDiverged(err) {
				w.exited(h, err)
			}
		}
	}
	if h.process != nil || !h.enabled || time.Now().Before(h.startAt) {
		return
	}
	w.Net.PowerOn(h.machine())
	var err error
	if h.process, err = w.spawn(h); err != nil {
		h.startAt = time.Now().Add(restartDelay)
		w.exited(h, err)
	}
}

// exited judges why a server has stopped or refused to start. Only one that was given a reason may.
func (w *world) exited(h *host, err error) {
	w.Trace.Printf("server %d exits: %v", h.id, err)
	switch {
	case h.mayExit != nil && h.mayExit(err):
		h.exit, h.enabled = err, h.enabled && isRolledBack(err) // the others need the operator
	case powerIsOff(h.disk), isDiskFull(err):
	default:
		w.Fatalf("server %d has stopped although nothing is wrong with it: %v", h.id, err)
	}
}

func (w *world) kill(h *host) {
	if h.process != nil {
		h.process.kill()
	}
	h.process, h.startAt = nil, time.Now().Add(restartDelay)
}

// powerOff kills the server without a word to its peers, and loses some of what was not synced.
func (w *world) powerOff(h *host) {
	w.Net.PowerOff(h.id)
	w.kill(h)
	h.disk = h.disk.Crash(nil)
}

// start starts servers with the disks and lists that they have.
func (w *world) start(ids ...uint16) {
	for _, id := range ids {
		h := w.hosts[id]
		w.Trace.Printf("start server %d with list %v", id, h.list)
		h.enabled, h.startAt, h.exit = true, time.Time{}, nil
		w.supervise(h)
	}
}

// startEmpty starts servers with new disks.
func (w *world) startEmpty(list serverList, ids ...uint16) {
	for _, id := range ids {
		w.Trace.Printf("give server %d an empty disk", id)
		w.setDisk(id, w.newDisk())
		w.hosts[id].list = list
		w.start(id)
	}
}

// setDisk stops a server, if it runs, and exchanges its disk.
func (w *world) setDisk(id uint16, disk *vfstest.Mem) {
	h := w.hosts[id]
	w.kill(h)
	h.disk, h.enabled, h.hidden, h.mayExit = disk, false, false, nil
}

// stop shuts servers down gracefully, one after the other.
func (w *world) stop(ids ...uint16) {
	for _, id := range ids {
		w.Trace.Printf("stop server %d", id)
		h := w.hosts[id]
		h.enabled = false
		if w.supervise(h); h.process != nil {
			w.terminate(h.process)
		}
		w.kill(h)
	}
}

// terminate is SIGTERM. It returns when the process has exited, or a fault has killed it.
func (w *world) terminate(p *process) {
	_ = w.call(func(context.Context) error { return p.daemon.Shutdown(p.ctx) }) // a disk fault may fail it
}

// crash ends servers at the same moment, each by SIGKILL or a power cut. They stay down.
func (w *world) crash(ids ...uint16) {
	w.Trace.Printf("crash servers %v", ids)
	for _, id := range ids {
		h := w.hosts[id]
		if h.enabled = false; w.OneIn(2) {
			w.powerOff(h)
		} else {
			w.kill(h)
		}
	}
}

// awaitExit waits until servers have stopped for the reason that their mayExit names.
func (w *world) awaitExit(why string, ids ...uint16) {
	for _, id := range ids {
		w.until(func() bool { return w.hosts[id].exit != nil }, "server %d stops because %s", id, why)
	}
}

// awaitReady waits for the servers' readiness probes.
func (w *world) awaitReady(ids ...uint16) {
	for _, id := range ids {
		h := w.hosts[id]
		w.until(func() bool { return h.process != nil && h.process.IsServing() }, "server %d serves", id)
	}
}
