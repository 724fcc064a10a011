package rebalance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
)

const gib = 1 << 30

// servers adds servers with one disk for each capacity, in GiB.
func (c *Cluster) servers(n int, rack string, capacities ...uint64) {
	id := uint16(0)
	if len(c.Disks) > 0 {
		id = c.Disks[len(c.Disks)-1].Slot.Server()
	}
	for s := range uint16(n) {
		for i, size := range capacities {
			c.Disks = append(c.Disks, Disk{Slot: topology.SlotOf(id+s+1, uint8(i)), Rack: rack, Capacity: size * gib, Free: int64(size * gib), Up: true})
		}
	}
}

func (c *Cluster) fill(t testing.TB, chains int, size func() int64) {
	t.Helper()
	placed := Place(c.Disks, chains, c.Copies)
	if placed == nil {
		t.Fatal("the chains have no place")
	}
	for _, disks := range placed {
		c.Chains = append(c.Chains, Chain{Disks: disks, Bytes: size(), Serving: c.Copies, Healthy: true})
	}
}

func equal() int64 { return gib }

func (c *Cluster) leave(why topology.Reason, servers ...uint16) {
	for i := range c.Disks {
		if d := &c.Disks[i]; slices.Contains(servers, d.Slot.Server()) {
			d.Leave, d.Up = why, why != topology.Heal
		}
	}
}

// apply makes moves, none of which may put two replicas on a server, and returns their bytes.
func (c *Cluster) apply(t testing.TB, moves []Move) (bytes int64) {
	t.Helper()
	for _, m := range moves {
		ch := &c.Chains[m.Chain]
		if m.From != 0 && !slices.Contains(ch.Disks, m.From) {
			t.Fatalf("%+v: the chain is on %v", m, ch.Disks)
		}
		ch.Disks = slices.DeleteFunc(slices.Clone(ch.Disks), func(s topology.Slot) bool { return s == m.From })
		if m.To == 0 {
			continue
		}
		if slices.ContainsFunc(ch.Disks, func(s topology.Slot) bool { return s.Server() == m.To.Server() }) {
			t.Fatalf("%+v: the chain is on %v", m, ch.Disks)
		}
		ch.Disks, bytes = append(ch.Disks, m.To), bytes+m.Bytes
	}
	return bytes
}

// settle makes a few moves of each plan, as the leader does, until none is left.
func (c *Cluster) settle(t testing.TB, atOnce int) (bytes int64) {
	t.Helper()
	for range 10 * len(c.Chains) {
		p := Make(*c)
		if len(p.Moves) == 0 {
			return bytes
		}
		bytes += c.apply(t, p.Moves[:min(atOnce, len(p.Moves))])
	}
	t.Fatal("the moves don't end")
	return 0
}

func (c *Cluster) usage() (replicas map[topology.Slot]int, bytes map[topology.Slot]int64) {
	replicas, bytes = make(map[topology.Slot]int), make(map[topology.Slot]int64)
	for _, ch := range c.Chains {
		for _, s := range ch.Disks {
			replicas[s]++
			bytes[s] += ch.Bytes
		}
	}
	return replicas, bytes
}

// spread is the difference between the fullest and the emptiest disk, relative to the mean.
func (c *Cluster) spread() float64 {
	_, bytes := c.usage()
	var shares []float64
	var sum float64
	for _, d := range c.Disks {
		if d.Leave == 0 {
			shares = append(shares, float64(bytes[d.Slot])/float64(d.Capacity))
			sum += shares[len(shares)-1]
		}
	}
	return (slices.Max(shares) - slices.Min(shares)) / (sum / float64(len(shares)))
}

func TestThreeToSixToFour(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 0))
		c := Cluster{Copies: 3, Balance: true}
		c.servers(3, "", 100)
		var total int64
		c.fill(t, 24, func() int64 {
			n := 24<<20 + r.Int64N(16<<20)
			total += 3 * n
			return n
		})
		c.servers(3, "", 100)
		if moved := c.settle(t, 4); float64(moved) > 1.1*float64(total)/2 || c.spread() > 0.1 {
			t.Errorf("seed %d: growing has moved %d bytes of %d, and left a spread of %.2f", seed, moved, total, c.spread())
		}
		_, before := c.usage()
		least := before[topology.SlotOf(5, 0)] + before[topology.SlotOf(6, 0)]
		c.leave(topology.Drain, 5, 6)
		if moved := c.settle(t, 4); float64(moved) > 1.1*float64(least) || c.spread() > 0.1 {
			t.Errorf("seed %d: draining %d bytes has moved %d, and left a spread of %.2f", seed, least, moved, c.spread())
		}
	}
}

func TestSharesFollowCapacity(t *testing.T) {
	c := Cluster{Copies: 3, Balance: true}
	c.servers(3, "", 1000)
	c.fill(t, 240, equal)
	c.servers(2, "", 500, 250)
	c.servers(2, "", 1500)
	if c.settle(t, 1000); c.spread() > 0.1 {
		replicas, _ := c.usage()
		t.Errorf("the spread is %.2f: %v", c.spread(), replicas)
	}
}

func TestANewDiskOfAnOldServer(t *testing.T) {
	c := Cluster{Copies: 3, Balance: true}
	c.servers(3, "", 100)
	c.fill(t, 24, equal)
	c.Disks = append(c.Disks, Disk{Slot: topology.SlotOf(1, 1), Capacity: 200 * gib, Free: 200 * gib, Up: true})
	c.settle(t, 4)
	if replicas, _ := c.usage(); replicas[topology.SlotOf(1, 1)] != 16 || replicas[topology.SlotOf(2, 0)] != 24 {
		t.Errorf("%v", replicas)
	}
}

// A new disk gets data, not only the chains that happen to be empty.
func TestFewChainsHaveData(t *testing.T) {
	c := Cluster{Copies: 3, Balance: true}
	c.servers(3, "", 100)
	c.fill(t, 24, func() int64 { return 0 })
	for i := range 8 {
		c.Chains[i].Bytes = 4 << 20
	}
	c.servers(1, "", 100)
	c.settle(t, 4)
	if replicas, bytes := c.usage(); replicas[topology.SlotOf(4, 0)] != 18 || c.spread() > 0.35 {
		t.Errorf("%v, %v", replicas, bytes)
	}
}

// A few small files must not decide where the data that follow them go.
func TestNearlyEmptyDisksGetTheirShareOfReplicas(t *testing.T) {
	c := Cluster{Copies: 1, Balance: true}
	c.servers(1, "", 200, 300)
	small, large := c.Disks[0].Slot, c.Disks[1].Slot
	for range 6 {
		c.Chains = append(c.Chains,
			Chain{Disks: []topology.Slot{small}, Bytes: 20 << 10, Serving: 1, Healthy: true},
			Chain{Disks: []topology.Slot{large}, Bytes: 80 << 10, Serving: 1, Healthy: true})
	}
	c.settle(t, 4)
	if replicas, _ := c.usage(); replicas[small] != 5 || replicas[large] != 7 {
		t.Errorf("%v", replicas)
	}
}

func TestBytesAloneMoveOnlyWhenFarApart(t *testing.T) {
	for size, want := range map[int64]bool{1 << 20: false, gib: true} {
		c := Cluster{Copies: 1, Balance: true}
		c.servers(2, "", 100)
		c.fill(t, 48, func() int64 { return 0 })
		for i := range c.Chains {
			if c.Chains[i].Disks[0].Server() == 1 {
				c.Chains[i].Bytes = size
			}
		}
		if moved := c.settle(t, 4); moved > 0 != want || want && c.spread() > 0.2 {
			t.Errorf("chains of %d bytes: %d moved, and the spread is %.2f", size, moved, c.spread())
		}
	}
}

func TestRebalancingLeavesRoomForWrites(t *testing.T) {
	c := Cluster{Copies: 3, Balance: true}
	c.servers(3, "", 100)
	c.fill(t, 24, equal)
	c.servers(1, "", 100)
	c.Disks[3].Free = 10 * gib
	if p := Make(c); len(p.Moves) != 4 {
		t.Errorf("%+v", p)
	}
}

func TestRacks(t *testing.T) {
	c := Cluster{Copies: 3, Balance: true}
	c.servers(4, "a", 100)
	c.fill(t, 32, equal)
	for i, rack := range []string{"b", "c"} {
		c.servers(1+i, rack, 100)
		c.settle(t, 4)
		for _, ch := range c.Chains {
			racks := make(map[string]bool)
			for _, s := range ch.Disks {
				racks[c.Disks[s.Server()-1].Rack] = true
			}
			if len(racks) != i+2 {
				t.Fatalf("with %d racks a chain is in %v", i+2, racks)
			}
		}
	}
	c.leave(topology.Heal, 5) // redundancy comes before racks
	if p := Make(c); len(p.Stuck) > 0 || len(p.Moves) < 32 {
		t.Errorf("without a rack: %d moves, and %v", len(p.Moves), p.Stuck)
	}
}

func TestMostEndangeredFirst(t *testing.T) {
	c := Cluster{Copies: 3, Balance: true}
	c.servers(7, "", 100)
	c.fill(t, 56, equal)
	c.leave(topology.Heal, 1, 2)
	c.leave(topology.Drain, 3)
	for i := range c.Chains {
		ch := &c.Chains[i]
		ch.Serving = len(slices.DeleteFunc(slices.Clone(ch.Disks), func(s topology.Slot) bool { return s.Server() <= 2 }))
		ch.Healthy = ch.Serving == 3
	}
	p := Make(c)
	moves := slices.DeleteFunc(p.Moves, func(m Move) bool { return m.Reason == topology.Balance })
	serving := func(m Move) int { return c.Chains[m.Chain].Serving }
	if len(moves) != 72 || serving(moves[0]) != 1 || moves[0].Reason != topology.Heal || !slices.IsSortedFunc(moves, func(a, b Move) int { return serving(a) - serving(b) }) {
		t.Errorf("%+v", moves)
	}
}

func TestObstacles(t *testing.T) {
	for want, spoil := range map[Obstacle]func(*Cluster){
		NoServer: func(c *Cluster) { c.Disks[3].Up = false },
		NoSpace:  func(c *Cluster) { c.Disks[3].Free = 3 * gib },
		NoSource: func(c *Cluster) { c.Chains[0].Serving = 0 },
	} {
		c := Cluster{Copies: 3, Balance: true}
		c.servers(3, "", 100)
		c.fill(t, 4, equal)
		c.servers(1, "", 100)
		c.leave(topology.Drain, 1)
		spoil(&c)
		if p := Make(c); len(p.Stuck) == 0 || p.Stuck[0].Why != want || p.Stuck[0].From.Server() != 1 || len(p.Moves)+len(p.Stuck) != 4 {
			t.Errorf("obstacle %d: %+v", want, p)
		}
	}
}

// Whatever comes and goes, the moves end, with the replication factor and nothing on the disks that leave.
func TestAnyChange(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		c := Cluster{Copies: 1 + r.IntN(3), Balance: true}
		add := func() {
			c.servers(1, []string{"", "a", "b", "c"}[r.IntN(4)], []uint64{500, 1000, 4000}[r.IntN(3):]...)
		}
		for range 4 {
			add()
		}
		c.fill(t, 10+r.IntN(40), func() int64 { return r.Int64N(2 * gib) })
		for range 3 {
			add()
			c.Copies = 1 + r.IntN(4)
			c.leave(topology.Drain, c.Disks[r.IntN(len(c.Disks))].Slot.Server())
			c.settle(t, 1+r.IntN(20))
			replicas, _ := c.usage()
			if i := slices.IndexFunc(c.Disks, func(d Disk) bool { return d.Leave != 0 && replicas[d.Slot] > 0 }); i >= 0 {
				t.Fatalf("seed %d: %+v has %d replicas", seed, c.Disks[i], replicas[c.Disks[i].Slot])
			}
			if i := slices.IndexFunc(c.Chains, func(ch Chain) bool { return len(ch.Disks) != c.Copies }); i >= 0 {
				t.Fatalf("seed %d: %+v with %d copies", seed, c.Chains[i], c.Copies)
			}
		}
	}
}

func BenchmarkMake(b *testing.B) {
	for name, change := range map[string]func(*Cluster){
		"idle":   func(*Cluster) {},
		"lost":   func(c *Cluster) { c.leave(topology.Heal, 7) },
		"double": func(c *Cluster) { c.servers(180, "", slices.Repeat([]uint64{1000}, 16)...) },
	} {
		b.Run(name, func(b *testing.B) {
			c := Cluster{Copies: 3, Balance: true}
			for rack := range 18 {
				c.servers(10, fmt.Sprint(rack), slices.Repeat([]uint64{1000}, 16)...)
			}
			c.fill(b, 180*16*8, equal)
			change(&c)
			for b.Loop() {
				b.ReportMetric(float64(len(Make(c).Moves)), "moves")
			}
		})
	}
}
