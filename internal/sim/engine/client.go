package engine

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/engine/node"
)

// Client is one of those who use a server; it ends with the server's process.
type Client struct {
	id      uint64 // never used twice
	Session uint64 // never used twice either
	N       uint64 // last command
}

func (p *Process) startClients() {
	for range p.sim.Params.Clients {
		p.clients = append(p.clients, p.sim.newClient())
	}
	p.At(p.sim.ClientRand.About(p.sim.Params.SubmitUs), p.clientStep)
	p.At(p.sim.ClientRand.About(p.sim.Params.barrierUs), p.barrierStep)
}

func (s *Simulation) newClient() *Client {
	s.Clients++
	return &Client{id: s.Clients, Session: s.Clients}
}

// clientStep submits a chunk of some clients' commands, unless enough is waiting.
func (p *Process) clientStep() {
	s := p.sim
	if s.Quiet() {
		return
	}
	s.Step(func() {
		p.At(s.ClientRand.About(s.Params.SubmitUs), p.clientStep)
	}, func() {
		if p.serves() && p.pending < maxPending {
			p.clientsSubmit()
		}
	})
}

// Step is one of the clients' steps, numbered over the whole simulation, with a source of chance of its own. A script may leave out what it does, but not
// that there is a next one.
func (s *Simulation) Step(next, do func()) {
	n := s.steps
	s.steps++
	old := s.ClientRand
	s.ClientRand = newRandom(s.script.seed, streamStep, n)
	next()
	if s.script.steps.has(n) {
		do()
	}
	s.ClientRand = old
}

func (p *Process) clientsSubmit() {
	s := p.sim
	var commands [][]byte
	var owners []*Client
	for range 1 + s.ClientRand.IntN(8) {
		i := s.ClientRand.IntN(len(p.clients))
		if s.ClientRand.Chance(0.01) {
			p.clients[i] = s.newClient()
		}
		commands = append(commands, p.Machine().NextCommand(p.clients[i]))
		owners = append(owners, p.clients[i])
	}
	p.submit(commands, owners)
}

// submit gives commands to the node as one chunk; some have nobody who waits.
func (p *Process) submit(commands [][]byte, owners []*Client) {
	p.submitChunk(commands, func(i int, w *waiter) node.Waiter {
		if owners != nil {
			w.client, w.session = owners[i], owners[i].Session
		}
		return w
	})
}

// submitChunk numbers commands and gives them to the node. wrap turns the waiter that checks the i-th into the node's.
func (p *Process) submitChunk(commands [][]byte, wrap func(i int, w *waiter) node.Waiter) {
	chunk := &node.Chunk{}
	for i, body := range commands {
		data := append(binary.LittleEndian.AppendUint64(nil, p.seq+1), body...)
		p.seq = p.sim.ghost.submitted(p.Origin, xxhash.Sum64(data))
		chunk.Data = append(binary.AppendUvarint(chunk.Data, uint64(len(data))), data...)
		chunk.Waiters = append(chunk.Waiters, wrap(i, &waiter{p: p, seq: p.seq}))
	}
	p.pending += len(commands)
	p.chunks++
	p.Node.Submit(chunk)
}

// waiter is told the outcome of one command.
type waiter struct {
	p       *Process
	seq     uint64
	client  *Client // nil for a command of the state machine's own
	session uint64  // the client's, when it was submitted
}

// Done implements node.Waiter.
func (w *waiter) Done(result any, err error) {
	p, s := w.p, w.p.sim
	if w.seq != p.done+1 {
		s.Fail("server %d: the waiter of command %d is told after that of %d", p.Server.ID, w.seq, p.done)
	}
	if !p.inBatch || p.dead {
		s.Fail("server %d: the waiter of command %d is told outside of a batch or after the process's end", p.Server.ID, w.seq)
	}
	p.done = w.seq
	switch err {
	case nil:
	case node.ErrOutcomeUnknown:
		s.Stats.Unknown++
		if st := s.ghost.streams[p.Origin]; st.applied < w.seq {
			s.Fail("server %d: command %d is said to be applied, but its stream has come to %d", p.Server.ID, w.seq, st.applied)
		}
		return
	case node.ErrClosed:
		return
	default:
		s.Fail("server %d: command %d fails with %v", p.Server.ID, w.seq, err)
	}
	s.Stats.Acked++
	out, ok := result.(Outcome)
	k := p.audit.count - 1
	if places := s.ghost.streams[p.Origin].places; p.store != nil && w.seq <= uint64(len(places)) {
		k = places[w.seq-1] // a durable machine's waiters are told after the whole batch
	}
	if k >= p.audit.visible() {
		s.Fail("server %d: the waiter of command %d is told before that is committed", p.Server.ID, w.seq)
	}
	c := &s.ghost.commands[k]
	if !ok || c.origin != p.Origin || c.seq != w.seq || c.result != out.Hash {
		s.Fail("server %d: the waiter of command %d gets the result of command %d of %x", p.Server.ID, w.seq, c.seq, c.origin)
	}
	s.ghost.acknowledged(c.index, c.term)
	if s.Options.OnAck != nil {
		s.Options.OnAck(s, c.term)
	}
	if out.Expired && w.client != nil && w.client.Session == w.session {
		s.Clients++
		w.client.Session = s.Clients
		w.client.N = 0
	}
}

// barrierStep asks for a linearizable read, and sends a datagram to the leader.
func (p *Process) barrierStep() {
	s := p.sim
	if s.Quiet() {
		return
	}
	p.At(s.ClientRand.About(s.Params.barrierUs), p.barrierStep)
	p.Node.ToLeader(datagram(p.Server.raftID))
	if p.serves() && p.barriers < maxBarriers {
		p.barrier()
	}
}

func (p *Process) barrier() {
	p.barriers++
	var w node.Waiter = &barrier{p: p, index: p.sim.ghost.maxIndex, commands: len(p.sim.ghost.commands)}
	if p.sim.Params.leases {
		w = node.Leased{Waiter: w}
	}
	if err := p.Node.Barrier(w); err != nil {
		p.sim.Fail("server %d: barrier: %v", p.Server.ID, err)
	}
}

// barrier is a linearizable read under way: everything up to index was applied somewhere when it was asked for.
type barrier struct {
	p        *Process
	index    uint64
	commands int // that a state machine had applied
}

// Done implements node.Waiter.
func (b *barrier) Done(_ any, err error) {
	b.p.barriers--
	b.judge(err)
}

// judge fails the simulation if the barrier is done too early.
func (b *barrier) judge(err error) {
	if err == node.ErrClosed {
		return
	}
	if index, _ := b.p.Node.Applied(); err != nil || index < b.index {
		b.p.sim.Fail("server %d: a barrier is done at index %d, but %d was applied somewhere when it began (%v)", b.p.Server.ID, index, b.index, err)
	}
	if visible := b.p.audit.visible(); visible < b.commands {
		b.p.sim.Fail("server %d: a barrier is done after %d commands, but %d were applied somewhere when it began", b.p.Server.ID, visible, b.commands)
	}
	b.p.sim.Stats.Barriers++
}

// Filler is a command's ballast.
func (s *Simulation) Filler() []byte {
	n := s.ClientRand.About(40)
	if s.Params.Bulk && s.ClientRand.Chance(0.02) {
		n = s.ClientRand.Between(8<<10, 40<<10)
	}
	return bytes.Repeat([]byte{byte(n)}, int(n))
}
