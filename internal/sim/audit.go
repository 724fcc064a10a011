package sim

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
	p     *process
	inner machine
	front Frontend // inner, if it is one

	count     int    // commands applied
	chain     uint64 // hash of them
	lastIndex uint64
	lastTerm  uint64
	lead      node.Leadership
	views     int // that are open
}

func newAuditor(p *process) *auditor {
	a := &auditor{p: p, inner: newMachine(p)}
	a.front, _ = a.inner.(Frontend)
	return a
}

func newMachine(p *process) machine {
	switch s := p.sim; {
	case s.o.Own != nil:
		return newForeign(s)
	case s.workload != nil:
		return s.workload.NewMachine(p)
	}
	return newLedger(p.sim)
}

func (a *auditor) now() stateAt {
	return stateAt{commands: a.count, chain: a.chain, digest: a.inner.digest()}
}

// Apply implements node.StateMachine.
func (a *auditor) Apply(c node.Command) any {
	s := a.p.sim
	if !a.p.inBatch || a.p.restoring {
		s.fail("server %d: Apply outside of a batch, or while a snapshot is being restored", a.p.srv.id)
	}
	if len(c.Data) < 8 {
		s.fail("server %d: a command of %d bytes", a.p.srv.id, len(c.Data))
	}
	if c.Index < a.lastIndex || c.Index == a.lastIndex && c.Term != a.lastTerm || c.Term < a.lastTerm {
		s.fail("server %d: entry %d of term %d after %d of %d", a.p.srv.id, c.Index, c.Term, a.lastIndex, a.lastTerm)
	}
	if a.p.applier != nil {
		a.p.applier.applies(&c)
	}
	if a.p.store != nil {
		a.p.store.dirty = true
	}
	a.lastIndex, a.lastTerm = c.Index, c.Term
	k := a.count
	s.ghost.apply(a.p.srv.id, k, &c, binary.LittleEndian.Uint64(c.Data), xxhash.Sum64(c.Data))
	out := a.inner.apply(&c, c.Data[8:])
	if first := !s.ghost.commands[k].hasResult; first && s.service != nil {
		s.service.Applied(&c, c.Data[8:], out.hash)
	}
	s.ghost.result(a.p.srv.id, k, out.hash)
	a.count++
	a.chain = s.ghost.chains[a.count]
	return out
}

// Digest implements node.Digester.
func (a *auditor) Digest() uint64 {
	if a.p.store != nil && a.p.store.dirty {
		a.p.sim.fail("server %d: Digest of uncommitted changes", a.p.srv.id)
	}
	return mix(a.chain, a.inner.digest())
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
	inner, err := a.inner.view()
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
		a.p.sim.fail("server %d: write a view: %v", a.p.srv.id, err)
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
		v.of.p.sim.fail("server %d: a view is written after it was closed", v.of.p.srv.id)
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
		v.of.p.sim.fail("server %d: a view is closed twice", v.of.p.srv.id)
	}
	v.closed = true
	v.of.views--
	v.inner.Close()
}

// Restore implements node.StateMachine.
func (a *auditor) Restore(r io.Reader) error {
	if a.p.applier != nil && a.views > 0 {
		a.p.sim.fail("server %d: Restore while a view is open", a.p.srv.id)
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
	if err := a.inner.restore(r); err != nil {
		return err
	}
	if n, err := r.Read(make([]byte, 1)); n != 0 || err != io.EOF {
		return fmt.Errorf("bytes are left over in the snapshot: %d, %w", n, err)
	}
	le := binary.LittleEndian
	a.count, a.chain, a.lastIndex, a.lastTerm = int(le.Uint64(b[:])), le.Uint64(b[8:]), le.Uint64(b[16:]), le.Uint64(b[24:])
	if g := a.p.sim.ghost; a.count >= len(g.chains) || g.chains[a.count] != a.chain {
		a.p.sim.fail("server %d: a snapshot holds %d commands that nobody has applied like this", a.p.srv.id, a.count)
	}
	return nil
}

// BeginBatch implements node.Batcher.
func (a *auditor) BeginBatch() {
	if a.p.inBatch {
		a.p.sim.fail("server %d: a batch within a batch", a.p.srv.id)
	}
	a.p.inBatch = true
	if a.front != nil {
		a.front.BeginBatch()
	}
}

// EndBatch implements node.Batcher.
func (a *auditor) EndBatch() {
	if !a.p.inBatch {
		a.p.sim.fail("server %d: a batch ends that did not begin", a.p.srv.id)
	}
	if a.p.store != nil && a.p.store.dirty {
		a.p.sim.fail("server %d: a batch of commands ends without a Commit", a.p.srv.id)
	}
	a.p.inBatch = false
	if a.front != nil {
		a.front.EndBatch()
	}
}

// LeaderChanged implements node.LeaderObserver.
func (a *auditor) LeaderChanged(l node.Leadership) {
	merged := a.p.applier != nil && !l.Mine // a change and its reversal may be merged while they are queued
	if l == a.lead && !merged || l.Term < a.lead.Term {
		a.p.sim.fail("server %d is told of leadership %+v after %+v", a.p.srv.id, l, a.lead)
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
	if !a.lead.Mine || a.p.restoring || s.calm || a.p.pending > maxPending || !s.clientRand.chance(s.p.expiryTick) {
		return
	}
	if c := a.inner.expiry(a.lead.Term, s.clientRand); c != nil {
		s.stats.Expiries++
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
		a.p.sim.fail("server %d gets a datagram from %x that nobody sent: %x", a.p.srv.id, from, data)
	}
}

// datagram is what servers send to the leader's Message.
func datagram(from member.ID) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, uint64(from)), ^uint64(from))
}

// checkState compares the state with that of the first replica at the same index.
func (p *process) checkState() {
	g, at := p.sim.ghost, p.finished()
	index, _ := p.node.Applied()
	if at.index < p.checked || index < p.decided {
		p.sim.fail("server %d goes back from index %d (%d with what is queued) to %d (%d)", p.srv.id, p.checked, p.decided, at.index, index)
	}
	// A durable machine that was stopped within an entry keeps a part of it, and passes that on in its exports.
	partial := p.sim.stats.Apply.Interrupted > 0 && p.audit.lastIndex == at.index+1
	if at.index != p.checked && !partial {
		now := p.audit.now()
		now.term = at.term
		g.state(p.srv.id, at.index, now)
	}
	if index != p.decided {
		g.configuration(index, p.node.ConfState())
		g.maxIndex = max(g.maxIndex, index)
	}
	p.checked, p.decided = at.index, index
}

// check holds a process against the ghost after an event.
func (p *process) check() {
	g := p.sim.ghost
	l := p.node.Leadership()
	if l != p.lead {
		if l.Term < p.lead.Term {
			p.sim.fail("server %d goes back from term %d to %d", p.srv.id, p.lead.Term, l.Term)
		}
		if l.Leader != 0 {
			g.leader(p, l)
		}
		switch {
		case l.Mine:
			p.sim.log(p.srv.id, lineLeads, l.Term, 0, 0)
		case l.Leader != 0:
			p.sim.log(p.srv.id, lineFollows, l.Term, uint64(l.Leader), 0)
		default:
			p.sim.log(p.srv.id, lineNoLeader, l.Term, 0, 0)
		}
		p.lead = l
	}
	p.checkState()
	if barriers := p.barriers + len(p.questions); p.appends > maxAppends || p.chunks > maxUnackedChunks || barriers > 2*maxBarriers {
		p.sim.fail("server %d: %d appends, %d chunks and %d barriers are under way", p.srv.id, p.appends, p.chunks, barriers)
	}
}
