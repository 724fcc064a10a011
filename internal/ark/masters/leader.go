package masters

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/codec"
	"gopherwood/internal/ark/fleet"
	"gopherwood/internal/ark/placement"
	"gopherwood/internal/ark/wire"
	"gopherwood/replica"
)

// leader is what the master that leads knows and the others don't. It lasts for one term.
type leader struct {
	m     *Master
	term  *replica.Term
	began time.Time

	mu    sync.Mutex // what follows
	judge *fleet.Judge
	seen  map[uint16]*seen
	time  int64  // last told, in microseconds
	waits string // why there are no chains
}

// seen is what a storage server has said last.
type seen struct {
	at    time.Time
	disks []wire.Room
}

// lead does what only one master does, until the term is over.
func (m *Master) lead(term *replica.Term) {
	l := &leader{m: m, term: term, began: time.Now(), judge: fleet.NewJudge(Times, 0), seen: make(map[uint16]*seen)}
	m.state.mu.RLock()
	l.time = m.state.until
	m.state.mu.RUnlock()
	m.leads.Store(l)
	defer m.leads.Store(nil)
	var sweeps sync.WaitGroup
	defer sweeps.Wait()
	sweeps.Go(func() { l.sweep(term.Context()) })
	tick := time.NewTicker(decideEvery)
	defer tick.Stop()
	looked := time.Time{}
	for {
		l.decide()
		if time.Since(looked) >= lookEvery {
			looked = time.Now()
			l.extendClock()
			l.found()
			l.expire()
		}
		select {
		case <-tick.C:
		case <-term.Context().Done():
			return
		}
	}
}

// now is the time for the judge.
func (l *leader) now() int64 { return time.Since(l.began).Milliseconds() }

// propose gives a command, which is void when another master leads.
func (l *leader) propose(c *wire.Command) {
	c.Term = l.term.Number
	_ = l.m.r.Propose(codec.Append(nil, c), nil) // an error means that the replica stops
}

// call is propose, and returns what came of it.
func (l *leader) call(ctx context.Context, c *wire.Command) (*wire.Done, error) {
	c.Term = l.term.Number
	d, err := l.m.r.Do(ctx, codec.Append(nil, c))
	if err != nil {
		return nil, err
	}
	return d.(*wire.Done), nil
}

// decide changes chains whose members have come or gone.
func (l *leader) decide() {
	f, _ := l.m.state.now()
	var next []fleet.Chain
	l.mu.Lock()
	for i := range f.Chains {
		if c, changed := l.judge.Decide(l.now(), &f.Chains[i]); changed {
			next = append(next, c)
		}
	}
	l.mu.Unlock()
	for i := range next {
		l.m.cfg.Logger.Debug("a chain changes", "chain", next[i].ID, "version", next[i].Version, "members", next[i].Members)
		l.propose(&wire.Command{Do: wire.Turn, Chain: &next[i]})
	}
}

// hear takes what a storage server says, and returns which of its reports may be answered.
func (l *leader) hear(p *wire.Pulse) []bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen[p.Server] = &seen{time.Now(), p.Disks}
	heard := make([]bool, len(p.Reports))
	for i, r := range p.Reports {
		heard[i] = l.judge.Heard(l.now(), r)
	}
	return heard
}

// answer tells a server what its targets may do. ok is false while the leader has no right to tell the time yet.
func (l *leader) answer(p *wire.Pulse, heard []bool) (a *wire.Heard, ok bool) {
	f, _ := l.m.state.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	a = &wire.Heard{}
	if a.Time, ok = l.tell(); !ok {
		return nil, false
	}
	for i, r := range p.Reports {
		if !heard[i] || int(r.Target.Chain()) >= len(f.Chains) {
			continue
		}
		c := &f.Chains[r.Target.Chain()]
		if l.judge.Answers(c, r.Target) {
			if c.Version == r.Chain {
				a.Same = append(a.Same, r.Target)
			} else {
				a.Chains = append(a.Chains, *c)
			}
		}
		if slices.ContainsFunc(c.Members, l.isFull) {
			a.Full = append(a.Full, c.ID)
		}
	}
	return a, true
}

// isFull says whether a member's disk takes no more. l.mu is held.
func (l *leader) isFull(m fleet.Member) bool {
	s, disk := l.seen[m.Target.Slot().Server()], int(m.Target.Slot().Disk())
	return m.State <= fleet.Syncing && s != nil && disk < len(s.disks) && s.disks[disk].Full
}

// tell returns the masters' time, if it may be told. l.mu is held.
func (l *leader) tell() (int64, bool) {
	l.m.state.mu.RLock()
	until := l.m.state.until
	l.m.state.mu.RUnlock()
	now := max(time.Now().UnixMicro(), l.time+1)
	if now >= until {
		return 0, false
	}
	l.time = now
	return now, true
}

// extendClock has the masters agree on a later time.
func (l *leader) extendClock() {
	l.m.state.mu.RLock()
	until := l.m.state.until
	l.m.state.mu.RUnlock()
	l.mu.Lock()
	now := max(time.Now().UnixMicro(), l.time)
	l.mu.Unlock()
	if until-now < clockAhead.Microseconds()/2 {
		l.propose(&wire.Command{Do: wire.Clock, Until: now + clockAhead.Microseconds()})
	}
}

// found gives the file system an ID, and its first chains when all servers are there.
func (l *leader) found() {
	f, _ := l.m.state.now()
	if f.ID == 0 {
		l.propose(&wire.Command{Do: wire.Found, ID: rand.Uint64N(1<<63-1) + 1})
		return
	}
	if len(f.Tables) > 0 {
		return
	}
	want := l.m.cfg.Servers
	l.mu.Lock()
	l.waits = fmt.Sprintf("%d of the %d servers with disks have come", len(f.Servers), want)
	there := !slices.ContainsFunc(f.Servers, func(s fleet.Server) bool { return l.seen[s.ID] == nil })
	l.mu.Unlock()
	if len(f.Servers) < want || !there {
		return
	}
	if f.Level < fleet.MaxLevel && !slices.ContainsFunc(f.Servers, func(s fleet.Server) bool { return s.Level < fleet.MaxLevel }) {
		l.propose(&wire.Command{Do: wire.Upgrade, Level: fleet.MaxLevel})
	}
	ctx, cancel := context.WithTimeout(l.term.Context(), answerWait)
	defer cancel()
	var all [][]fleet.Slot
	for disk := range fleet.MaxDisks {
		all = append(all, l.chains(f.Servers, uint8(disk))...)
	}
	if d, err := l.call(ctx, &wire.Command{Do: wire.Table, Chains: all}); err == nil && d.Text == "" {
		l.m.cfg.Logger.Info("the file system has new chains", "chains", len(all), "copies", l.m.cfg.Copies)
	}
}

// chains spreads chains over the disks of all servers that have this place among theirs; nil if there are too few.
func (l *leader) chains(servers []fleet.Server, disk uint8) (chains [][]fleet.Slot) {
	var slots []fleet.Slot
	for _, s := range servers {
		if int(disk) < len(s.Disks) {
			slots = append(slots, fleet.SlotOf(s.ID, disk))
		}
	}
	if len(slots) < l.m.cfg.Copies {
		return nil
	}
	t, _, err := placement.New(len(slots), (l.m.cfg.ChainsPerDisk*len(slots)+l.m.cfg.Copies-1)/l.m.cfg.Copies, l.m.cfg.Copies, rand.New(rand.NewPCG(rand.Uint64(), 1)))
	if err != nil {
		l.m.cfg.Logger.Error("no chains can be made", "err", err)
		return nil
	}
	for _, c := range t {
		var one []fleet.Slot
		for _, d := range c {
			one = append(one, slots[d])
		}
		chains = append(chains, one)
	}
	return chains
}

// expire ends sessions that have been silent for too long.
func (l *leader) expire() {
	var over []uint64
	l.m.state.mu.RLock()
	for id, s := range l.m.state.sessions {
		if time.Since(time.UnixMilli(s.Seen)) > SessionTimeout && time.Since(l.began) > SessionTimeout {
			over = append(over, id)
		}
	}
	l.m.state.mu.RUnlock()
	for _, id := range over {
		l.m.cfg.Logger.Debug("a session has ended: nothing was heard of it", "session", id)
		l.propose(&wire.Command{Do: wire.End, ID: id})
	}
}

// status says how the file system is.
func (l *leader) status() *wire.Status {
	l.m.state.mu.RLock()
	s := &wire.Status{
		Leader: l.m.r.ServerID(), Fleet: l.m.state.fleet, Inodes: l.m.state.names.Names(), Sessions: len(l.m.state.sessions),
		Removed: len(l.m.state.names.Removed(0, sweepInodes)),
	}
	l.m.state.mu.RUnlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(s.Fleet.Tables) == 0 {
		s.Waits = l.waits
	}
	for _, one := range s.Fleet.Servers {
		seen := wire.Seen{AgoMs: -1}
		if o := l.seen[one.ID]; o != nil {
			seen = wire.Seen{AgoMs: time.Since(o.at).Milliseconds(), Disks: o.disks}
		}
		s.Seen = append(s.Seen, seen)
	}
	return s
}
