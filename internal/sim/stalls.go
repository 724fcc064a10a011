package sim

import (
	"reflect"
	"runtime"
	"strings"
	"time"

	front "gopherwood/internal/coord/server"
	"gopherwood/internal/sim/engine"
)

// role is a set of kinds of a server's goroutines.
type role uint

const (
	roleHousekeeper role = 1 << iota
	roleChores
	roleRenewer
	roleReader
	roleFlusher
	roleWriter
	roleOther // the short-lived ones, such as those that close a socket
	roleLoop
	roleLogWriter

	roleCount = iota
)

// roleOf tells a task's role by the name of its function. TestStalls fails if a role is no longer recognized.
func roleOf(f func()) role {
	name := runtime.FuncForPC(reflect.ValueOf(f).Pointer()).Name()
	parts := []string{"runHousekeeper", "runChores", "renewals).request", "conn).serve", "Server).flush", "flushNow"}
	for i, part := range parts {
		if strings.Contains(name, part) {
			return 1 << i
		}
	}
	return roleOther
}

// stall stops some of a process's goroutines while the others go on.
type stall struct {
	roles role
	until int64
	skip  int // stall points to pass first, so that a goroutine also stops in the middle of its work
}

// stallEach gives the clients long-held locks and no troubles of their own. Short ticks leave an expiry little slack.
func (p *serviceParams) stallEach() {
	p.config = front.Config{
		TickMs: p.config.TickMs, MinSessionTimeoutMs: stallSessionMs, MaxSessionTimeoutMs: stallSessionMs,
		MaxOutstanding: front.DefaultMaxOutstanding, MaxOutBytes: front.DefaultMaxOutBytes,
	}
	p.clients, p.sessionMs, p.lockers, p.holdUs = max(p.clients, 4), stallSessionMs, 0.7, engine.StallTurnUs
	p.trouble, p.actUs, p.burst, p.window = 0, 2*second, min(p.burst, 2), 1<<20
}

// scheduleStalls stalls each role in turn, then all that report or close, and then random sets of them. The victim is
// mostly the server of the lock's holder.
func (s *world) scheduleStalls() {
	r := s.NewRandom(engine.StreamSlowness, 4)
	for _, c := range s.swarm.clients {
		c.idles = r.Chance(0.5)
	}
	for i, turn := range r.Perm(engine.StallTurns) {
		roles := role(1) << turn
		if turn == roleCount {
			roles = roleHousekeeper | roleRenewer | roleOther
		} else if turn > roleCount {
			roles = role(r.IntN(1 << roleCount))
		}
		s.After(engine.EpisodeStart+int64(i)*engine.StallTurnUs+r.Between(0, second), func() {
			victim := s.Servers[r.IntN(len(s.Servers))]
			for _, c := range s.swarm.clients {
				if c.lock.holds() && r.Chance(0.8) {
					victim = s.Servers[c.link.server-1]
				}
			}
			us := r.Between(stallSessionMs*millisecond*5/4, engine.StallTurnUs-second)
			serviceOf(victim.Process).tasks.beginStall(stall{roles: roles, until: s.Now + us, skip: r.IntN(8)})
		})
	}
}

func (ts *tasks) beginStall(st stall) {
	s, p := ts.sim, ts.p
	s.Log(p.Server.ID, "has the goroutines %b stalled for %d ms",
		uint64(st.roles), uint64((st.until-s.Now)/millisecond), 0)
	ts.stall, s.TroubleAt = st, st.until
	s.stalledRoles |= st.roles & (roleLoop | roleLogWriter)
	if st.roles&roleLogWriter != 0 {
		p.StallLogWriter(st.until)
	}
	if st.roles&roleLoop != 0 {
		p.StallLoop(st.until)
	}
}

// stallPoint stops the running task if its role is stalled. Tasks pass one when they start, when they have waited, and
// when they call the replica.
func (ts *tasks) stallPoint() {
	s, st := ts.sim, &ts.stall
	if s.running == nil || ts.closing || s.Now >= st.until || s.running.role&st.roles == 0 {
		return
	}
	if st.skip--; st.skip < 0 {
		s.stalledRoles |= s.running.role
		ts.Park(new(int), time.Duration(st.until-s.Now)*time.Microsecond)
	}
}

// trustsConnection reports whether a client with an exact timer would still regard its session as connected.
func (c *zkClient) trustsConnection() bool {
	k := c.link
	return k != nil && k.established && k.session.closing == nil && c.sim.Now-k.lastHeard <= c.timeout()*2/3
}
