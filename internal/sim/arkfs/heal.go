package arkfs

import (
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
)

// heal ends all faults, waits until all replicas serve and moves are done, and pauses the clients.
func (op *operator) heal() (resumeClients func()) {
	op.faults.suspend()
	op.recover()
	op.awaitMoved()
	return op.pauseClients()
}

// recover starts the servers, waits until their replicas serve, and repeats commands whose effect was lost.
func (op *operator) recover() {
	op.start(op.hosts...)
	if op.awaitServing(); op.undone {
		op.repeatCommands()
	}
}

func (op *operator) awaitStarted() { op.until("all servers have started", op.allStarted) }

func (op *operator) allStarted() error {
	for _, h := range op.present() {
		if h.server() == nil {
			return fmt.Errorf("server %d has not started", h.id)
		}
	}
	return nil
}

func (op *operator) pauseClients() (resume func()) {
	set := func(paused bool) {
		for _, a := range op.clients {
			a.paused.Store(paused)
		}
	}
	set(true)
	op.until("all operations have returned", func() error {
		for _, a := range op.clients {
			if a.busy.Load() {
				return fmt.Errorf("client %s is busy", a.name)
			}
		}
		return nil
	})
	return func() { set(false) }
}

// awaitServing waits until all replicas serve, except new ones and those that are away. It promotes if that is needed and
// allowed.
func (op *operator) awaitServing() {
	since := time.Now()
	op.until("all replicas serve", func() error {
		if err := op.allStarted(); err != nil {
			since = time.Now()
			return err
		}
		f, err := op.probe.topology()
		if err != nil {
			return err
		}
		unavailable := slices.ContainsFunc(f.Chains, func(c topology.Chain) bool { return c.Head() == 0 })
		if unavailable && op.mayPromote && time.Since(since) > promoteAfter {
			op.promote()
			since = time.Now()
		}
		return op.probe.allServe(f, func(m topology.Member) bool { return m.Joining != 0 || op.hostOf(m.Target.Slot()).away })
	})
}

func (op *operator) awaitWhole() {
	op.until("all chains are reported whole", func() error {
		s, err := op.own.client.Status(op.ctx)
		if err == nil && s.Chains.Whole != s.Chains.All {
			err = fmt.Errorf("%+v", s.Chains)
		}
		return err
	})
}

// writeNewFile writes a file with several chunks, which has to succeed before long.
func (op *operator) writeNewFile() (e entry) {
	op.until("a new file can be written", func() error {
		e.path = op.own.newName("/op")
		if err := op.own.client.MkdirAll(op.ctx, "/op", 0o755); err != nil {
			return err
		}
		return op.own.put(op.ctx, e.path, op.own.fill((maxChunks-1)*op.chunkBytes))
	})
	op.model.each(e.path, func(f *file) { e.file = f })
	return e
}
