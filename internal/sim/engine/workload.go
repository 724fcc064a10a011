package engine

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
	NewMachine(p *Process) Machine
}

// Machine is a state machine under test. Its commands come without the auditor's header.
type Machine interface {
	Apply(c *node.Command, body []byte) Outcome
	Digest() uint64
	View() (node.View, error)
	Restore(r io.Reader) error
	// NextCommand is a client's next command.
	NextCommand(c *Client) []byte
	// Expiry is a command that ends some session, decided in term; nil if there is nothing to end.
	Expiry(term uint64, r Random) []byte
}

// Outcome is a command's result.
type Outcome struct {
	Hash    uint64 // of all that a client would see
	Result  any    // the machine's own, for the waiter of a Frontend
	Expired bool   // the client's session is gone
}

// Service is a Workload with clients and checks of its own. Each of its machines is a Frontend.
type Service interface {
	Workload
	// String tells what was drawn, for the head of a report.
	fmt.Stringer
	// NewVolume is called whenever a server gets an empty disk.
	NewVolume(v *Server) Volume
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
	Machine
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
func (s *Simulation) NewRandom(kind, n uint64) Random { return newRandom(s.script.seed, kind, n) }

// FaultRand returns the source of chance of the fault that is happening.
func (s *Simulation) FaultRand() Random { return s.faults }

// TraceBytes adds bytes to the hash of the trace.
func (s *Simulation) TraceBytes(b []byte) { s.trace.mix(b) }

// Machine returns the state machine under test.
func (p *Process) Machine() Machine { return p.audit.inner }

// Commands returns how many commands the machine's state holds.
func (p *Process) Commands() int { return p.audit.count }

// Logger returns a logger that writes to the trace, and fails the simulation on an error.
func (p *Process) Logger() *slog.Logger { return slog.New(logHandler{p}) }

// AbortBatch ends the batch in which a process has given up, if there is one.
func (p *Process) AbortBatch() {
	if p.inBatch {
		p.audit.EndBatch()
	}
}

// StallLogWriter lets nothing become durable until a given time.
func (p *Process) StallLogWriter(until int64) { p.stalled = until }

// StallLoop stops the node's loop until a given time, while the other goroutines go on.
func (p *Process) StallLoop(until int64) {
	p.loopStalled = true
	p.sim.After(until-p.sim.Now, func() {
		p.loopStalled = false
		p.runHeld()
	})
}

// Propose submits commands as one chunk. Each has a waiter, which gets the machine's result after it has been checked.
func (p *Process) Propose(commands [][]byte, waiters []node.Waiter) {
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
		r.next.Done(result.(Outcome).Result, nil)
	}
}

// CheckedBarrier notes that a barrier begins now. It returns the waiter for node.Barrier, which checks the answer and
// passes it on to w.
func (p *Process) CheckedBarrier(w node.Waiter) node.Waiter {
	b := &serverBarrier{barrier{p: p, index: p.sim.ghost.maxIndex}, w}
	if p.questions == nil {
		p.questions = make(map[*serverBarrier]int64)
	}
	p.questions[b] = p.sim.Now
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
