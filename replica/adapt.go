package replica

import (
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// machine is the user's state machine as the stepped core knows one. The contract is declared twice, for readers in
// this package and for the core in internal/engine/node: one call through an interface more per command, which is no part in a
// thousand of what a command costs. It belongs to the applier if there is one, and otherwise to the loop goroutine; but for
// Restore, during which nothing is applied, and the views' WriteTo.
type machine struct {
	// Constant.
	sm       StateMachine
	name     string // for errors: its Go type
	batcher  Batcher
	observer LeaderObserver
	ticker   Ticker
	handler  MessageHandler
	watcher  MembersObserver
	durable  Durable
	r        *Replica

	// running is the method of the user's that is being called, empty for none: whose a panic is.
	running    string
	applying   applying
	term       uint64        // of the last command
	applied    bool          // in this batch
	broken     bool          // it has panicked, and may hold its own locks
	batchBegan time.Duration // on published.now
	commands   commandGuard
	held       []heldOutcome // until EndBatch
	members    []Member      // used again for each call
}

// heldOutcome is a result for Do.
type heldOutcome struct {
	to     chan<- outcome
	result any
}

// digesting is a machine that has a digest. The core compares digests if there is one.
type digesting struct {
	*machine
	digester Digester
}

func (r *Replica) adapt(sm StateMachine) *machine {
	m := &machine{sm: sm, name: fmt.Sprintf("%T", sm), r: r}
	m.commands.on = r.cfg.program == "" && !r.cfg.alone()
	m.batcher, _ = sm.(Batcher)
	m.observer, _ = sm.(LeaderObserver)
	m.ticker, _ = sm.(Ticker)
	m.handler, _ = sm.(MessageHandler)
	m.watcher, _ = sm.(MembersObserver)
	m.durable, _ = sm.(Durable)
	return m
}

// core is the machine as the core takes it.
func (m *machine) core() node.StateMachine {
	if d, ok := m.sm.(Digester); ok {
		return &digesting{m, d}
	}
	return m
}

func (m *machine) Apply(c node.Command) any {
	m.running, m.term, m.applied = "Apply", c.Term, true
	m.applying.begin(&c)
	result := m.commands.apply(m.sm, commandOf(&c))
	m.applying.end()
	m.running = ""
	return result
}

func (d *digesting) Digest() uint64 {
	d.running = "Digest"
	digest := d.digester.Digest()
	d.running = ""
	return digest
}

func (m *machine) BeginBatch() {
	m.batchBegan = m.r.published.now()
	if !m.r.cfg.AsyncApply {
		m.r.published.inBatch.Store(true)
	}
	if m.batcher != nil && !m.broken {
		m.running = "BeginBatch"
		m.batcher.BeginBatch()
		m.running = ""
	}
}

func (m *machine) EndBatch() {
	if m.batcher != nil && !m.broken {
		m.running = "EndBatch"
		m.batcher.EndBatch()
		m.running = ""
		for _, o := range m.held {
			o.to <- outcome{result: o.result}
		}
	}
	clear(m.held)
	m.held = m.held[:0]
	if m.applied {
		m.applied = false
		m.r.meters.apply.add(m.r.published.now()-m.batchBegan, 1)
	}
	if r := m.r; !r.cfg.AsyncApply && r.node != nil {
		r.published.applied.Store(r.node.Finished())
		r.published.inBatch.Store(false)
		r.progress.applied(r)
	}
}

func (m *machine) Open() (mark []byte, err error) {
	err = m.protect("Open", func() (err error) {
		mark, err = m.durable.Open()
		return err
	})
	return slices.Clone(mark), err
}

func (m *machine) Commit(mark []byte) error {
	m.running = "Commit"
	err := m.durable.Commit(slices.Clone(mark))
	m.running = ""
	return m.failed("Commit", err)
}

func (m *machine) Flush() error {
	m.running = "Flush"
	err := m.durable.Flush()
	m.running = ""
	return m.failed("Flush", err)
}

func (m *machine) LeaderChanged(l node.Leadership) {
	if m.observer != nil {
		m.running = "LeaderChanged"
		m.observer.LeaderChanged(leadershipOf(l))
		m.running = ""
	}
	if !m.r.cfg.AsyncApply {
		m.r.leaderChanged(l)
	}
}

func (m *machine) Tick(nowMs int64) {
	if m.ticker != nil {
		m.running = "Tick"
		m.ticker.Tick(nowMs)
		m.running = ""
	}
}

func (m *machine) Message(from member.ID, data []byte) {
	if m.handler != nil {
		m.running = "Message"
		m.handler.Message(uint64(from), data)
		m.running = ""
	}
}

func (m *machine) MembersChanged(members []peer.Member, joint bool) {
	if m.watcher == nil {
		return
	}
	m.members = appendMembers(m.members[:0], members)
	m.running = "MembersChanged"
	m.watcher.MembersChanged(m.members, joint)
	m.running = ""
}

func commandOf(c *node.Command) Command {
	return Command{
		Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: uint64(c.Origin), Data: c.Data,
	}
}

func leadershipOf(l node.Leadership) Leadership {
	return Leadership{Leader: uint64(l.Leader), Term: l.Term, Mine: l.Mine}
}

func memberOf(m peer.Member) Member {
	return Member{ServerID: m.ServerID, RaftID: uint64(m.RaftID), PeerAddr: m.PeerAddr, ClientAddr: m.ClientAddr, Learner: m.Learner, Observer: m.Observer}
}

func appendMembers(to []Member, from []peer.Member) []Member {
	for _, m := range from {
		to = append(to, memberOf(m))
	}
	return to
}

func peerMembers(from []Member) []peer.Member {
	to := make([]peer.Member, 0, len(from))
	for _, m := range from {
		to = append(to, peer.Member{
			ServerID: m.ServerID, RaftID: member.ID(m.RaftID), PeerAddr: m.PeerAddr, ClientAddr: m.ClientAddr, Learner: m.Learner, Observer: m.Observer,
		})
	}
	return to
}

func (m *machine) View() (node.View, error) {
	m.running = "View"
	v, err := m.sm.View()
	m.running = ""
	if err != nil {
		return nil, m.failed("View", err)
	}
	if v == nil {
		return nil, m.failed("View", errNilView)
	}
	return &view{View: v, m: m}, nil
}

// errNilView is for a state machine that has neither a view nor an error.
var errNilView = fmt.Errorf("it returned no view and no error")

// view adds to a View's errors whose they are. Its WriteTo runs on another goroutine than the machine's other methods.
type view struct {
	View
	m *machine
}

func (v *view) WriteTo(w io.Writer) (n int64, err error) {
	err = v.m.protect("View.WriteTo", func() (err error) {
		if s, ok := w.(*snapshotWriter); ok {
			n, err = s.writeView(v.View)
		} else {
			n, err = writeChecked(w, nil, v.View.WriteTo)
		}
		return err
	})
	return n, err
}

func (v *view) Close() {
	if r := v.m.r; r.cfg.AsyncApply || r.stopping() { // not where the machine's other methods run
		err := v.m.protect("View.Close", func() error {
			v.View.Close()
			return nil
		})
		if err != nil {
			r.fatal(err)
		}
		return
	}
	v.m.running = "View.Close"
	v.View.Close()
	v.m.running = ""
}

func (m *machine) Restore(r io.Reader) error {
	return m.protect("Restore", func() error { return readChecked(r, m.sm.Restore) })
}

// protect calls a method that guard does not cover, and makes its panic an error.
func (m *machine) protect(method string, call func() error) (err error) {
	returned := false
	defer func() {
		if !returned {
			e := &MachineError{Machine: m.name, Method: method, Panic: recover(), Stack: debug.Stack()}
			m.stopIfExited(e)
			err = e
		}
	}()
	err = m.failed(method, call())
	returned = true
	return err
}

// failed says whose error it is.
func (m *machine) failed(method string, err error) error {
	if err == nil {
		return nil
	}
	return &MachineError{Machine: m.name, Method: method, Err: err}
}

// MachineError says that a state machine has panicked, or could not write, store or restore its state.
type MachineError struct {
	Machine string // its Go type
	Method  string // of StateMachine, View, or an interface beside them
	Index   uint64 // of the entry that was being applied; 0 unless Apply panicked
	Term    uint64
	Err     error  // what the method returned; nil if it panicked
	Panic   any    // what it panicked with; a string after runtime.Goexit
	Stack   []byte // where

	// Command is the one that Apply panicked on, for ReadLog and RestoreConfig.Skip.
	Command CommandID
}

// Error names the state machine, the method and the place.
func (e *MachineError) Error() string {
	s := "replica: the state machine " + e.Machine
	switch {
	case e.Err != nil:
		return s + ": " + e.Method + ": " + e.Err.Error()
	case e.Index != 0:
		s += fmt.Sprintf(" panicked in %s at index %d of term %d", e.Method, e.Index, e.Term)
	default:
		s += " panicked in " + e.Method
	}
	remedy := "the log is intact, so fix the state machine and start it again"
	if e.Method == "Apply" {
		remedy = e.Command.remedy()
	}
	return fmt.Sprintf("%s: %v; %s\n%s", s, e.Panic, remedy, e.Stack)
}

// Unwrap is the error of the method.
func (e *MachineError) Unwrap() error { return e.Err }

// guard is deferred by whoever drives the state machine. A panic inside it, or in what it called, becomes an error that
// names the method; any other is a broken invariant of this package and ends the process.
func (m *machine) guard(err *error) {
	if m.running == "" {
		return
	}
	e := &MachineError{Machine: m.name, Method: m.running, Panic: recover(), Stack: debug.Stack()}
	if m.running == "Apply" {
		e.Command = m.applying.current()
		e.Index, e.Term = e.Command.Index, m.term
		m.applying.end()
	}
	m.running, m.broken, *err = "", true, e
	m.stopIfExited(e)
}

// stopIfExited stops the replica if there is no panic behind e. Then runtime.Goexit is ending the goroutine, as after
// t.Fatal, and no caller will get the error.
func (m *machine) stopIfExited(e *MachineError) {
	if e.Panic == nil {
		e.Panic = "runtime.Goexit was called"
		m.r.fatal(e)
	}
}

// supervise runs f, which returns only when the replica stops, and returns even if f ends with runtime.Goexit. Outside
// the state machine's methods, that was a Waiter.
func (m *machine) supervise(f func()) {
	var task sync.WaitGroup
	task.Go(f)
	task.Wait()
	if !m.r.stopping() {
		m.stopIfExited(&MachineError{Machine: m.name, Method: "Waiter.Done"})
	}
}

var (
	_ node.Durable         = (*machine)(nil)
	_ node.Batcher         = (*machine)(nil)
	_ node.LeaderObserver  = (*machine)(nil)
	_ node.Ticker          = (*machine)(nil)
	_ node.MessageHandler  = (*machine)(nil)
	_ node.MembersObserver = (*machine)(nil)
	_ node.Digester        = (*digesting)(nil)
)
