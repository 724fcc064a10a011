package engine

import (
	"bytes"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
)

// link is the connection that one server has dialled to another: messages go one way. As with the real transport, the dialler's
// Send fails without it, and the other end is told when it is there and when it has ended.
//
// In a stream nothing is lost, doubled or overtaken while the connection lives, and nothing arrives after it. A lossy link is harsher
// than any real one: what was sent on a connection may even arrive when the next one is there, and at the process after the one that it was for.
type link struct {
	sim      *Simulation
	from, to *Server
	fp, tp   *Process // its ends; nil while it is down
	number   uint64   // of the connection
	last     int64    // when the last thing on it arrives
	urgent   int64    // when the last urgent message arrives, which overtakes the others
	blocked  int      // partitions that cut it
	silent   bool     // one end lost power: the other will find out
	halfOpen bool     // one end has forgotten the connection: likewise
	held     [][]byte // what a partition holds up
	rand     Random

	slowBy, slowUntil int64 // microseconds
}

func (l *link) up() bool { return l.fp != nil }

func (s *Simulation) connectAll() {
	for _, v := range s.Servers {
		v.links = make([]*link, len(s.Servers))
		for i, w := range s.Servers {
			if v != w {
				v.links[i] = &link{sim: s, from: v, to: w, rand: newRandom(s.script.seed, streamLink, uint64(v.ID)<<16|uint64(w.ID))}
				v.links[i].redial()
			}
		}
	}
}

// each calls do for every link, in a fixed order.
func (s *Simulation) each(do func(l *link)) {
	for _, v := range s.Servers {
		for _, l := range v.links {
			if l != nil {
				do(l)
			}
		}
	}
}

// cut says whether a partition is between two servers in that direction.
func (s *Simulation) cut(from, to *Server) bool {
	return from != to && from.links[to.ID-1].blocked > 0
}

func (l *link) delay() int64 {
	d := l.sim.Params.MinUs + l.rand.About(l.sim.Params.DelayUs) + l.lagUs()
	if l.sim.Now < l.slowUntil {
		d += l.rand.About(l.slowBy)
	}
	return d
}

// netDelay is that of what takes another way: snapshots.
func (v *Server) netDelay() int64 { return v.sim.Params.MinUs + v.netRand.About(v.sim.Params.DelayUs) }

// redial tries to connect, again and again until it succeeds.
func (l *link) redial() {
	l.sim.After(l.rand.Between(1, 200)*millisecond, func() {
		if l.up() {
			return
		}
		from, to := l.from.Process, l.to.Process
		if from == nil || to == nil || from.Paused || l.sim.cut(l.from, l.to) || l.sim.cut(l.to, l.from) {
			l.redial()
			return
		}
		l.number++
		l.fp, l.tp, l.silent, l.halfOpen = from, to, false, false
		id := l.from.raftID
		l.arrive(func() {
			l.sim.Log(to.Server.ID, "is reached by %x", uint64(id), 0, 0)
			to.up[id] = true
			if to.Node != nil {
				to.Node.PeerUp(id)
			}
		})
		from.run(func() {
			if from.Node != nil {
				from.Node.PeerReachable(l.to.ID)
			}
		})
	})
}

// arrive lets something happen at the far end, after all that was sent before it.
func (l *link) arrive(do func()) {
	at := max(l.last, l.sim.Now+l.delay())
	at = max(at, l.urgent)
	l.last, l.urgent = at, at
	p := l.tp
	l.sim.heap.push(at, func() { p.run(do) })
}

// breakUp ends the connection. What is on its way arrives first, or not.
func (l *link) breakUp() {
	if !l.up() {
		return
	}
	l.sim.Stats.Breaks++
	if l.rand.Chance(0.5) {
		l.number++
	}
	id, p := l.fp.raftID, l.tp
	l.arrive(func() {
		l.sim.Log(p.Server.ID, "has lost %x", uint64(id), 0, 0)
		delete(p.up, id)
		if p.Node != nil {
			p.Node.PeerDown(id)
		}
	})
	l.fp, l.tp, l.held, l.silent, l.halfOpen = nil, nil, nil, false, false
	l.redial()
}

// serverEnded breaks the connections of a process that died, at once or, after a loss of power, when the others notice.
func (s *Simulation) serverEnded(v *Server, silent bool) {
	s.each(func(l *link) {
		if (l.from != v && l.to != v) || !l.up() {
			return
		}
		if !silent {
			l.breakUp()
			return
		}
		l.silent = true
		number := l.number
		s.After(l.rand.Between(1000, 6000)*millisecond, func() {
			if l.number == number && l.silent {
				l.breakUp()
			}
		})
	})
}

// serverStarted lets those notice who still hold connections of the process before.
func (s *Simulation) serverStarted(v *Server) {
	s.each(func(l *link) {
		if (l.from == v || l.to == v) && l.silent {
			number := l.number
			s.After(l.rand.Between(1, 50)*millisecond, func() {
				if l.number == number && l.silent {
					l.breakUp()
				}
			})
		}
	})
}

// send puts a message on the link to its addressee.
func (p *Process) send(m *peer.Message) bool {
	s := p.sim
	to := int(m.To.Server())
	if m.From != p.Server.raftID || to < 1 || to > len(s.Servers) || m.To == m.From {
		s.Fail("server %d sends a message from %x to %x", p.Server.ID, m.From, m.To)
	}
	if to == int(p.Server.ID) {
		return false // an earlier incarnation
	}
	if m.Kind == peer.KindRaft {
		s.ghost.promised(p, m.Raft)
	}
	frame := peer.AppendMessage(nil, m)
	l := p.Server.links[to-1]
	if l.fp != p || len(l.held) >= maxHeldFrames || !s.Calm && l.rand.Chance(s.Params.refuse) {
		return false
	}
	s.Stats.Frames++
	s.trace.mix(frame)
	if s.trace.watched() {
		l := frameLine(s.Now, p.Server.ID, "sends", m)
		s.trace.show(&l)
	}
	if l.blocked > 0 && !s.Params.Lossy {
		l.held = append(l.held, frame)
		return true
	}
	l.transmit(frame)
	return true
}

func (l *link) transmit(frame []byte) {
	s := l.sim
	if m, err := peer.DecodeMessage(frame); err == nil && m.IsUrgent() && !s.Params.Lossy {
		l.urgent = max(l.urgent, s.Now+s.slowness()*l.delay())
		l.deliverAt(l.urgent, frame)
		return
	}
	if !s.Params.Lossy || s.Calm {
		at := l.throttle(max(l.last, s.Now+s.slowness()*l.delay()), len(frame))
		l.last = at
		l.deliverAt(at, frame)
		return
	}
	if l.blocked > 0 || l.rand.Chance(s.loss()) {
		s.Stats.Lost++
		return
	}
	at := s.Now + l.delay()
	if at < l.last {
		s.Stats.Overtaken++
	}
	l.last = max(l.last, at)
	l.deliverAt(at, frame)
	if l.rand.Chance(s.Params.dup) {
		s.Stats.Doubled++
		l.deliverAt(s.Now+10*l.delay(), bytes.Clone(frame))
	}
}

// slowness and loss are worse while the network is bad (faultLoss).
func (s *Simulation) slowness() int64 {
	if s.Now < s.badUntil {
		return 20
	}
	return 1
}

func (s *Simulation) loss() float64 {
	if s.Now < s.badUntil {
		return 0.3
	}
	return s.Params.loss
}

func (l *link) deliverAt(at int64, frame []byte) {
	p, number := l.tp, l.number
	l.sim.heap.push(at, func() {
		if (l.number != number || l.silent) && !l.sim.Params.Lossy || l.halfOpen && l.number == number {
			l.sim.Stats.Lost++
			return
		}
		if p.dead && l.sim.Params.Lossy && l.to.Process != nil {
			p = l.to.Process
		}
		p.run(func() { p.receive(frame) })
	})
}

// receive decodes a frame; what does not decode, or encodes to something else, is a failure.
func (p *Process) receive(frame []byte) {
	s := p.sim
	whole := bytes.Clone(frame)
	m, err := peer.DecodeMessage(frame)
	if err != nil {
		s.Fail("server %d: a message between members does not decode: %v", p.Server.ID, err)
	}
	if again := peer.AppendMessage(nil, m); !bytes.Equal(whole, again) {
		s.Fail("server %d: a message between members is %x when it is encoded again, and was %x", p.Server.ID, again, whole)
	}
	s.trace.add(frameLine(s.Now, p.Server.ID, "gets", m))
	switch {
	case p.Node != nil:
		p.Node.Deliver(m)
		if err := p.Node.Fault(); err != nil {
			panic(err) // a violation, unless the disk has lost writes (guarded)
		}
	case m.Kind == peer.KindJoinReply && m.To == p.Server.raftID && m.Join.OK:
		s.Log(p.Server.ID, "may join", 0, 0, 0)
		p.ioDone("start a node after it has joined", p.boot())
	}
}

func frameLine(now int64, server uint16, verb string, m *peer.Message) traceLine {
	l := traceLine{at: now, server: server, a: uint64(m.From), b: uint64(m.To)}
	switch m.Kind {
	case peer.KindRaft:
		r := m.Raft
		l.c = r.GetTerm()
		l.note = r.GetType().String()
		l.format = verb + " %x→%x term %d %s"
		if t := r.GetType(); t == pb.MsgApp || t == pb.MsgAppResp || t == pb.MsgSnap {
			l.format = verb + " %x→%x index %d %s"
			l.c = r.GetIndex()
		}
	case peer.KindOrigin:
		l.c = m.Origin.First
		l.format, l.note = verb+" %x→%x from number %d %s", "commands"
		if m.Origin.Count == 0 {
			l.c, l.note = m.Origin.Ack, "gap"
		}
	default:
		l.format, l.note = verb+" %x→%x (%d) %s", m.Kind.String()
	}
	return l
}

// askToJoin is what a server does that is no member, now and then for as long as it lives, as the driver does it.
func (p *Process) askToJoin() {
	p.At(p.Server.timeRand.Between(50, 300)*millisecond, func() {
		defer p.askToJoin()
		if p.Node != nil && p.Node.Leadership().Leader != 0 && slices.ContainsFunc(p.Node.State().Members(), func(m peer.Member) bool { return m.RaftID == p.Server.raftID }) {
			return
		}
		for _, v := range p.sim.Servers {
			if p.up[v.raftID] {
				me := peer.Member{
					ServerID: p.Server.ID, RaftID: p.Server.raftID, Observer: p.Server.observer,
					PeerAddr: MemberAddr(p.Server.ID, 2888), ClientAddr: MemberAddr(p.Server.ID, 2181),
				}
				p.send(&peer.Message{Kind: peer.KindJoin, From: p.Server.raftID, To: v.raftID, Join: peer.Join{Member: me}})
			}
		}
	})
}

// MemberAddr is the address of one of a server's ports.
func MemberAddr(id uint16, port int) string { return fmt.Sprintf("10.0.0.%d:%d", id, port) }
