package arkfs

import (
	"fmt"
	"math"
	"strings"
	"sync"

	"github.com/anishathalye/porcupine"

	"gopherwood/internal/ark/metadata/namespace"
)

// The directories of shareNames:
//
//	top/inner/moving ◀──▶ outside/moving
const (
	topDir = iota
	innerDir
	outsideDir
	movingDir
	dirCount
)

var dirNames = [dirCount]string{"top", "inner", "outside", "moving"}

// The names in each of them.
const (
	firstFile = iota
	secondFile
	emptyDir
	childDir // innerDir in topDir; movingDir in innerDir or outsideDir
	nameCount
)

var entryNames = [nameCount]string{"f", "g", "empty", "child"}

// slot is a name in a directory.
type slot struct{ dir, name int }

// String implements fmt.Stringer.
func (at slot) String() string { return dirNames[at.dir] + "/" + entryNames[at.name] }

// nameState is the inode of each slot, or 0.
type nameState [dirCount][nameCount]namespace.Inode

func (n *nameState) at(s slot) *namespace.Inode { return &n[s.dir][s.name] }

// remove reports whether there was an entry.
func (n *nameState) remove(s slot) bool {
	found := *n.at(s) != 0
	*n.at(s) = 0
	return found
}

// rename reports whether there was an entry.
func (n *nameState) rename(from, to slot) bool {
	id := *n.at(from)
	if id != 0 {
		*n.at(from) = 0
		*n.at(to) = id
	}
	return id != 0
}

// nameOp is an operation on names.
type nameOp struct {
	client    string
	text      string
	step      func(*nameState) (possible bool)
	call, ret int64
}

// nameHistory records operations on names. Any goroutine may use it.
type nameHistory struct {
	initial nameState

	mu  sync.Mutex
	now int64
	all []*nameOp
}

func (h *nameHistory) tick() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now++
	return h.now
}

func (h *nameHistory) begin(client string) *nameOp { return &nameOp{client: client, call: h.tick()} }

func (h *nameHistory) end(op *nameOp, text string, step func(*nameState) bool) {
	op.ret, op.text, op.step = h.tick(), text, step
	h.add(op)
}

// abandon records an operation that may take effect at any later time, or never.
func (h *nameHistory) abandon(op *nameOp, text string, change func(*nameState) bool) {
	op.ret, op.text = math.MaxInt64, text
	op.step = func(n *nameState) bool {
		change(n)
		return true
	}
	h.add(op)
}

func (h *nameHistory) add(op *nameOp) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = append(h.all, op)
}

// check returns an error unless the operations are linearizable. None may be running.
func (h *nameHistory) check() error {
	var ops []porcupine.Operation
	var text strings.Builder
	for _, op := range h.all {
		fmt.Fprintf(&text, "\n%d-%d %s: %s", op.call, op.ret, op.client, op.text)
		ops = append(ops, porcupine.Operation{Input: op, Call: op.call, Return: op.ret})
	}
	model := porcupine.Model{
		Init: func() any { return h.initial },
		Step: func(state, input, _ any) (bool, any) {
			next := state.(nameState)
			possible := input.(*nameOp).step(&next)
			return possible, next
		},
	}
	if !porcupine.CheckOperations(model, ops) {
		return fmt.Errorf("the names are not linearizable:%s", &text)
	}
	return nil
}
