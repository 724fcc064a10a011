package ark

import (
	"fmt"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
)

const chunksOf = 6 // of each chain

func chunkID(k int) chain.ChunkID { return chain.ChunkID(fmt.Sprint("c", k)) }

// client writes or reads one chunk after the other, and tries each time until it has an answer.
type client struct {
	w      *world
	id     int
	writes bool
	chains []topology.Chain
	seq    uint64
	time   int64 // the masters', as it knows it
	done   int64 // when it had its last answer
}

func newClient(w *world, id int) *client {
	c := &client{w: w, id: id, writes: id%2 == 0, chains: clone(w.chains)}
	w.after(w.between(1, 50), c.next)
	return c
}

func (c *client) end() int { return firstClient + c.id }

// refresh asks the masters; any of them answers, with what it knows.
func (c *client) refresh() {
	known, time := clone(c.w.chains), c.w.masters.time
	c.w.after(c.w.between(0, 30), func() {
		for i := range known {
			if known[i].Version > c.chains[i].Version {
				c.chains[i] = known[i]
			}
		}
		c.time = max(c.time, time)
	})
}

func (c *client) next() {
	if c.w.now > last-1000 {
		c.done = c.w.now
		return
	}
	if c.w.oneIn(4) {
		c.refresh()
	}
	i, k := c.w.r.IntN(len(c.chains)), c.w.r.IntN(chunksOf)
	if c.writes {
		c.write(i, chunkID(k))
	} else {
		c.read(i, chunkID(k))
	}
}

// try sends a request again and again until finish has been called.
func (c *client) try(send func(again func()), done *bool) {
	if *done {
		return
	}
	send(func() { c.refresh() })
	c.w.after(c.w.between(8, 40), func() { c.try(send, done) })
}

func (c *client) finish() {
	c.done = c.w.now
	c.w.after(c.w.between(1, 20), c.next)
}

func (c *client) write(i int, id chain.ChunkID) {
	c.seq++
	q := chain.Request{Client: uint64(c.id), Seq: c.seq, IssuedAt: c.time}
	data := []byte(fmt.Sprintf("%d.%03d ", c.id, c.seq%1000))
	change := chain.Change{Offset: 6 * c.w.r.Int64N(4), Data: data}
	switch c.w.r.IntN(8) {
	case 0:
		change = chain.Change{Remove: true}
		c.w.Removed++
	case 1:
		change = chain.Change{Whole: true, Data: data}
	}
	done := false
	c.try(func(refresh func()) {
		head := c.chains[i].Head()
		if head == 0 {
			refresh()
			return
		}
		n := c.w.nodes[nodeOf(head)]
		request := chain.Write{Request: q, Chain: c.chains[i].Version, Chunk: id, Change: change}
		request.From = func(a chain.Answer) {
			c.w.send(n.id, c.end(), func() {
				c.time = max(c.time, a.Time)
				switch {
				case done:
				case a.Outcome == chain.OK:
					done = true
					c.w.Writes++
					c.w.history.acknowledged(c.w, i, id, q)
					c.finish()
				case a.Outcome == chain.Late:
					done = true
					c.w.Late++
					c.finish()
				case a.Outcome == chain.Moved:
					refresh()
				}
			})
		}
		c.w.send(c.end(), n.id, func() {
			if n.up {
				n.targets[head].Write(n.clock(), request)
			}
		})
	}, &done)
}

func (c *client) read(i int, id chain.ChunkID) {
	done, floor := false, c.w.history.shown(i, id)
	c.try(func(refresh func()) {
		var serving []topology.TargetID
		for _, m := range c.chains[i].Members {
			if m.State == topology.Serving {
				serving = append(serving, m.Target)
			}
		}
		if len(serving) == 0 {
			refresh()
			return
		}
		t := serving[c.w.r.IntN(len(serving))]
		n := c.w.nodes[nodeOf(t)]
		request := chain.Read{Chain: c.chains[i].Version, Chunk: id}
		request.From = func(a chain.Answer) {
			var data []byte
			if s := n.live.part(t).chunks[id]; a.Outcome == chain.OK && a.Version != (chain.Version{}) {
				if s.inEffect == nil || s.inEffect.Version != a.Version {
					c.w.fail("target %d answers with %v of %s and has %v", t, a.Version, id, s.inEffect)
					return
				}
				data = s.inEffect.data
			}
			c.w.send(n.id, c.end(), func() {
				switch {
				case done:
				case a.Outcome == chain.OK:
					done = true
					c.w.Reads++
					c.w.history.read(c.w, i, id, t, a.Version, data, floor)
					c.finish()
				case a.Outcome == chain.Moved:
					refresh()
				}
			})
		}
		c.w.send(c.end(), n.id, func() {
			if n.up {
				n.targets[t].Read(n.clock(), request)
			}
		})
	}, &done)
}
