package storage

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/heartbeat"
	"gopherwood/internal/platform/concurrent"
)

// target is a chain.Target with the state that its host needs.
type target struct {
	s       *Server
	id      topology.TargetID
	disk    *disk
	full    atomic.Bool // a disk of its chain is full
	pace    *pacer
	sources *sources

	mu          sync.Mutex // guards what follows
	core        *chain.Target
	chain       topology.Chain // as last heard from the leader
	clusterTime int64          // cluster time
	served      uint64         // chain version last passed to Disk.Serve
	discarded   uint64         // chain version in which the leader has ordered its deletion
	closed      bool           // it is being deleted
	calls       map[*call]struct{}
	parked      []*clientWrite
	held        []func() // release the rows of the messages that core has buffered
	sending     map[transfer]*wire.IdleContext
	received    map[chain.ChunkID]chain.Change  // pending versions with large data; see recycle
	noted       int64                           // when core was last told of those transfers
	lastTransit int64                           // when data were last known to be in transit down the chain
	paused      map[chain.ChunkID]time.Time     // chunks that take no writes until then; see wire.FetchRequest
	irreparable map[chain.ChunkID]chain.Version // that no replica had intact at the last attempt
}

// call is a client's request in flight, or a message that waits for its row.
type call struct {
	at     int64
	answer func(chain.Answer) // called with the target's lock held
}

// newTarget opens a target with its state on disk.
func newTarget(s *Server, id topology.TargetID) *target {
	t := &target{
		s: s, id: id, disk: s.disks[id.Slot().Disk()], pace: newPacer(), sources: newSources(),
		calls: make(map[*call]struct{}), sending: make(map[transfer]*wire.IdleContext), paused: make(map[chain.ChunkID]time.Time),
		irreparable: make(map[chain.ChunkID]chain.Version), received: make(map[chain.ChunkID]chain.Change),
	}
	stored, since := t.disk.Stored(id)
	t.core = chain.New(id, times, host{t}, stored, since)
	return t
}

func (t *target) tick() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.disk.unavailable() != nil {
		t.rejectAll() // the outcome of these requests is unknown
		return
	}
	now := t.s.now()
	t.unpark()
	t.noteTransfers(now)
	t.core.ExtendTimeout(silentSyncs * t.disk.syncTime().Milliseconds())
	t.core.Tick(now)
	for c := range t.calls {
		if now-max(c.at, t.lastTransit) > callTimeout.Milliseconds() {
			t.reply(c, chain.Answer{Outcome: chain.Busy})
		}
	}
	maps.DeleteFunc(t.paused, func(_ chain.ChunkID, until time.Time) bool { return time.Now().After(until) })
}

func (t *target) report() topology.Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, sum := t.core.Report(), t.disk.SummaryOf(t.id)
	r.Disk, r.Incarnation, r.Fresh = t.disk.number, t.disk.generation<<generationShift|1, sum.Fresh
	r.Deleted, r.Quarantined, r.Bytes = sum.Deleted, sum.Quarantined > 0, sum.Space
	r.Corrupt = sum.Corrupt
	return r
}

// current reports whether the target has every acknowledged write.
func (t *target) current() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.core.Current(t.s.now())
}

// renewLease handles the leader's response to a report, which may bring a new chain version.
func (t *target) renewLease(sent int64, g heartbeat.Grant, time int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := g.Chain
	if t.closed || c == nil && g.Report.Chain != t.chain.Version {
		return // the response is obsolete
	}
	if c == nil {
		c = &t.chain
	}
	if t.full.Store(g.Full); g.Discard {
		t.discarded = c.Version
		concurrent.Notify(t.disk.discards)
	}
	if c.Version > t.chain.Version {
		t.chain = *c
		for k, ctx := range t.sending {
			if k.chain < t.chain.Version { // the successor refuses such messages
				ctx.Cancel()
			}
		}
	}
	if t.chain.ReceivesWrites(t.id) {
		t.disk.Reclaim()
	}
	if t.served != t.chain.Version && t.is(topology.Serving) && t.chain.Writable() {
		t.disk.Serve(t.id, t.chain.Version)
		t.served = t.chain.Version
	}
	t.clusterTime = max(t.clusterTime, time)
	if t.core.RenewLease(t.s.now(), sent, *c, time); t.core.Buffered() == 0 {
		t.releaseHeld()
	}
	t.unpark()
}

// knownChain returns the chain as last heard from the leader.
func (t *target) knownChain() topology.Chain {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.chain
}

// is reports whether the target has the given state in its chain. t.mu is held.
func (t *target) is(state topology.State) bool {
	m, ok := t.chain.Member(t.id)
	return ok && m.State == state
}

// broken reports whether the disk has failed. Chunks may then have seemed absent, so nothing more is sent or answered.
func (t *target) broken() bool { return t.disk.Disk.Err() != nil }

// withRow registers a call, and runs f with the target's lock held once a chunk's row is in memory. No lock is held, and no
// connection waits, while the row is read: the disk may hang. If the call has been answered by then, f does not run.
func (t *target) withRow(id chain.ChunkID, answer func(chain.Answer), f func(*call)) {
	c := &call{t.s.now(), answer}
	if !t.register(c) {
		return
	}
	t.disk.Load(t.id, id, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.s.ctx.Err() != nil {
			t.reply(c, moved)
		} else if _, waits := t.calls[c]; waits {
			f(c)
		}
	})
}

// register adds a call to those in flight. If the server is stopping, it answers the call instead and returns false.
func (t *target) register(c *call) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.s.ctx.Err() != nil {
		c.answer(moved)
		return false
	}
	t.calls[c] = struct{}{}
	return true
}

// request registers a client's request for a chunk and runs f, which passes it to the chain. answer is called once, with the
// result.
func (t *target) request(id chain.ChunkID, answer func(chain.Answer), f func(now int64, c *call)) {
	t.withRow(id, answer, func(c *call) {
		t.disk.yield.noteClient(c.at)
		f(t.s.now(), c)
	})
}

// rejectAll answers Moved to all requests in flight.
func (t *target) rejectAll() {
	for _, w := range t.parked {
		w.release()
	}
	t.parked = nil
	for c := range t.calls {
		t.reply(c, moved)
	}
}

// reply answers a request, once.
func (t *target) reply(c *call, a chain.Answer) {
	if _, ok := t.calls[c]; ok {
		if delete(t.calls, c); t.broken() {
			a = moved
		}
		c.answer(a)
	}
}

// receive passes a message to the chain, and then calls done. It drops a message whose row takes too long to read.
func (t *target) receive(m *chain.Message, done func()) {
	if m.NeedsChunk() {
		t.withRow(m.Chunk, func(chain.Answer) { done() }, func(c *call) {
			before := t.core.Buffered()
			if t.core.Receive(t.s.now(), m); t.core.Buffered() > before {
				t.held = append(t.held, t.disk.Hold(t.id, m.Chunk))
			}
			t.reply(c, chain.Answer{})
		})
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if m.Kind == chain.Slow {
		t.lastTransit = t.s.now()
	}
	if t.s.ctx.Err() == nil {
		t.core.Receive(t.s.now(), m)
	}
	done()
}

// releaseHeld lets the rows of buffered messages be evicted. t.mu is held.
func (t *target) releaseHeld() {
	for _, release := range t.held {
		release()
	}
	t.held = nil
}
