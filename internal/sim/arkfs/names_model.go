package arkfs

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// directory is the state that the clients of shareNames see.
type directory struct {
	names [nameCount]namespace.Inode // 0: absent
	moved bool                       // the directory above it has been renamed
}

// nameOp is a completed operation.
type nameOp struct {
	client      string
	text        string
	name        int // that it concerns; -1: none, or several
	step        func(*directory) (possible bool)
	call, ret   int64
	began       time.Time
	local       bool            // it has taken no time, so no server has answered it
	change      wire.Op         // what it is if it was deferred
	changed     namespace.Inode // likewise
	lost        bool
	lostKnownAt int64
}

// nameHistory records operations on a directory. Any goroutine may use it.
type nameHistory struct {
	mu   sync.Mutex
	now  int64
	all  []*nameOp
	lost []*nameOp // only client, change, changed and lostKnownAt are set
}

func (h *nameHistory) tick() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now++
	return h.now
}

func (h *nameHistory) begin(client string, name int) *nameOp {
	return &nameOp{client: client, name: name, call: h.tick(), began: time.Now()}
}

func (h *nameHistory) end(op *nameOp, text string, step func(*directory) bool) {
	op.ret, op.text, op.step, op.local = h.tick(), text, step, time.Since(op.began) == 0
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, op)
}

// noteLost records that a client has learned that a deferred change has failed.
func (h *nameHistory) noteLost(client string, cmd *wire.Command) {
	at := h.tick()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lost = append(h.lost, &nameOp{client: client, change: cmd.Op, changed: cmd.Inode, lostKnownAt: at})
}

func (h *nameHistory) isLost(change wire.Op, id namespace.Inode) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.lost, func(l *nameOp) bool { return l.change == change && l.changed == id })
}

// dropLost marks the lost changes, and what their client has concluded from them before it learned of the loss.
func (h *nameHistory) dropLost() {
	for _, l := range h.lost {
		for _, op := range h.all {
			if op.change != l.change || op.changed != l.changed || op.client != l.client || op.call > l.lostKnownAt {
				continue
			}
			op.lost = true
			for _, later := range h.all {
				later.lost = later.lost || later.client == op.client && later.name == op.name && later.local && later.change == 0 && later.ret > op.call && later.call < l.lostKnownAt
			}
		}
	}
}

// check returns an error unless the operations are linearizable. None may be running.
func (h *nameHistory) check() error {
	h.dropLost()
	var ops []porcupine.Operation
	var text strings.Builder
	for _, op := range h.all {
		if fmt.Fprintf(&text, "\n%d-%d %s: %s; lost: %v", op.call, op.ret, op.client, op.text, op.lost); !op.lost {
			ops = append(ops, porcupine.Operation{Input: op, Call: op.call, Return: op.ret})
		}
	}
	model := porcupine.Model{
		Init: func() any { return directory{} },
		Step: func(state, input, _ any) (bool, any) {
			next := state.(directory)
			possible := input.(*nameOp).step(&next)
			return possible, next
		},
	}
	if !porcupine.CheckOperations(model, ops) {
		return fmt.Errorf("the names are not linearizable:%s", &text)
	}
	return nil
}
