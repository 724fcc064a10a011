package sim

import (
	"testing"

	"gopherwood/internal/sim/engine"
)

// held is what happened to those who had the lock when something went wrong.
type held struct{ lost, taken int } // sessions that ended, and locks that were taken

// heldThrough has something go wrong for the client that has the lock, again and again, so that its session ends while it knows of nothing: its server is cut off
// from the others and still answers it; or an answer is late, and nothing that it sends gets through any more. The others want the lock.
func heldThrough(seeds uint64) (h held, violation string) {
	const (
		rounds    = 6
		timeoutMs = 4000
		timeout   = timeoutMs * millisecond
		round     = 4 * timeout
	)
	for seed := range seeds {
		o := engine.Options{Seed: seed + 1, Profile: engine.Calm, Servers: 3, Workload: "server", Tune: func(p *engine.Params) {
			quietly(p)
			p.Workload, p.FaultPhase = "server", 3*second+rounds*round
		}}
		o.NewWorkload = scenario{serve: func(p *serviceParams) {
			p.clients, p.sessionMs, p.lockers, p.holdUs = 6, timeoutMs, 1, 10*timeout
			p.config.TickMs, p.config.MinSessionTimeoutMs, p.config.MaxSessionTimeoutMs = 500, 1000, 40_000
		}}.newWorkload
		o.Story = func(sim *engine.Simulation) {
			s := sim.Workload.(*world)
			for _, c := range s.swarm.clients {
				c.idles = true
			}
			for i := range int64(rounds) {
				s.After(3*second+i*round+s.FaultRand().Between(0, timeout), func() {
					for _, c := range s.swarm.clients {
						if k := c.link; c.lock.has && k != nil && k.established {
							c.away = s.Now + round*3/4
							if i%2 == 0 {
								s.Isolate(s.Servers[k.server-1], 3*timeout)
							} else {
								k.line.down.still = s.Now + s.FaultRand().Between(timeout/3, timeout*3/5)
								// after the next question
								s.After(timeout/10, func() { k.line.up.still = s.Now + 3*timeout })
							}
							return
						}
					}
				})
			}
		}
		r := simulate(o)
		if r.Violation != "" {
			return h, r.Violation
		}
		h.lost, h.taken = h.lost+swarmStatsOf(r).Expired, h.taken+swarmStatsOf(r).Locks
	}
	return h, ""
}

// TestHeld: nobody thinks that he has a lock which another one has. With GOPHERWOOD_SIM_HELD so many seeds of six rounds are run.
func TestHeld(t *testing.T) {
	seeds := max(2, envUint("GOPHERWOOD_SIM_HELD", 0))
	h, violation := heldThrough(seeds)
	if violation != "" {
		t.Fatal(violation)
	}
	t.Logf("%d seeds: %d sessions were lost, and the lock was taken %d times", seeds, h.lost, h.taken)
	if h.lost < int(seeds) || h.taken < int(2*seeds) {
		t.Error("too little happens")
	}
}
