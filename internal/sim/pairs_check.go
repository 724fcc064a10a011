package sim

import (
	"math"

	"gopherwood/internal/coord/admin/adminserver"
	expiry "gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/sim/engine"
	"gopherwood/zk"
)

// pairRun runs a FaultPair, and compares the service that clients get with what the faults leave possible.
type pairRun struct {
	sim      *world
	faults   *engine.FaultPair
	voters   []*engine.Server
	monitors []*monitor  // one for each server
	dead     []*zkClient // likewise; they die shortly before the first fault

	leader    *engine.Server // of the highest term so far
	term      uint64
	electedAt map[uint64]int64 // by term; looked up only

	majoritySince int64 // since when some voter could lead
	diskBlockedAt int64 // when some disk last took no writes
	stableSince   int64 // since when the leader has led, with a majority that no fault touches
}

// monitor is a client that keeps writing through one server, and a load balancer that polls that server's /readyz.
type monitor struct {
	server  *engine.Server
	client  *zkClient
	link    *zkLink // the client's, at the last check
	wroteAt int64   // when a write last succeeded
	ready   func() (bool, string)
	process *engine.Process // that ready belongs to

	sparedSince  int64 // since when no fault has touched the server or its links
	readySince   int64 // since when it has been ready without interruption
	unreadySince int64 // since when it has been unready although writes succeed steadily
}

func newPairRun(s *world) *pairRun {
	return &pairRun{sim: s, faults: s.NewFaultPair(), electedAt: map[uint64]int64{}}
}

// schedule adds the clients, and schedules the faults and the checks.
func (r *pairRun) schedule() {
	s := r.sim
	r.voters = s.Servers[:len(s.Servers)-s.Params.Observers]
	for _, v := range s.Servers {
		m := &monitor{server: v, client: s.swarm.addClientOf(v)}
		m.client.lock.on = false
		r.monitors = append(r.monitors, m)
		r.dead = append(r.dead, s.swarm.addClientOf(v))
		s.After(s.zkRand.Between(0, monitorWriteUs), m.write)
	}
	s.After(deathAt, func() {
		for _, c := range r.dead {
			c.die()
		}
	})
	s.After(engine.EpisodeStart, r.begin)
}

func (r *pairRun) begin() {
	s := r.sim
	r.findLeader()
	if r.leader == nil {
		s.Fail("a healthy ensemble has no leader")
	}
	r.stableSince = s.Now - engine.RecoverWithin
	for _, m := range r.monitors {
		m.link, m.sparedSince = m.client.link, r.stableSince
	}
	r.faults.Schedule(s.Simulation, func() *engine.Server { return r.leader })
	r.check()
}

func (r *pairRun) check() {
	s := r.sim
	if s.Calm {
		return
	}
	s.After(pairCheckUs, r.check)
	active := r.faults.Active(s.Now)
	if !active.LeavesMajority(r.voters) {
		r.majoritySince = s.Now
	}
	if active.BlocksDisk() {
		r.diskBlockedAt = s.Now
	}
	r.checkLeader(active)
	for _, m := range r.monitors {
		if !active.Spares(m.server) {
			m.sparedSince = s.Now
		}
		m.checkReadiness(r.diskBlockedAt)
		r.checkConnection(m)
		r.checkWrites(m, active)
	}
	r.checkMajority()
	r.checkDeadSessions()
}

// findLeader notes a new leader.
func (r *pairRun) findLeader() {
	for _, v := range r.sim.Servers {
		if p := v.Process; p != nil && p.Lead.Mine && p.Lead.Term > r.term {
			r.leader, r.term, r.stableSince = v, p.Lead.Term, r.sim.Now
			r.electedAt[r.term] = r.sim.Now
		}
	}
}

// checkLeader fails if a leader is deposed although the faults leave it a majority.
func (r *pairRun) checkLeader(active engine.ActiveFaults) {
	s, p := r.sim, r.leader.Process
	if !active.ReachesMajority(r.leader, r.voters) {
		r.stableSince = s.Now
	}
	if p == nil || !p.Lead.Mine || p.Lead.Term != r.term {
		if s.Now-r.stableSince >= engine.RecoverWithin {
			s.Fail("server %d has stopped leading in term %d, although it reaches a majority", r.leader.ID, r.term)
		}
		r.stableSince = s.Now
	}
	r.findLeader()
}

// checkConnection fails if a fault elsewhere costs a client its connection, although the leader is stable.
func (r *pairRun) checkConnection(m *monitor) {
	if m.link != m.client.link && r.sim.Now-max(r.stableSince, m.sparedSince) >= engine.RecoverWithin {
		r.sim.Fail("server %d has lost its client, although it reaches a stable leader", m.server.ID)
	}
	m.link = m.client.link
}

// checkWrites fails if a server that no fault touches, or no longer, completes no writes although a majority works.
func (r *pairRun) checkWrites(m *monitor, active engine.ActiveFaults) {
	s := r.sim
	if s.Now-max(m.wroteAt, m.sparedSince, r.majoritySince) <= engine.RecoverWithin {
		return
	}
	if len(active) == 0 {
		s.Fail("server %d still completes no writes %d ms after the faults", m.server.ID,
			(s.Now-r.faults.End())/millisecond)
	}
	s.Fail("server %d has completed no write for %d ms, although it reaches a working majority", m.server.ID,
		(s.Now-m.wroteAt)/millisecond)
}

// checkMajority fails if fewer voters complete writes than could. It covers those that have a broken link.
func (r *pairRun) checkMajority() {
	serving := 0
	for _, m := range r.monitors[:len(r.voters)] {
		if r.sim.Now-max(m.wroteAt, r.majoritySince) <= engine.RecoverWithin {
			serving++
		}
	}
	if serving <= len(r.voters)/2 {
		r.sim.Fail("only %d of %d voters complete writes, although a majority works", serving, len(r.voters))
	}
}

// checkDeadSessions fails if a dead client's session outlasts two timeouts under one leader: its own, and one for the
// silence of its server. Each is rounded up to a tick.
func (r *pairRun) checkDeadSessions() {
	s := r.sim
	const allowed = 2*(engine.PairSessionMs+expiry.DefaultTickMs)*millisecond + second
	for _, c := range r.dead {
		if s.swarm.chronicle.sessions[c.session.id].closed == 0 && s.Now-max(deathAt, r.stableSince) > allowed {
			s.Fail("session %x of server %d has outlived its client by %d ms", c.session.id, c.home.ID,
				(s.Now-deathAt)/millisecond)
		}
	}
}

// checkExpiry fails if the leader of a term expires a session without having granted it a full timeout.
func (r *pairRun) checkExpiry(session int64, term uint64) {
	at, known := r.electedAt[term]
	if led := r.sim.Now - at; known && at > engine.EpisodeStart && led < engine.PairSessionMs*millisecond-2*pairCheckUs {
		r.sim.Fail("session %x expires only %d ms after an election", session, led/millisecond)
	}
}

// write sends the next write, unless one is under way.
func (m *monitor) write() {
	s, k := m.client.sim, m.client.link
	if s.Calm {
		return
	}
	s.After(monitorWriteUs, m.write)
	switch {
	case k == nil:
	case k.line.svc == nil && m.server.Process != nil: // a machine that has rebooted resets the connection
		m.client.drop("is reset")
	case k.established && len(k.calls) == 0:
		k.single(&tree.Op{Code: zk.OpSetData, Path: "/", Data: m.client.something(), Version: -1}, m.written)
	}
}

func (m *monitor) written(reply *zkReply) {
	now := m.client.sim.Now
	if reply.code != zk.OK {
		return
	}
	if now-m.wroteAt > 2*monitorWriteUs {
		m.unreadySince = now
	}
	m.wroteAt = now
}

// checkReadiness fails if /readyz disagrees with what the client sees, for longer than it takes to notice a change.
func (m *monitor) checkReadiness(diskBlockedAt int64) {
	s, id := m.client.sim, m.server.ID
	ready, reason := m.pollReadiness()
	if p := m.server.Process; p != nil && p.NoSpace {
		m.unreadySince = s.Now // a full disk is reported at once, although the other disks store its writes for a while
	}
	if !ready {
		m.readySince = s.Now
		if m.wroteAt-m.unreadySince > unreadyWithin {
			s.Fail("server %d completes writes steadily, but is not ready: %s", id, reason)
		}
		return
	}
	m.unreadySince = s.Now
	idleSince, allowed := max(m.readySince, m.wroteAt), idleReadyUs
	if diskBlockedAt >= idleSince {
		allowed = stalledReadyUs
	}
	if idle := s.Now - idleSince; idle > allowed {
		s.Fail("server %d has been ready for %d ms without completing a write", id, idle/millisecond)
	}
}

// pollReadiness asks the code behind /readyz.
func (m *monitor) pollReadiness() (ready bool, reason string) {
	p := m.server.Process
	if p == nil || p.Paused || p.Node == nil {
		return false, "it does not answer"
	}
	sv, status := serviceOf(p), p.Node.Status()
	if m.process != p {
		m.process, m.ready = p, adminserver.New(adminserver.Config{}, sv.srv).Ready
	}
	sv.status.Blocked, sv.status.Stalled, sv.status.DiskFull = status.Blocked, status.Stalled, p.NoSpace
	sv.status.CommitWaitMs = status.CommitWaitMs
	return m.ready()
}

// addClientOf adds a client that knows only one server, and sends no random requests.
func (w *swarm) addClientOf(v *engine.Server) *zkClient {
	c := newZKClient(w.sim, len(w.clients)+1)
	c.home, c.idles = v, true
	w.clients = append(w.clients, c)
	return c
}

// die ends a client for good, without closing its session. Its server may or may not see the connection close.
func (c *zkClient) die() {
	if c.link == nil || !c.link.established {
		c.sim.Fail("client %d of a healthy ensemble has no connection", c.id)
	}
	if l := c.link.line; c.sim.zkRand.Chance(0.5) {
		l.cut = true
		l.down.window = 0 // on a connection that is no socket, the server takes a finished write for a sign of life
	}
	c.away, c.lock.has = math.MaxInt64, false
	c.drop("dies")
}

func (c *zkClient) isDead() bool { return c.away == math.MaxInt64 }
