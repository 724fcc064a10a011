package ark

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"slices"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/rebalance"
)

// Times in milliseconds.
const (
	calm   = 9_000 // from here on nothing breaks
	last   = 12_000
	beat   = 10 // between reports
	tick   = 5
	evict  = 100
	resend = 15
)

var (
	masterTimes   = topology.Times{Evict: evict}
	detectorTimes = detector.Times{Settle: 30, HoldOff: 100, MaxPatience: 2 * evict}
)

type world struct {
	r         *rand.Rand
	now       int64
	n         uint64
	events    events
	times     chain.Times
	minCopies int
	chains    []topology.Chain // as the masters have agreed
	masters   masters
	nodes     []*node
	clients   []*client
	cuts      map[link]int // how often each link is cut
	history   history
	trouble   int64 // until then something is broken
	spared    int64 // until then nothing more breaks
	bad       string
	trace     []string // if it is wanted
	tracing   bool
	Stats
}

// Stats tell whether enough happened.
type Stats struct {
	Writes, Reads, Removed, Late, Crashes, PowerCuts, LostDisks, Cuts, Leaders, Versions, Forgotten, Rotten int
}

// link is a direction between two ends: nodes are counted from 0, clients from 100, and the masters are one end.
type link struct{ from, to int }

const (
	theMasters  = -1
	firstClient = 100
)

type event struct {
	at int64
	n  uint64
	do func()
}

type events []event

func (h events) Len() int { return len(h) }
func (h events) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].n < h[j].n
}
func (h events) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *events) Push(x any)   { *h = append(*h, x.(event)) }
func (h *events) Pop() any {
	o := *h
	x := o[len(o)-1]
	*h = o[:len(o)-1]
	return x
}

func (w *world) after(d int64, do func()) {
	w.n++
	heap.Push(&w.events, event{w.now + d, w.n, do})
}

func (w *world) between(a, b int64) int64 { return a + w.r.Int64N(b-a+1) }
func (w *world) oneIn(n int) bool         { return w.r.IntN(n) == 0 }

func (w *world) fail(format string, args ...any) {
	if w.bad == "" {
		w.bad = fmt.Sprintf("at %d ms: ", w.now) + fmt.Sprintf(format, args...)
		w.note("%s", w.bad)
	}
}

func (w *world) note(format string, args ...any) {
	if w.tracing {
		w.trace = append(w.trace, fmt.Sprintf("%6d ", w.now)+fmt.Sprintf(format, args...))
	}
}

// send has something arrive: late now and then, twice or not at all.
func (w *world) send(from, to int, do func()) {
	times := 1
	rough := w.now < calm && w.now >= w.spared
	if rough {
		switch w.r.IntN(60) {
		case 0:
			times = 0
		case 1:
			times = 2
		}
	}
	for range times {
		d := w.between(1, 4)
		if rough && w.oneIn(50) {
			d += w.between(0, 150)
		}
		if w.cuts[link{from, to}] == 0 {
			w.after(d, func() {
				if w.cuts[link{from, to}] == 0 {
					do()
				}
			})
		}
	}
}

// cut breaks one direction for a while.
func (w *world) cut(from, to int, d int64) {
	l := link{from, to}
	w.cuts[l]++
	w.trouble = max(w.trouble, w.now+d)
	w.Cuts++
	w.note("no way from %d to %d for %d ms", from, to, d)
	w.after(min(d, max(0, calm-w.now)), func() { w.cuts[l]-- })
}

// Run runs one seed, and returns what went wrong; empty if nothing did. The trace is only made if it is wanted.
func Run(seed uint64, traced bool) (violation string, trace []string, stats Stats) {
	w := &world{r: rand.New(rand.NewPCG(seed, 23)), now: 1, cuts: make(map[link]int), history: newHistory(), tracing: traced, minCopies: int(seed % 3)}
	w.times = chain.Times{Lease: evict / 2, Resend: resend, SuccessorTimeout: 60, Retention: w.between(150, 1500)}
	nodes := 3 + w.r.IntN(4)
	copies := min(nodes, 2+w.r.IntN(3))
	table := rebalance.Design(nodes, 1+w.r.IntN(4), copies)
	for i := range nodes {
		w.nodes = append(w.nodes, newNode(w, i))
	}
	for i, disks := range table {
		c := topology.Chain{ID: uint32(i), Version: 1}
		for _, slot := range disks {
			d := int(slot.Server()) - 1
			c.Members = append(c.Members, topology.Member{Target: targetOf(i, d), Disk: 1, Incarnation: 1})
			w.nodes[d].chains = append(w.nodes[d].chains, i)
		}
		w.chains = append(w.chains, c)
	}
	w.masters.begin(w)
	for _, n := range w.nodes {
		n.start()
	}
	for i := range 2 + w.r.IntN(6) {
		w.clients = append(w.clients, newClient(w, i))
	}
	w.after(100, w.breakSomething)
	for len(w.events) > 0 && w.bad == "" {
		e := heap.Pop(&w.events).(event)
		if e.at > last {
			break
		}
		w.now = e.at
		e.do()
	}
	if w.bad == "" {
		w.judge()
	}
	return w.bad, w.trace, w.Stats
}

func targetOf(chain, node int) topology.TargetID {
	return topology.TargetOf(uint32(chain), topology.SlotOf(uint16(node+1), 0))
}

func nodeOf(t topology.TargetID) int  { return int(t.Slot().Server()) - 1 }
func chainOf(t topology.TargetID) int { return int(t.Chain()) }

// breakSomething does so, again and again until the calm.
func (w *world) breakSomething() {
	if w.now >= calm {
		return
	}
	if w.now < w.spared {
		w.after(w.spared-w.now, w.breakSomething)
		return
	}
	n := w.nodes[w.r.IntN(len(w.nodes))]
	o := w.nodes[w.r.IntN(len(w.nodes))]
	switch w.r.IntN(12) {
	case 0, 1, 2:
		n.crash(false)
	case 3:
		w.cutPower()
	case 4:
		// The masters have to know who has what: otherwise the chain might wait for this disk for ever, and would have
		// to.
		quiet := max(w.now, w.trouble) + 4*evict
		w.spared = quiet + 4*evict
		w.after(quiet-w.now, n.loseDisk)
	case 5, 6: // the masters alone can't be reached
		d := w.between(20, 400)
		if w.oneIn(2) {
			d = w.between(evict-20, evict+80) // it is back for a moment when it is being put out
			w.after(d+w.between(5, 60), func() { w.cut(n.id, theMasters, w.between(evict/2, 2*evict)) })
		}
		w.cut(n.id, theMasters, d)
		if w.oneIn(2) {
			w.cut(theMasters, n.id, d)
		}
	case 7, 8:
		if n != o {
			w.cut(n.id, o.id, w.between(20, 500))
		}
	case 9:
		n.slow = w.now + w.between(50, 500)
		w.trouble = max(w.trouble, n.slow)
	default:
		w.masters.change()
	}
	w.after(w.between(20, 500), w.breakSomething)
}

func (w *world) cutPower() {
	w.PowerCuts++
	for _, n := range w.nodes {
		n.crash(true)
	}
}

// judge looks at what is left when all has been calm.
func (w *world) judge() {
	for i, c := range w.chains {
		for _, m := range c.Members {
			n := w.nodes[nodeOf(m.Target)]
			t := n.targets[m.Target]
			if m.State != topology.Serving || t == nil {
				w.fail("after the calm target %d of chain %d is %v: %v", m.Target, i, m.State, c)
				return
			}
			if t.Unexpected() > 0 {
				w.fail("target %d has got %d messages that did not fit", m.Target, t.Unexpected())
			}
			for k := range chunksOf {
				id := chunkID(k)
				want := w.history.last(i, id)
				if s := n.live.part(m.Target).chunks[id]; !want.like(s.inEffect) || s.new != nil {
					w.fail("after the calm target %d has %v, new %v, of chunk %s; it should be %v", m.Target, s.inEffect, s.new, id, want)
					return
				}
			}
		}
	}
	if i := slices.IndexFunc(w.clients, func(c *client) bool { return c.done < calm+500 }); i >= 0 {
		w.fail("client %d has got nothing done since %d", i, w.clients[i].done)
	}
}
