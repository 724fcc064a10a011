package sim

import (
	"errors"
	"fmt"
	"io"
	"log/slog"

	"gopherwood/internal/engine/node"
)

// Workload is a state machine under test that another package supplies (Options.NewWorkload). The simulator's own
// clients submit its commands, unless it is a Service.
type Workload interface {
	// NewMachine makes the empty state machine of a process that starts.
	NewMachine(p *process) machine
}

// machine is a state machine under test. Its commands come without the auditor's header.
type machine interface {
	apply(c *node.Command, body []byte) outcome
	digest() uint64
	view() (node.View, error)
	restore(r io.Reader) error
	// nextCommand is a client's next command.
	nextCommand(c *client) []byte
	// expiry is a command that ends some session, decided in term; nil if there is nothing to end.
	expiry(term uint64, r random) []byte
}

// outcome is a command's result.
type outcome struct {
	hash    uint64 // of all that a client would see
	result  any    // the machine's own, for the waiter of a Frontend
	expired bool   // the client's session is gone
}

// Service is a Workload with clients and checks of its own. Each of its machines is a Frontend.
type Service interface {
	Workload
	// String tells what was drawn, for the head of a report.
	fmt.Stringer
	// NewVolume is called whenever a server gets an empty disk.
	NewVolume(v *server) Volume
	// Begin schedules the clients. The servers exist, and none has started.
	Begin()
	// Applied is called for each command when the first replica has applied it. hash is that of its outcome.
	Applied(c *node.Command, body []byte, hash uint64)
	// Losses counts the connections and the sessions that clients have lost so far.
	Losses() (connections, sessions int)
	// Unrest says what is not yet as it has to be after the faults, or nothing if all is well.
	Unrest() string
	// End runs the last checks, before the processes end.
	End()
	// Figures returns what the service has counted, for Result.Figures.
	Figures() any
}

// Frontend is a machine that serves clients. It submits their commands itself, and so is never asked for a command or
// an expiry.
type Frontend interface {
	machine
	Observer
	// Started is called when the process has opened its log.
	Started()
	// Booted is called when the process has a node. That is before Started, unless the server has to join first.
	Booted()
	// Ticked is called after each tick of the node.
	Ticked()
	// Stopping is called before Ended if the process stops in good order.
	Stopping()
	// Ended is called when the process is dead. silent says that it has lost power.
	Ended(silent bool)
}

// Observer gets the node's optional calls of a state machine.
type Observer interface {
	node.Batcher
	node.LeaderObserver
	node.MembersObserver
	node.MessageHandler
	node.Ticker
}

// Volume is storage of a Service that shares the fate of a server's disk.
type Volume interface {
	Fill()
	MakeSpace()
	LosePower()
}

// noVolume is the Volume of a workload that is no Service.
type noVolume struct{}

func (noVolume) Fill()      {}
func (noVolume) MakeSpace() {}
func (noVolume) LosePower() {}

// NewRandom returns the n-th source of chance of a kind.
func (s *simulation) NewRandom(kind, n uint64) random { return newRandom(s.script.seed, kind, n) }

// FaultRand returns the source of chance of the fault that is happening.
func (s *simulation) FaultRand() random { return s.faults }

// TraceBytes adds bytes to the hash of the trace.
func (s *simulation) TraceBytes(b []byte) { s.trace.mix(b) }

// Machine returns the state machine under test.
func (p *process) Machine() machine { return p.audit.inner }

// Commands returns how many commands the machine's state holds.
func (p *process) Commands() int { return p.audit.count }

// Logger returns a logger that writes to the trace, and fails the simulation on an error.
func (p *process) Logger() *slog.Logger { return slog.New(logHandler{p}) }

// AbortBatch ends the batch in which a process has given up, if there is one.
func (p *process) AbortBatch() {
	if p.inBatch {
		p.audit.EndBatch()
	}
}

// StallLogWriter lets nothing become durable until a given time.
func (p *process) StallLogWriter(until int64) { p.stalled = until }

// StallLoop stops the node's loop until a given time, while the other goroutines go on.
func (p *process) StallLoop(until int64) {
	p.loopStalled = true
	p.sim.after(until-p.sim.now, func() {
		p.loopStalled = false
		p.runHeld()
	})
}

// Propose submits commands as one chunk. Each has a waiter, which gets the machine's result after it has been checked.
func (p *process) Propose(commands [][]byte, waiters []node.Waiter) {
	p.submitChunk(commands, func(i int, w *waiter) node.Waiter { return relay{w, waiters[i]} })
}

// relay is the waiter of a proposal: the simulator's, then the Frontend's.
type relay struct {
	*waiter
	next node.Waiter
}

// Done implements node.Waiter.
func (r relay) Done(result any, err error) {
	r.waiter.Done(result, err)
	if err != nil {
		r.next.Done(nil, err)
	} else {
		r.next.Done(result.(outcome).result, nil)
	}
}

// CheckedBarrier notes that a barrier begins now. It returns the waiter for node.Barrier, which checks the answer and
// passes it on to w.
func (p *process) CheckedBarrier(w node.Waiter) node.Waiter {
	b := &serverBarrier{barrier{p: p, index: p.sim.ghost.maxIndex}, w}
	if p.questions == nil {
		p.questions = make(map[*serverBarrier]int64)
	}
	p.questions[b] = p.sim.now
	return b
}

// serverBarrier is a barrier that the server waits for.
type serverBarrier struct {
	barrier
	inner node.Waiter
}

// Confirmed implements node.Confirmer.
func (b *serverBarrier) Confirmed() {
	if c, ok := b.inner.(node.Confirmer); ok {
		c.Confirmed()
	}
}

// Done implements node.Waiter.
func (b *serverBarrier) Done(_ any, err error) {
	delete(b.p.questions, b)
	if !errors.Is(err, node.ErrBusy) {
		b.judge(err)
	}
	b.inner.Done(nil, err)
}
