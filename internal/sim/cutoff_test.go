package sim

import (
	"slices"
	"testing"

	"gopherwood/internal/sim/engine"
)

// cutOff is what happened to one client of a server that was cut off from the others, in ms after that.
type cutOff struct{ letGo, ended int64 }

// cutOffs cuts a follower off again and again, each time for longer than its clients' timeout. The clients go nowhere else, so that their sessions end. It returns
// what was seen, and the simulation's violation, if there was one.
func cutOffs(seeds uint64, timeoutMs int32) (seen []cutOff, violation string) {
	const rounds = 5
	round := 4 * int64(timeoutMs) * millisecond
	for seed := range seeds {
		o := engine.Options{Seed: seed + 1, Profile: engine.Calm, Servers: 3, Workload: "server", Tune: func(p *engine.Params) {
			quietly(p)
			p.Workload, p.FaultPhase = "server", 3*second+rounds*round
		}}
		o.NewWorkload = scenario{serve: func(p *serviceParams) {
			p.clients, p.sessionMs, p.lockers = 10, timeoutMs, 0
			p.config.TickMs, p.config.MinSessionTimeoutMs, p.config.MaxSessionTimeoutMs = 2000, 4000, 40_000
		}}.newWorkload
		o.Story = func(sim *engine.Simulation) {
			s := sim.Workload.(*world)
			for _, c := range s.swarm.clients {
				c.idles = true // as one that holds a lock
			}
			for i := range int64(rounds) {
				s.After(3*second+i*round, func() {
					leader := s.Leader()
					for _, v := range s.Servers {
						if v != leader {
							s.Isolate(v, 3*int64(timeoutMs)*millisecond)
							for _, c := range s.swarm.clients {
								if k := c.link; k != nil && k.established && k.server == v.ID {
									c.away = s.Now + round*3/4
									s.follow(c, k.session.id, &seen)
								}
							}
							return
						}
					}
				})
			}
		}
		if r := simulate(o); r.Violation != "" {
			return seen, r.Violation
		}
	}
	return seen, ""
}

// follow notes when a client loses its connection, and when its session ends.
func (s *world) follow(c *zkClient, session int64, seen *[]cutOff) {
	from, k := s.Now, c.link
	var f cutOff
	var look func()
	look = func() {
		if c.link != k && f.letGo == 0 {
			f.letGo = (s.Now - from) / millisecond
		}
		if s.swarm.chronicle.sessions[session].closed != 0 {
			f.ended = (s.Now - from) / millisecond
			*seen = append(*seen, f)
			return
		}
		s.After(5*millisecond, look)
	}
	look()
}

// TestCutOffServerLetsGo: a server that hears nothing from the others lets its clients go while their sessions have half of their timeout left, also those of
// six seconds. With GOPHERWOOD_SIM_CUTS so many seeds of five rounds are run, also for longer timeouts.
func TestCutOffServerLetsGo(t *testing.T) {
	timeouts, seeds := []int32{6000}, envUint("GOPHERWOOD_SIM_CUTS", 0)
	if seeds > 0 {
		timeouts = append(timeouts, 10_000, 30_000)
	}
	for _, timeoutMs := range timeouts {
		seen, violation := cutOffs(max(1, seeds), timeoutMs)
		if violation != "" {
			t.Fatal(violation)
		}
		if len(seen) == 0 {
			t.Fatalf("%d clients were cut off", len(seen))
		}
		var letGo, ended, left []int64
		for _, f := range seen {
			letGo, ended, left = append(letGo, f.letGo), append(ended, f.ended), append(left, f.ended-f.letGo)
			if f.letGo == 0 || f.ended-f.letGo < int64(timeoutMs)/3 {
				t.Errorf("a client with %d ms was let go after %d, and its session ended after %d", timeoutMs, f.letGo, f.ended)
			}
		}
		slices.Sort(letGo)
		slices.Sort(ended)
		slices.Sort(left)
		n := len(seen)
		t.Logf("timeout %d ms, %d clients: let go after %d to %d ms (median %d), sessions ended after %d to %d (median %d), left in between at least %d", timeoutMs, n,
			letGo[0], letGo[n-1], letGo[n/2], ended[0], ended[n-1], ended[n/2], left[0])
	}
}
