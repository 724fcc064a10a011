package replica

import (
	"cmp"
	"io"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// machine calls the state machine for the stepped core, and turns its panics into errors. It belongs to the applier if
// there is one, and otherwise to the loop goroutine; but for Restore, during which nothing is applied, and the views'
// WriteTo.
type machine struct {
	// Constant.
	sm fsm.Machine
	r  *Replica

	// running is the method of the user's that is being called, empty for none: whose a panic is.
	running    string
	applying   applying
	term       uint64        // of the last command
	applied    bool          // in this batch
	broken     bool          // it has panicked, and may hold its own locks
	batchBegan time.Duration // on published.now
	held       []heldOutcome // until EndBatch
}

// heldOutcome is a result for Do.
type heldOutcome struct {
	to     chan<- outcome
	result any
}

// digesting is a machine that has a digest. The core compares digests if there is one.
type digesting struct{ *machine }

// core is the machine as the core takes it.
func (m *machine) core() node.StateMachine {
	if m.sm.Digester != nil {
		return &digesting{m}
	}
	return m
}

// call runs a method of the user's, so that guard can name it after a panic.
func (m *machine) call(method string, f func()) {
	m.running = method
	f()
	m.running = ""
}

func (m *machine) Apply(c node.Command) any {
	m.running, m.term, m.applied = "Apply", c.Term, true
	m.applying.begin(&c)
	result := m.sm.Apply(c)
	m.applying.end()
	m.running = ""
	return result
}

func (d *digesting) Digest() (digest uint64) {
	d.call("Digest", func() { digest = d.sm.Digester.Digest() })
	return digest
}

func (m *machine) BeginBatch() {
	m.batchBegan = m.r.published.now()
	if !m.r.cfg.AsyncApply {
		m.r.published.inBatch.Store(true)
	}
	if m.sm.Batcher != nil && !m.broken {
		m.call("BeginBatch", m.sm.Batcher.BeginBatch)
	}
}

func (m *machine) EndBatch() {
	if m.sm.Batcher != nil && !m.broken {
		m.call("EndBatch", m.sm.Batcher.EndBatch)
		for _, o := range m.held {
			o.to <- outcome{result: o.result}
		}
	}
	clear(m.held)
	m.held = m.held[:0]
	if m.applied {
		m.applied = false
		m.r.meters.Apply.Add(m.r.published.now()-m.batchBegan, 1)
	}
	if r := m.r; !r.cfg.AsyncApply && r.node != nil {
		r.published.applied.Store(r.node.Finished())
		r.published.inBatch.Store(false)
		r.noteReplayed()
	}
}

func (m *machine) Open() (mark []byte, err error) {
	err = m.protect("Open", func() (err error) {
		mark, err = m.sm.Durable.Open()
		return err
	})
	return slices.Clone(mark), err
}

func (m *machine) Commit(mark []byte) (err error) {
	m.call("Commit", func() { err = m.sm.Durable.Commit(slices.Clone(mark)) })
	return m.failed("Commit", err)
}

func (m *machine) Flush() (err error) {
	m.call("Flush", func() { err = m.sm.Durable.Flush() })
	return m.failed("Flush", err)
}

func (m *machine) LeaderChanged(l node.Leadership) {
	if m.sm.LeaderObserver != nil {
		m.call("LeaderChanged", func() { m.sm.LeaderObserver.LeaderChanged(l) })
	}
	if !m.r.cfg.AsyncApply {
		m.r.leaderChanged(l)
	}
}

func (m *machine) Tick(nowMs int64) {
	if m.sm.Ticker != nil {
		m.call("Tick", func() { m.sm.Ticker.Tick(nowMs) })
	}
}

func (m *machine) Message(from member.ID, data []byte) {
	if m.sm.MessageHandler != nil {
		m.call("Message", func() { m.sm.MessageHandler.Message(from, data) })
	}
}

func (m *machine) MembersChanged(members []peer.Member, joint bool) {
	if m.sm.MembersObserver != nil {
		m.call("MembersChanged", func() { m.sm.MembersObserver.MembersChanged(members, joint) })
	}
}

func (m *machine) View() (v node.View, err error) {
	m.call("View", func() { v, err = m.sm.View() })
	if err != nil || v == nil {
		return nil, m.failed("View", cmp.Or(err, fsm.ErrNilView))
	}
	return &view{View: v, m: m}, nil
}

// view adds to a View's errors whose they are. Its WriteTo runs on another goroutine than the machine's other methods.
type view struct {
	View
	m *machine
}

func (v *view) WriteTo(w io.Writer) (n int64, err error) {
	err = v.m.protect("View.WriteTo", func() (err error) {
		n, err = w.(*snapshotWriter).writeView(v.View) // node.Snapshot.Write passes on what it was given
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
	v.m.call("View.Close", v.View.Close)
}

func (m *machine) Restore(r io.Reader) error {
	return m.protect("Restore", func() error { return fsm.ReadChecked(r, m.sm.Restore) })
}

// protect calls a method that guard does not cover, and makes its panic an error.
func (m *machine) protect(method string, call func() error) (err error) {
	returned := false
	defer func() {
		if !returned {
			e := &fsm.Error{Machine: m.sm.Name, Method: method, Panic: recover(), Stack: debug.Stack()}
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
	return &fsm.Error{Machine: m.sm.Name, Method: method, Err: err}
}

// guard is deferred by whoever drives the state machine. A panic inside it, or in what it called, becomes an error that
// names the method; any other is a broken invariant of this package and ends the process.
func (m *machine) guard(err *error) {
	if m.running == "" {
		return
	}
	e := &fsm.Error{Machine: m.sm.Name, Method: m.running, Panic: recover(), Stack: debug.Stack()}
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
func (m *machine) stopIfExited(e *fsm.Error) {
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
		m.stopIfExited(&fsm.Error{Machine: m.sm.Name, Method: "Waiter.Done"})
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
