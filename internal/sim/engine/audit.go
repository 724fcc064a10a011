package engine

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// auditor is the node.StateMachine of every process: it compares everything that is applied with the ghost, and passes it to the machine
// under test. It checks, too, that the node keeps to the interface: batches, restores, leadership.
//
// A command is: uint64 number in its stream, then the machine's bytes. A snapshot is: header, then the machine's.
type auditor struct {
	p     *Process
	inner Machine
	front Frontend // inner, if it is one

	count     int    // commands applied
	chain     uint64 // hash of them
	lastIndex uint64
	lastTerm  uint64
	lead      node.Leadership
	views     int // that are open
}

func newAuditor(p *Process) *auditor {
	a := &auditor{p: p, inner: newMachine(p)}
	a.front, _ = a.inner.(Frontend)
	return a
}

func newMachine(p *Process) Machine {
	switch s := p.sim; {
	case s.Options.Own != nil:
		return newForeign(s)
	case s.Workload != nil:
		return s.Workload.NewMachine(p)
	}
	return newLedger(p.sim)
}

func (a *auditor) now() stateAt {
	return stateAt{commands: a.count, chain: a.chain, digest: a.inner.Digest()}
}

// Apply implements node.StateMachine.
func (a *auditor) Apply(c node.Command) any {
	s := a.p.sim
	if !a.p.inBatch || a.p.restoring {
		s.Fail("server %d: Apply outside of a batch, or while a snapshot is being restored", a.p.Server.ID)
	}
	if len(c.Data) < 8 {
		s.Fail("server %d: a command of %d bytes", a.p.Server.ID, len(c.Data))
	}
	if c.Index < a.lastIndex || c.Index == a.lastIndex && c.Term != a.lastTerm || c.Term < a.lastTerm {
		s.Fail("server %d: entry %d of term %d after %d of %d", a.p.Server.ID, c.Index, c.Term, a.lastIndex, a.lastTerm)
	}
	if a.p.applier != nil {
		a.p.applier.applies(&c)
	}
	if a.p.store != nil {
		a.p.store.dirty = true
	}
	a.lastIndex, a.lastTerm = c.Index, c.Term
	k := a.count
	s.ghost.apply(a.p.Server.ID, k, &c, binary.LittleEndian.Uint64(c.Data), xxhash.Sum64(c.Data))
	out := a.inner.Apply(&c, c.Data[8:])
	if first := !s.ghost.commands[k].hasResult; first && s.service != nil {
		s.service.Applied(&c, c.Data[8:], out.Hash)
	}
	s.ghost.result(a.p.Server.ID, k, out.Hash)
	a.count++
	a.chain = s.ghost.chains[a.count]
	return out
}

// Digest implements node.Digester.
func (a *auditor) Digest() uint64 {
	if a.p.store != nil && a.p.store.dirty {
		a.p.sim.Fail("server %d: Digest of uncommitted changes", a.p.Server.ID)
	}
	return mix(a.chain, a.inner.Digest())
}

// auditView is a picture of the auditor and its machine.
type auditView struct {
	of     *auditor
	closed bool
	head   []byte
	inner  node.View
}

const auditHeader = 32

// View implements node.StateMachine.
func (a *auditor) View() (node.View, error) {
	b := binary.LittleEndian.AppendUint64(nil, uint64(a.count))
	for _, v := range [...]uint64{a.chain, a.lastIndex, a.lastTerm} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	inner, err := a.inner.View()
	a.views++
	return &auditView{of: a, head: b, inner: inner}, err
}

// encode returns a snapshot of the present state.
func (a *auditor) encode() []byte {
	var b bytes.Buffer
	v, err := a.View()
	if err == nil {
		defer v.Close()
		_, err = v.WriteTo(&b)
	}
	if err != nil {
		a.p.sim.Fail("server %d: write a view: %v", a.p.Server.ID, err)
	}
	return b.Bytes()
}

// visible is how many commands a reader sees: of a durable machine, those that are committed.
func (a *auditor) visible() int {
	if a.p.store != nil {
		return a.p.store.db.current().commands
	}
	return a.count
}

// WriteTo implements node.View.
func (v *auditView) WriteTo(w io.Writer) (int64, error) {
	if v.closed {
		v.of.p.sim.Fail("server %d: a view is written after it was closed", v.of.p.Server.ID)
	}
	n, err := w.Write(v.head)
	if err == nil {
		_, err = v.inner.WriteTo(w)
	}
	return int64(n), err
}

// Close implements node.View.
func (v *auditView) Close() {
	if v.closed {
		v.of.p.sim.Fail("server %d: a view is closed twice", v.of.p.Server.ID)
	}
	v.closed = true
	v.of.views--
	v.inner.Close()
}

// Restore implements node.StateMachine.
func (a *auditor) Restore(r io.Reader) error {
	if a.p.applier != nil && a.views > 0 {
		a.p.sim.Fail("server %d: Restore while a view is open", a.p.Server.ID)
	}
	if a.p.store != nil {
		if err := a.p.store.restoring(); err != nil {
			return err
		}
	}
	return a.decode(r)
}

// decode replaces the state by a snapshot's.
func (a *auditor) decode(r io.Reader) error {
	var b [auditHeader]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return err
	}
	if err := a.inner.Restore(r); err != nil {
		return err
	}
	if n, err := r.Read(make([]byte, 1)); n != 0 || err != io.EOF {
		return fmt.Errorf("bytes are left over in the snapshot: %d, %w", n, err)
	}
	le := binary.LittleEndian
	a.count, a.chain, a.lastIndex, a.lastTerm = int(le.Uint64(b[:])), le.Uint64(b[8:]), le.Uint64(b[16:]), le.Uint64(b[24:])
	if g := a.p.sim.ghost; a.count >= len(g.chains) || g.chains[a.count] != a.chain {
		a.p.sim.Fail("server %d: a snapshot holds %d commands that nobody has applied like this", a.p.Server.ID, a.count)
	}
	return nil
}

// BeginBatch implements node.Batcher.
func (a *auditor) BeginBatch() {
	if a.p.inBatch || a.p.loading {
		a.p.sim.Fail("server %d: a batch within a batch, or before the state is loaded", a.p.Server.ID)
	}
	a.p.inBatch = true
	if a.front != nil {
		a.front.BeginBatch()
	}
}

// EndBatch implements node.Batcher.
func (a *auditor) EndBatch() {
	if !a.p.inBatch {
		a.p.sim.Fail("server %d: a batch ends that did not begin", a.p.Server.ID)
	}
	if a.p.store != nil && a.p.store.dirty {
		a.p.sim.Fail("server %d: a batch of commands ends without a Commit", a.p.Server.ID)
	}
	a.p.inBatch = false
	if a.front != nil {
		a.front.EndBatch()
	}
}

// LeaderChanged implements node.LeaderObserver.
func (a *auditor) LeaderChanged(l node.Leadership) {
	merged := a.p.applier != nil && !l.Mine // a change and its reversal may be merged while they are queued
	if l == a.lead && !merged || l.Term < a.lead.Term || a.p.loading {
		a.p.sim.Fail("server %d is told of leadership %+v after %+v", a.p.Server.ID, l, a.lead)
	}
	if a.lead = l; a.p.applier != nil {
		a.p.applier.LeaderChanged(l)
	}
	if a.front != nil {
		a.front.LeaderChanged(l)
	}
}

// MembersChanged implements node.MembersObserver.
func (a *auditor) MembersChanged(members []peer.Member, joint bool) {
	if a.front != nil {
		a.front.MembersChanged(members, joint)
	}
}

// Tick implements node.Ticker: the leader expires somebody now and then.
func (a *auditor) Tick(nowMs int64) {
	s := a.p.sim
	if a.front != nil {
		a.front.Tick(nowMs)
		return
	}
	if !a.lead.Mine || a.p.restoring || s.Calm || a.p.pending > maxPending || !s.ClientRand.Chance(s.Params.expiryTick) {
		return
	}
	if c := a.inner.Expiry(a.lead.Term, s.ClientRand); c != nil {
		s.Stats.Expiries++
		a.p.deferred = append(a.p.deferred, c)
	}
}

// Message implements node.MessageHandler.
func (a *auditor) Message(from member.ID, data []byte) {
	if a.front != nil {
		a.front.Message(from, data)
		return
	}
	if !bytes.Equal(data, datagram(from)) {
		a.p.sim.Fail("server %d gets a datagram from %x that nobody sent: %x", a.p.Server.ID, from, data)
	}
}

// datagram is what servers send to the leader's Message.
func datagram(from member.ID) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, uint64(from)), ^uint64(from))
}

// checkState compares the state with that of the first replica at the same index.
func (p *Process) checkState() {
	g, at := p.sim.ghost, p.finished()
	index, _ := p.Node.Applied()
	if at.index < p.checked || index < p.decided {
		p.sim.Fail("server %d goes back from index %d (%d with what is queued) to %d (%d)", p.Server.ID, p.checked, p.decided, at.index, index)
	}
	// A durable machine that was stopped within an entry keeps a part of it, and passes that on in its exports.
	partial := p.sim.Stats.Apply.Interrupted > 0 && p.audit.lastIndex == at.index+1
	if at.index != p.checked && !partial {
		now := p.audit.now()
		now.term = at.term
		g.state(p.Server.ID, at.index, now)
	}
	if index != p.decided {
		g.configuration(index, p.Node.ConfState())
		g.maxIndex = max(g.maxIndex, index)
	}
	p.checked, p.decided = at.index, index
}

// check holds a process against the ghost after an event.
func (p *Process) check() {
	g := p.sim.ghost
	l := p.Node.Leadership()
	if l != p.Lead {
		if l.Term < p.Lead.Term {
			p.sim.Fail("server %d goes back from term %d to %d", p.Server.ID, p.Lead.Term, l.Term)
		}
		if l.Leader != 0 {
			g.leader(p, l)
		}
		switch {
		case l.Mine:
			p.sim.Log(p.Server.ID, lineLeads, l.Term, 0, 0)
		case l.Leader != 0:
			p.sim.Log(p.Server.ID, lineFollows, l.Term, uint64(l.Leader), 0)
		default:
			p.sim.Log(p.Server.ID, lineNoLeader, l.Term, 0, 0)
		}
		p.Lead = l
	}
	p.checkState()
	if barriers := p.barriers + len(p.questions); p.appends > maxAppends || p.chunks > maxUnackedChunks || barriers > 2*maxBarriers {
		p.sim.Fail("server %d: %d appends, %d chunks and %d barriers are under way", p.Server.ID, p.appends, p.chunks, barriers)
	}
}
