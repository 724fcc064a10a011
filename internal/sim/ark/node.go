package ark

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
)

// node is a process and its disk, which has a target of each of some chains.
type node struct {
	w       *world
	id      int
	chains  []int
	up      bool
	life    uint64 // of the process; the disk counts them
	disk    uint64
	slow    int64 // until then its disk is
	speed   float64
	targets map[topology.TargetID]*chain.Target

	live    image // what the process sees
	durable image // what a loss of power leaves
	log     []*change
}

// change is something done to the disk that is not durable yet.
type change struct {
	target topology.TargetID
	chunk  chain.ChunkID // empty: it concerns them all
	do     func(image)
}

// image is what is on a disk.
type image map[topology.TargetID]*part

type part struct {
	chunks map[chain.ChunkID]slot
	since  int64
}

type slot struct{ inEffect, new *item }

type item struct {
	chain.Record
	data []byte
	lost bool // the disk has lost the data
}

func (m image) part(t topology.TargetID) *part {
	p := m[t]
	if p == nil {
		p = &part{chunks: make(map[chain.ChunkID]slot)}
		m[t] = p
	}
	return p
}

func (m image) clone() image {
	c := make(image)
	for t, p := range m {
		c[t] = &part{maps.Clone(p.chunks), p.since}
	}
	return c
}

func newNode(w *world, id int) *node {
	return &node{w: w, id: id, disk: 1, speed: 0.8 + 0.4*w.r.Float64(), live: make(image), durable: make(image)}
}

// clock is the process's own.
func (n *node) clock() int64 { return int64(float64(n.w.now)*n.speed) + 1 }

// write does something to the disk.
func (n *node) write(t topology.TargetID, id chain.ChunkID, do func(image)) *change {
	do(n.live)
	c := &change{t, id, do}
	n.log = append(n.log, c)
	return c
}

// sync makes a change durable some time later, with what came before it for the same chunk or, if it concerns all of
// them, for any.
func (n *node) sync(c *change, then func()) {
	life, d := n.life, n.w.between(1, 8)
	if n.slow > n.w.now {
		d += n.w.between(0, 60)
	}
	n.w.after(d, func() {
		if n.life != life || !n.up {
			return
		}
		upTo := slices.Index(n.log, c)
		n.settle(func(o *change) bool {
			upTo--
			return upTo >= -1 && o.target == c.target && (c.chunk == "" || o.chunk == "" || o.chunk == c.chunk)
		})
		then()
	})
}

// settle makes the changes durable that are chosen.
func (n *node) settle(chosen func(*change) bool) {
	n.log = slices.DeleteFunc(n.log, func(c *change) bool {
		if !chosen(c) {
			return false
		}
		c.do(n.durable)
		return true
	})
}

// lose makes some of the changes durable and forgets the others: after one that is lost, all that depend on it.
func (n *node) lose() {
	type key struct {
		target topology.TargetID
		chunk  chain.ChunkID
	}
	lost, rare := make(map[key]bool), 1+n.w.r.IntN(8)
	n.settle(func(c *change) bool {
		if lost[key{c.target, ""}] || lost[key{c.target, c.chunk}] || n.w.oneIn(rare) {
			lost[key{c.target, c.chunk}] = true
			return false
		}
		return true
	})
	n.log = nil
}

func (n *node) start() {
	n.up = true
	n.life++
	n.live, n.log = n.durable.clone(), nil
	n.targets = make(map[topology.TargetID]*chain.Target)
	for _, c := range n.chains {
		id := targetOf(c, n.id)
		p := n.live.part(id)
		var stored []chain.Stored
		for k := range chunksOf {
			if s := p.chunks[chunkID(k)]; s.inEffect != nil || s.new != nil {
				st := chain.Stored{ID: chunkID(k)}
				if s.inEffect != nil {
					st.Committed, st.Lost = s.inEffect.Record, s.inEffect.lost
				}
				if s.new != nil {
					st.Pending = &s.new.Record
				}
				if st.Pending != nil || st.Committed.Removed {
					stored = append(stored, st)
				}
			}
		}
		n.targets[id] = chain.New(id, n.w.times, &host{n, id, n.life, make(map[chain.ChunkID]uint64)}, stored, p.since)
	}
	n.report(n.life)
	n.tick(n.life)
}

func (n *node) tick(life uint64) {
	if n.life != life || !n.up {
		return
	}
	for _, c := range n.chains {
		n.targets[targetOf(c, n.id)].Tick(n.clock())
	}
	n.w.after(tick, func() { n.tick(life) })
}

// report tells the masters of all targets.
func (n *node) report(life uint64) {
	if n.life != life || !n.up {
		return
	}
	var reports []topology.Report
	for _, c := range n.chains {
		r := n.targets[targetOf(c, n.id)].Report()
		r.Disk, r.Incarnation = n.disk, n.life
		reports = append(reports, r)
	}
	sent := n.clock()
	n.w.send(n.id, theMasters, func() {
		n.w.masters.heard(reports, func(answers []answer) {
			n.w.send(theMasters, n.id, func() {
				if n.life != life || !n.up {
					return
				}
				for _, a := range answers {
					n.targets[a.target].RenewLease(n.clock(), sent, a.chain, a.time)
				}
			})
		})
	})
	n.w.after(beat, func() { n.report(life) })
}

// crash ends the process. Without power some of what was written last is lost.
func (n *node) crash(power bool) {
	if !n.up {
		return
	}
	n.w.Crashes++
	n.w.note("node %d dies", n.id)
	n.up = false
	if !power && !n.w.oneIn(3) {
		n.settle(func(*change) bool { return true })
	}
	n.lose()
	d := min(n.w.between(5, 500), max(5, calm-n.w.now))
	n.w.trouble = max(n.w.trouble, n.w.now+d)
	n.w.after(d, func() {
		n.w.note("node %d is back", n.id)
		n.start()
	})
}

// loseDisk replaces the disk with an empty one, if another copy of everything is there. Sometimes the power has failed
// everywhere.
func (n *node) loseDisk() {
	w := n.w
	if !n.up || len(w.masters.pending) > 0 {
		return
	}
	for _, i := range n.chains {
		others := 0
		for _, m := range w.chains[i].Members {
			if o := w.nodes[nodeOf(m.Target)]; o != n && m.State == topology.Serving && o.up && m.Disk == o.disk && m.Incarnation == o.life {
				others++
			}
		}
		if others == 0 {
			return
		}
	}
	if w.oneIn(2) && w.minCopies < 2 { // with 2 it may serve again without a resync, and repair is not simulated here
		n.rot()
		return
	}
	w.LostDisks++
	if w.oneIn(3) {
		w.cutPower()
	}
	n.crash(true)
	w.note("node %d gets a new disk", n.id)
	n.disk++
	n.durable = make(image)
}

// rot has the disk lose the data of some chunks. The process notices, and starts again.
func (n *node) rot() {
	n.crash(false)
	for _, i := range n.chains {
		p := n.durable.part(targetOf(i, n.id))
		for k := range chunksOf {
			if s := p.chunks[chunkID(k)]; s.inEffect != nil && n.w.oneIn(2) {
				n.w.Rotten++
				bad := *s.inEffect
				bad.data, bad.lost = nil, !bad.Removed
				p.chunks[chunkID(k)] = slot{&bad, s.new}
			}
		}
	}
}

// host does what a target decides.
type host struct {
	n    *node
	id   topology.TargetID
	life uint64

	verified map[chain.ChunkID]uint64
}

func (h *host) target() *chain.Target { return h.n.targets[h.id] }

func (h *host) Lookup(id chain.ChunkID) chain.Stored {
	s := h.n.live.part(h.id).chunks[id].inEffect
	if s == nil {
		return chain.Stored{}
	}
	return chain.Stored{ID: id, Committed: s.Record, Lost: s.lost, VerifiedIn: h.verified[id]}
}

func (h *host) NoteVerified(id chain.ChunkID, version uint64) { h.verified[id] = version }

func (h *host) Load(_ []chain.ChunkID, then func(now int64)) {
	h.n.w.after(h.n.w.between(0, 8), func() {
		if h.n.life == h.life && h.n.up {
			then(h.n.clock())
		}
	})
}

// List returns short pages, so that chunks change between them.
func (h *host) List(from chain.ChunkID, _ int, then func(int64, []chain.ChunkID, chain.ChunkID)) {
	var ids []chain.ChunkID
	for id, s := range h.n.live.part(h.id).chunks {
		if id >= from && s != (slot{}) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	var next chain.ChunkID
	if n := 1 + h.n.w.r.IntN(3); n < len(ids) {
		ids, next = ids[:n], ids[n-1]+"\x00"
	}
	h.Load(ids, func(now int64) { then(now, ids, next) })
}

// Digest often covers few chunks, so that there are several ranges.
func (h *host) Digest(from, to chain.ChunkID, limit int, then func(int64, chain.Digest, chain.ChunkID)) {
	if h.n.w.oneIn(2) && to == "" {
		limit = 1 + h.n.w.r.IntN(3)
	}
	var d chain.Digest
	var next chain.ChunkID
	chunks := h.n.live.part(h.id).chunks
	for _, id := range slices.Sorted(maps.Keys(chunks)) {
		i := chunks[id].inEffect
		if i == nil || id < from || to != "" && id >= to {
			continue
		}
		if limit--; limit < 0 {
			next = id
			break
		}
		d.Sum, d.Lost = d.Sum+xxhash.Sum64String(fmt.Sprint(id, i.Version)), d.Lost || i.lost
	}
	h.Load(nil, func(now int64) { then(now, d, next) })
}

func (h *host) Persist(ticket uint64, id chain.ChunkID, r *chain.Record, c chain.Change) {
	next := &item{Record: *r}
	if !c.Remove {
		next.data = bytes.Clone(c.Data)
		if old := h.n.live.part(h.id).chunks[id].inEffect; !c.Whole {
			var data []byte
			if old != nil {
				data = old.data
			}
			next.data = make([]byte, max(len(data), int(c.Offset)+len(c.Data)))
			copy(next.data, data)
			copy(next.data[c.Offset:], c.Data)
		}
	}
	at := h.n.write(h.id, id, func(m image) {
		s := m.part(h.id).chunks[id]
		s.new = next
		m.part(h.id).chunks[id] = s
	})
	h.n.sync(at, func() { h.target().Persisted(h.n.clock(), ticket, id) })
}

func (h *host) Commit(id chain.ChunkID, v chain.Version) {
	s := h.n.live.part(h.id).chunks[id]
	if s.new == nil || s.new.Version != v {
		h.n.w.fail("target %d puts %v of %s into effect, which is not on its disk", h.id, v, id)
		return
	}
	h.n.write(h.id, id, func(m image) {
		p := m.part(h.id)
		if s := p.chunks[id]; s.new != nil {
			p.chunks[id] = slot{inEffect: s.new}
		}
	})
	h.n.w.history.inEffect(h.n.w, h.id, id, s.new)
}

func (h *host) Drop(id chain.ChunkID) {
	h.n.write(h.id, id, func(m image) {
		if s := m.part(h.id).chunks[id]; s.new != nil {
			s.new = nil
			m.part(h.id).chunks[id] = s
		}
	})
}

func (h *host) Remove(id chain.ChunkID) {
	h.n.w.Forgotten++
	h.n.write(h.id, id, func(m image) { delete(m.part(h.id).chunks, id) })
}

func (h *host) Barrier(version uint64, since int64) {
	at := h.n.write(h.id, "", func(m image) { m.part(h.id).since = since })
	if version != 0 {
		h.n.sync(at, func() { h.target().BarrierDone(h.n.clock(), version) })
	}
}

func (h *host) Send(m *chain.Message) {
	sent := *m
	if sent.Change.Whole && !sent.Change.Remove && sent.Change.Data == nil {
		s := h.n.live.part(h.id).chunks[m.Chunk]
		from := s.inEffect
		if m.Kind == chain.Update {
			from = s.new
		}
		if from == nil || from.Version != m.Record.Version {
			h.n.w.fail("target %d sends %v of %s, which is not on its disk", h.id, m.Record.Version, m.Chunk)
			return
		}
		sent.Change.Data = from.data
	}
	o := h.n.w.nodes[nodeOf(m.To)]
	h.n.w.send(h.n.id, o.id, func() {
		if o.up {
			o.targets[m.To].Receive(o.clock(), &sent)
		}
	})
}

func (h *host) Answer(from any, a chain.Answer) { from.(func(chain.Answer))(a) }
