package engine

import (
	"fmt"

	"gopherwood/internal/engine/node"
)

// episode is the only fault of a run of the profile Degraded: disks or links are slow, or a clock is wrong, from
// EpisodeStart until the end of the fault phase. All timeouts are production's, and progress is checked meanwhile.
type episode struct {
	syncUs, stallUs, roundTripUs int64
	rate                         int64 // bytes per second
	clockMs                      int64 // by which a clock is wrong
	scope                        scope
	kill                         bool // the leader is killed, and stays down
	sessionMs                    int32

	term     uint64          // at the start
	killedAt int64           // 0: not yet
	lost     int             // connections that clients had lost at the start
	waits    map[uint16]wait // by server; looked up only
}

// scope says which servers an episode hits.
type scope int

const (
	onAll scope = iota
	onLeader
	onFollower
)

// wait is since when a server has been waiting for the command after a given one.
type wait struct {
	done  uint64
	since int64
}

func drawEpisode(seed uint64, servers int) *episode {
	r := newRandom(seed, StreamSlowness, 1)
	e := &episode{scope: scope(r.Pick([]int{3, 1, 1})), kill: r.Chance(0.4), sessionMs: int32(r.Pick([]int{1, 0, 1})+1) * 10_000, waits: map[uint16]wait{}}
	switch r.Pick([]int{6, 4, 4, 1, 2}) {
	case 0:
		e.syncUs = [...]int64{500, 1500, 5000}[r.IntN(3)] * millisecond
	case 1:
		e.stallUs = [...]int64{13, 60}[r.IntN(2)] * second
	case 2:
		e.roundTripUs = [...]int64{300, 1000}[r.IntN(2)] * millisecond
	case 3:
		e.rate, e.kill = narrowRate, false
	default:
		e.clockMs, e.scope = [...]int64{8 * hourMs, -8 * hourMs, 365 * 24 * hourMs}[r.IntN(3)], max(e.scope, onLeader)
	}
	if servers == 1 {
		e.scope, e.kill, e.clockMs = onAll, false, 0
	}
	return e
}

// String tells what was drawn.
func (e *episode) String() string {
	return fmt.Sprintf("on %s: syncs of %d ms, a stall of %d s, round trips of %d ms, %d B/s, a clock off by %d h; leader killed %v",
		[...]string{"all", "the leader", "a follower"}[e.scope], e.syncUs/millisecond, e.stallUs/second, e.roundTripUs/millisecond, e.rate, e.clockMs/hourMs, e.kill)
}

// EpisodeSessionMs returns the timeout of the clients' sessions in the profile Degraded.
func (s *Simulation) EpisodeSessionMs() int32 { return s.episode.sessionMs }

// makeHealthy gives the ensemble production's settings, which it returns, and takes all faults away.
func (p *Params) makeHealthy() (defaults node.Config) {
	defaults.SetDefaults()
	p.TickUs, p.ElectionTicks, p.HeartbeatTicks, p.inflight = defaults.TickUs, defaults.ElectionTicks, defaults.HeartbeatTicks, defaults.Inflight
	p.Observers, p.weights = 0, [faultKinds]int{}
	p.Lossy, p.loss, p.dup, p.refuse, p.Stall = false, 0, 0, 0, 0
	p.DelayUs, p.SyncUs, p.KeepBytes = min(p.DelayUs, millisecond), min(p.SyncUs, 2*millisecond), defaults.KeepBytes
	p.SnapshotBytes, p.Bulk = defaults.SnapshotBytes, false
	return defaults
}

// degrade makes what was drawn a healthy ensemble with production's settings.
func (p *Params) degrade(r Random, o *Options) {
	if o.Servers == 0 {
		p.servers = 1 + 2*r.Pick([]int{1, 7, 2})
	}
	p.makeHealthy()
	p.Degraded, p.SubmitUs, p.barrierUs = true, 300*millisecond, 300*millisecond
	e := drawEpisode(o.Seed, p.servers)
	p.FaultPhase = EpisodeStart + max(e.stallUs+10*second, 12*e.syncUs, 25*second)
	if o.Workload == "" {
		p.Workload = "server"
	}
	if e.rate > 0 {
		p.Workload = "ledger" // for its long commands
		if r.Chance(0.7) {
			p.barrierUs = idleUs // the heartbeats that confirm reads overtake them, and would hide that the others are held up
		}
	}
}

// begin starts the fault, and the checks.
func (e *episode) begin(s *Simulation) {
	leader := s.Leader()
	if leader == nil {
		s.Fail("a healthy ensemble has no leader")
	}
	victims := [...][]*Server{s.Servers, {leader}, {s.Servers[int(leader.ID)%len(s.Servers)]}}[e.scope]
	end := s.Params.FaultPhase
	for _, v := range victims {
		v.slow = slowdown{syncUs: e.syncUs, syncUntil: end, stallUntil: s.Now + e.stallUs, lagUs: e.roundTripUs / 2, lagUntil: end}
		v.stepClock(e.clockMs, end-s.Now)
		if e.rate > 0 {
			v.slow.rate, v.slow.rateUntil = e.rate, end
		}
	}
	e.term = leader.Process.Lead.Term
	if s.service != nil {
		e.lost, _ = s.service.Losses()
	}
	if p := victims[0].Process; e.rate > 0 && s.Params.Workload == "ledger" {
		p.run(func() {
			p.submit([][]byte{append(ledgerCommand(s, s.newClient()), make([]byte, floodCommandBytes)...)}, nil)
		})
	}
	if e.kill {
		s.After(newRandom(s.script.seed, StreamSlowness, 2).Between(0, 6*second), func() {
			if v := s.Leader(); v != nil {
				v.Kill()
				e.killedAt = s.Now
			}
		})
	}
	e.check(s)
}

// slowsQuorum reports whether no majority can avoid the slow servers now.
func (e *episode) slowsQuorum(s *Simulation) bool {
	return e.scope == onAll || e.killedAt != 0 && len(s.Servers) == 3
}

// allowedUs is how long a request may have waited by now: for a commit, and after a kill also for an election.
func (e *episode) allowedUs(s *Simulation, since int64) int64 {
	step := e.roundTripUs
	allowed := 2*second + 3*step // the transfer of leadership from a stalled disk takes one of these seconds
	if e.slowsQuorum(s) {
		step += e.syncUs
		allowed += 2*e.syncUs + max(0, EpisodeStart+e.stallUs-since)
	}
	if e.rate > 0 {
		allowed += 3 * floodCommandBytes * second / e.rate
	}
	if e.killedAt != 0 && since < e.killedAt+2*second+electionWrites*step+e.stallUs {
		allowed += 2*second + electionWrites*step
	}
	return allowed
}

// check fails the run if the fault does more than slow the servers down.
func (e *episode) check(s *Simulation) {
	if s.Calm {
		return
	}
	s.After(100*millisecond, func() { e.check(s) })
	for _, v := range s.Servers {
		if v.Process != nil {
			e.checkServer(v.Process)
		}
	}
	if s.service == nil {
		return
	}
	connections, sessions := s.service.Losses()
	// A client leaves a server that has not answered for two thirds of its timeout, and a server lets go of its clients
	// during a long election.
	patient := !e.slowsQuorum(s) || 3*(4*e.syncUs+e.stallUs) < 2*int64(e.sessionMs)*millisecond
	if connections > e.lost && !e.kill && patient {
		s.Fail("a client has lost its connection")
	}
	if sessions > 0 {
		s.Fail("a client has lost its session")
	}
}

func (e *episode) checkServer(p *Process) {
	s, id := p.sim, p.Server.ID
	w, known := e.waits[id]
	if !known || p.done != w.done || p.done == p.seq {
		w = wait{p.done, s.Now}
		e.waits[id] = w
	}
	if s.Now-w.since > e.allowedUs(s, w.since) {
		s.Fail("server %d has been waiting for a command for %d ms", id, (s.Now-w.since)/millisecond)
	}
	for _, since := range p.questions { // any order
		if s.Now-since > e.allowedUs(s, since) {
			s.Fail("server %d has been waiting for a barrier for too long", id)
		}
	}
	st := p.Node.Status()
	if yields := e.scope == onLeader && e.syncUs+e.stallUs > 0; st.Leadership.Term != e.term && e.killedAt == 0 && !yields {
		s.Fail("server %d is in term %d, although the leader of term %d is no worse than the others", id, st.Leadership.Term, e.term)
	}
	if int64(p.Node.OutpacedTicks())*s.Params.TickUs > second && e.scope == onAll {
		s.Fail("server %d takes the others' disks for faster, although all are equally slow", id)
	}
	if off := st.TimeMs - (startMs + s.Now/millisecond); off > maxStampErrorMs || p.done != p.seq && off < -hourMs {
		s.Fail("the log's time is off by %d ms", off)
	}
}
