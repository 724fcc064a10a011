package node

import (
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// Chunk is a run of commands that the driver collected: what one Submit takes. Data holds one (uvarint length, bytes)
// per command, and Waiters one waiter per command, nil where nobody waits. The node owns both until Host.Acked returns
// the chunk.
type Chunk struct {
	Data    []byte
	Waiters []Waiter

	MayShrink bool  // some waiter is Withdrawable
	Dropped   int   // bytes that were withdrawn from Data
	BeganNs   int64 // the driver's
	TakenNs   int64 // likewise
	Pooled    bool  // likewise

	first uint64 // number of the first command, given by Submit
	done  int    // commands applied
}

func (c *Chunk) count() uint64 { return uint64(len(c.Waiters)) }
func (c *Chunk) last() uint64  { return c.first + c.count() - 1 }

// origin is this server's stream: what it submitted and has not yet seen applied.
// acked <= sent < next; chunks hold exactly the numbers acked+1 … next-1, but for the applied front of the first one.
type origin struct {
	id     member.ID
	next   uint64   // number of the next command
	acked  uint64   // applied here up to that number
	sent   uint64   // given to the present leader up to that number
	chunks []*Chunk // ascending

	released  uint64 // given to some leader up to that number
	withdrawn uint64 // how many commands were (withdraw.go)

	passing []*passing // in the order of the calls; see BarrierAfter

	progressTick uint64 // when acked last moved or everything was sent again
	largeSentMs  int64  // when the last large chunk was sent, on the monotonic clock; 0: none was
	rewindTick   uint64 // when a gap made the stream go back
	patience     uint   // doublings of retransmitTicks, one for each time that everything was sent again
}

func (o *origin) submit(c *Chunk) {
	c.first = o.next
	c.done = 0
	o.next += c.count()
	o.chunks = append(o.chunks, c)
}

// rewind makes everything after number n go to the leader again.
func (o *origin) rewind(n, tick uint64) {
	o.sent = max(n, o.acked)
	o.progressTick = tick
}

// Submit takes a chunk of commands into this server's origin stream. They will be applied exactly once and in order,
// for as long as this process lives; if it dies, those that had not reached a leader are gone.
func (n *Node) Submit(c *Chunk) {
	if c.count() == 0 {
		return
	}
	if n.origin.acked == n.origin.next-1 {
		n.origin.progressTick, n.origin.patience = n.ticks, 0
	}
	n.origin.submit(c)
}

// sendOrigin gives the leader what it has not had. It is the only place where the stream moves.
func (n *Node) sendOrigin() {
	o := &n.origin
	if n.lead == 0 || o.sent == o.next-1 || !n.roster().isMember(n.cfg.RaftID) {
		return // one who is not let in yet would learn its results from a snapshot only, that is, not at all
	}
	flying := 0
	for _, c := range o.chunks {
		if flying += len(c.Data); flying > originWindowBytes && flying > len(c.Data) && n.lead != n.cfg.RaftID {
			return // this server's votes and acknowledgements go the same way, behind it
		}
		if c.last() <= o.sent {
			continue
		}
		mayShrink := o.mayShrink(c)
		if mayShrink && n.lead == n.cfg.RaftID && (n.held || !n.QuorumConnected()) {
			return // it can't be committed now, and once in the log it can't be withdrawn
		}
		if mayShrink && !c.claim() {
			c.unclaim()
			n.dropWithdrawn()
			n.sendOrigin()
			return
		}
		if !n.handOver(c) {
			if mayShrink {
				c.unclaim()
			}
			return
		}
		o.sent, o.released = c.last(), max(o.released, c.last())
	}
}

// handOver gives a chunk to the leader, and is false if nothing of it has left.
func (n *Node) handOver(c *Chunk) bool {
	if n.lead == n.cfg.RaftID {
		return n.accept(segment{origin: n.origin.id, first: c.first, count: c.count(), data: c.Data})
	}
	// A chunk is one message. The driver bounds it, so that it stays below peer.MaxMessageBytes.
	n.outOrigin = peer.Message{
		Kind: peer.KindOrigin, From: n.cfg.RaftID, To: n.lead,
		Origin: peer.OriginBatch{Origin: n.origin.id, First: c.first, Count: uint32(c.count()), Data: c.Data},
	}
	if len(c.Data) >= largeMessageBytes {
		n.origin.largeSentMs = n.clock.monoMs
	}
	return n.host.Send(&n.outOrigin)
}

// OldestChunk returns the first chunk that is not completely applied, or nil.
func (n *Node) OldestChunk() *Chunk {
	if len(n.origin.chunks) == 0 {
		return nil
	}
	return n.origin.chunks[0]
}

// tickOrigin sends everything again when nothing moved for a while: a message may have been lost without anyone
// knowing.
func (n *Node) tickOrigin() {
	o := &n.origin
	if n.measured.inTransit(n.now(), n.lead, o.largeSentMs) {
		o.progressTick = n.ticks // the wait for its commit begins when it has arrived
	}
	if o.acked < o.sent && n.ticks-o.progressTick >= retransmitTicks<<o.patience {
		o.rewind(o.acked, n.ticks)
		o.patience = min(o.patience+1, maxPatience) // the way may only be slow, and what is sent twice makes it slower
	}
}

// originGap is the leader's word that it waits for number ack+1.
func (n *Node) originGap(m *peer.Message) {
	o := &n.origin
	if m.Origin.Origin != o.id || m.From != n.lead || m.Origin.Ack >= o.sent || n.ticks-o.rewindTick < retransmitTicks/4 {
		return
	}
	o.rewindTick = n.ticks
	o.rewind(m.Origin.Ack, n.ticks)
}

// complete hands the result of this server's command number seq to its waiter.
func (n *Node) complete(seq uint64, result any) {
	o := &n.origin
	c := o.chunks[0]
	if c.first+uint64(c.done) != seq {
		panic(invariant("origin: applied number %d, waiting for %d", seq, c.first+uint64(c.done)))
	}
	w := c.Waiters[c.done]
	if len(o.passing) > 0 {
		n.passBefore(seq)
	}
	c.done++
	o.acked = seq
	o.progressTick = n.ticks
	switch {
	case w == nil:
	case n.queue != nil:
		n.queue.add(step{kind: stepResult, waiter: w})
	default:
		w.Done(result, nil)
	}
	if len(o.passing) > 0 {
		n.passBarriers()
	}
	if c.done == len(c.Waiters) {
		n.popChunk()
	}
}

func (n *Node) popChunk() {
	o := &n.origin
	c := o.chunks[0]
	o.chunks[0] = nil
	o.chunks = o.chunks[1:]
	if n.queue != nil {
		n.queue.next.chunks = append(n.queue.next.chunks, c) // so that a slow state machine holds up Propose
		return
	}
	n.host.Acked(c)
}

// skipTo fails the waiters of commands up to number last, which were applied elsewhere and came here inside a snapshot.
func (n *Node) skipTo(last uint64) {
	o := &n.origin
	for len(o.chunks) > 0 && o.acked < last {
		c := o.chunks[0]
		for c.done < len(c.Waiters) && o.acked < last {
			n.passBefore(o.acked + 1)
			if w := c.Waiters[c.done]; w != nil {
				n.tell(w, ErrOutcomeUnknown)
			}
			c.done++
			o.acked++
		}
		if c.done == len(c.Waiters) {
			n.popChunk()
		}
	}
	o.sent = max(o.sent, o.acked)
	n.passBarriers()
}
