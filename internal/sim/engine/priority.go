package engine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/engine/node"
)

// priorityOf is a server's node.Config.Priority; 0 beyond the end of the list.
func (p *Params) priorityOf(server uint16) int {
	words := strings.Fields(p.priorities)
	if int(server) > len(words) {
		return 0
	}
	priority, _ := strconv.Atoi(words[server-1]) // see validatePriorities
	return priority
}

func (p *Params) setPriorities(priorities []int) {
	p.priorities = strings.Trim(fmt.Sprint(priorities), "[]")
}

func (p *Params) validatePriorities() error {
	for _, word := range strings.Fields(p.priorities) {
		if n, err := strconv.Atoi(word); err != nil || max(n, -n) > node.MaxPriority {
			return fmt.Errorf("sim: priorities %q: one number for each server, from %d to %d", p.priorities, -node.MaxPriority, node.MaxPriority)
		}
	}
	return nil
}

// describePriorities continues params.String.
func (p *Params) describePriorities() string {
	if p.priorities == "" {
		return ""
	}
	return "; priorities " + p.priorities
}

// mixPriorities gives any priorities to a third of the seeds of Mixed and Async above lastPlainSeed.
func (p *Params) mixPriorities(o *Options) {
	r := newRandom(o.Seed, streamPriority, 0)
	if o.Profile != Mixed && o.Profile != Async || o.Seed <= lastPlainSeed || !r.Chance(1.0/3) {
		return
	}
	priorities := make([]int, p.servers)
	for i := range priorities {
		priorities[i] = [...]int{-node.MaxPriority, -1, -1, 0, 0, 1, 10, node.MaxPriority}[r.IntN(8)]
	}
	p.setPriorities(priorities)
}

// drawLayout draws priorities as an operator sets them.
func drawLayout(r Random, servers int) []int {
	priorities := make([]int, servers)
	layout, lowest := r.Pick([]int{2, 4, 2, 1}), -r.IntN(3)
	for i := range priorities {
		switch {
		case layout == 0 && i == 0: // one is preferred
			priorities[i] = 1
		case layout == 1 && i == servers-1: // the tie-breaker of two data centers
			priorities[i] = -1
		case layout == 1 && i < servers/2:
			priorities[i] = 10
		case layout == 2: // all differ
			priorities[i] = lowest + i
		case layout == 3: // all are equal
			priorities[i] = lowest + 1
		}
	}
	r.Shuffle(servers, func(i, j int) { priorities[i], priorities[j] = priorities[j], priorities[i] })
	return priorities
}

// prioritize makes what was drawn a healthy ensemble with production's settings and with priorities.
func (p *Params) prioritize(r Random, o *Options) {
	if o.Servers == 0 {
		p.servers = 3 + 2*r.Pick([]int{3, 1})
	}
	if o.Workload == "" {
		p.Workload = "ledger"
	}
	defaults := p.makeHealthy()
	p.contest, p.FaultPhase = true, contestEnd
	p.setPriorities(drawLayout(r, p.servers))
	p.SubmitUs, p.barrierUs = [...]int64{busyUs, 20 * second, idleUs}[r.Pick([]int{4, 1, 2})], 2*second
	if p.SubmitUs > busyUs {
		p.barrierUs, p.expiryTick = p.SubmitUs, 0
	}
	if r.Chance(0.3) && p.Workload != "server" {
		p.apply, p.applyUs, p.applyTimeoutTicks = strings.Repeat(string(applyAsync), p.servers), 10<<r.IntN(10), defaults.ApplyTimeoutTicks
	}
}

// contest is a run of the profile Priority: its one episode, which begins at contestStart, and the account that its checks
// (priority_check.go) keep.
type contest struct {
	sim  *Simulation
	rand Random

	displace    bool  // an operator has transferred leadership to any server shortly before
	roundTripUs int64 // of the links in scope, until the healing
	scope       scope // onLeader is the preferred server, whether it leads or not
	trouble     trouble
	diskUs      int64 // of a slow sync or a stall
	loneWrite   bool  // the lowest priority alone has the last write of the leader that fails

	preferred   *Server
	victim      *Server // of the trouble; nil: none yet
	recoveredAt int64   // since when the victim is healthy again; 0: it is not
	failedAt    int64   // when the leader was killed or frozen; 0: it was not, or has a successor
	split       bool    // the votes for that successor were
	repeated    bool    // see wasPreempted

	leader    *Server // of the latest term
	term      uint64
	electedAt int64
	changes   int             // of the leader since contestStart
	detours   int             // of those, away from a negative priority
	gaveWay   [maxServers]int // how often each server was followed by a higher priority
}

// trouble is what happens to the preferred server or to the leader.
type trouble int

const (
	noTrouble trouble = iota
	slowDisk
	stalledDisk
	flappingLinks
	leaderKilled
	leaderFrozen
)

func newContest(s *Simulation) *contest {
	r := newRandom(s.script.seed, streamPriority, 2)
	c := &contest{sim: s, rand: r, displace: r.Chance(0.5), trouble: trouble(r.Pick([]int{5, 2, 1, 2, 3, 3}))}
	fails := c.trouble == leaderKilled || c.trouble == leaderFrozen
	if c.trouble == noTrouble && r.Chance(0.85) || fails && r.Chance(0.3) {
		c.roundTripUs, c.scope = [...]int64{300, 1000}[r.IntN(2)]*millisecond, scope(r.IntN(3))
	}
	c.loneWrite = fails && r.Chance(0.5)
	switch c.trouble {
	case slowDisk:
		c.diskUs = [...]int64{500, 1500, 5000}[r.IntN(3)] * millisecond
	case stalledDisk:
		c.diskUs = r.Between(3, 18) * second
	}
	if s.Params.servers < 3 { // no majority would be left
		c.trouble = noTrouble
	}
	return c
}

// String tells what was drawn.
func (c *contest) String() string {
	return fmt.Sprintf("displaced %v; round trips of %d ms on %s; %s (%d ms); lone write %v",
		c.displace, c.roundTripUs/millisecond, [...]string{"all", "the preferred server", "another server"}[c.scope],
		[...]string{"no trouble", "slow disk", "stalled disk", "flapping links", "leader killed", "leader frozen"}[c.trouble], c.diskUs/millisecond, c.loneWrite)
}

func byPriority(a, b *Server) int { return a.priority - b.priority }

func (c *contest) schedule() {
	s := c.sim
	c.preferred = slices.MaxFunc(s.Servers, byPriority)
	if c.displace {
		s.After(displaceAt, func() {
			if v := s.Leader(); v != nil {
				v.Process.run(func() { v.Process.Node.TransferTo(uint16(1 + c.rand.IntN(len(s.Servers)))) })
			}
		})
	}
	s.After(contestStart, c.begin)
}

// begin starts the episode, and the checks.
func (c *contest) begin() {
	s, v := c.sim, c.preferred
	if s.Calm {
		return
	}
	if c.leader == nil {
		s.Fail("a healthy ensemble has no leader")
	}
	end := s.Params.FaultPhase
	for _, w := range [...][]*Server{s.Servers, {v}, {s.Servers[int(v.ID)%len(s.Servers)]}}[c.scope] {
		w.slow.lagUs, w.slow.lagUntil = c.roundTripUs/2, end
	}
	switch c.trouble {
	case slowDisk:
		c.victim, v.slow.syncUs, v.slow.syncUntil = v, c.diskUs, end-c.diskUs
		s.After(end-s.Now, c.diskRecovered)
	case stalledDisk:
		c.victim, v.slow.stallUntil = v, s.Now+c.diskUs
		s.After(c.diskUs, c.diskRecovered)
	case flappingLinks:
		c.victim = v
		c.flap(c.rand.Chance(0.5))
		s.After(end-s.Now, func() { c.recoveredAt = s.Now })
	case leaderKilled, leaderFrozen:
		s.After(c.rand.Between(4*second, 6*second), c.failLeader)
	}
	c.check()
}

// write submits one command, also in an idle ensemble.
func (c *contest) write(v *Server) {
	if p := v.Process; p != nil && c.sim.service == nil {
		p.run(func() { p.submit([][]byte{p.Machine().NextCommand(c.sim.newClient())}, nil) })
	}
}

// diskRecovered writes, because only a write shows that a disk is fast again.
func (c *contest) diskRecovered() {
	c.recoveredAt = c.sim.Now
	c.sim.After(100*millisecond, func() { c.write(c.victim) })
}

// flap cuts the victim off every few seconds. Its connections break, or else fall silent.
func (c *contest) flap(breaks bool) {
	s := c.sim
	if s.Calm {
		return
	}
	side := make([]bool, len(s.Servers)+1)
	side[c.victim.ID] = true
	links, down := s.between(side, true, true), c.rand.Between(1500*millisecond, 4*second)
	s.block(links, down)
	if breaks {
		for _, l := range links {
			l.breakUp()
		}
	}
	s.After(down+c.rand.Between(2*second, 6*second), func() { c.flap(breaks) })
}

// failLeader kills or freezes the leader, and brings it back later.
func (c *contest) failLeader() {
	s, v := c.sim, c.leader
	if s.Calm {
		return
	}
	var cut []*link
	if lowest := slices.MinFunc(s.Servers, byPriority); c.loneWrite && lowest != v {
		for _, l := range v.links {
			if l != nil && l.to != lowest {
				l.blocked++
				cut = append(cut, l)
			}
		}
		c.write(v)
	}
	s.After(50*millisecond, func() {
		down := c.rand.Between(8*second, 13*second)
		c.victim, c.failedAt = v, s.Now
		if c.trouble == leaderKilled {
			v.Kill()
		} else {
			v.Process.pause(down)
		}
		s.After(down, func() {
			s.unblock(cut)
			v.start()
			c.recoveredAt = s.Now
		})
	})
}
