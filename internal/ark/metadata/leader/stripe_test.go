package leader

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// planned is a cluster that has only its metadata, and a session.
type planned struct {
	*history
	session uint64
}

// plan bootstraps servers with equally many disks, at a feature level.
func plan(t *testing.T, servers, disks int, level uint16) planned {
	p := planned{history: emptyHistory(t)}
	l, f := p.leader(), topology.Cluster{}
	for id := range uint16(servers) {
		_, err := f.Join(topology.Server{ID: id + 1, Level: level, Disks: make([]uint64, disks)})
		must(t, err)
		l.seen[id+1] = &serverReport{}
	}
	f.Level = level
	p.setCluster(f)
	c, _, err := l.firstChains(f.Servers)
	if level < topology.MinLevel { // the releases of those levels began with plain tables
		c.Tables, err = plainTables(f.Servers, chainsPerDisk, copies, rand.New(rand.NewPCG(1, 1)))
	}
	must(t, err)
	p.run(c)
	for _, chain := range p.Cluster().Chains {
		for i := range chain.Members {
			chain.Members[i].State = topology.Serving
		}
	}
	p.session = p.run(&wire.Command{Op: wire.OpOpenSession}).Session
	return p
}

func (p planned) run(c *wire.Command) *wire.Result {
	d := p.do(c)
	if d.Error != 0 || d.Text != "" || d.NoSession {
		p.t.Fatalf("command %d: %+v", c.Op, d)
	}
	return d
}

func (p planned) upgrade() { p.run(&wire.Command{Op: wire.OpUpgrade, Level: topology.MinLevel}) }

// nextTable adds the next table, as a leader of the cluster's level does. It reports whether that has new chains.
func (p planned) nextTable(lost tableEvidence) bool {
	c, chains := nextTable(new(p.Cluster()), lost)
	if have := len(p.Cluster().Chains); p.Cluster().Level < topology.MinLevel {
		c, chains = &wire.Command{Op: wire.OpAddTables, Count: have}, min(have, namespace.MaxStripe)
	}
	if chains > 0 {
		one := []topology.Slot{topology.SlotOf(1, 0), topology.SlotOf(2, 0), topology.SlotOf(3, 0)}
		c.Tables = [][][]topology.Slot{slices.Repeat([][]topology.Slot{one}, chains)}
	}
	p.run(c)
	p.run(c) // a retry
	return chains > 0
}

// balance returns the mean load of the disks over the highest, when files are written at the same time. Each client
// takes every stride-th layout.
func (p planned) balance(files, chunks, stride int) float64 {
	load, most, disks := make(map[topology.Slot]int), 0, 0
	for range files {
		l := p.run(&wire.Command{Op: wire.OpCreateTemp, Session: p.session, Count: stride}).Files[0].Layout
		table := p.Cluster().Tables[l.Table].Chains
		for i := range uint64(chunks) {
			for _, m := range p.Cluster().Chains[table[l.Chain(i, len(table))]].Members {
				load[m.Target.Slot()]++
				most = max(most, load[m.Target.Slot()])
			}
		}
	}
	for _, s := range p.Cluster().Servers {
		disks += len(s.Disks)
	}
	return float64(copies*files*chunks) / float64(disks*most)
}

func TestFilesUseAllDisks(t *testing.T) {
	for _, level := range []uint16{levelSharing, topology.MinLevel} {
		for _, size := range [][2]int{{3, 8}, {7, 4}} {
			p := plan(t, size[0], size[1], level)
			chains := p.Cluster().Chains
			p.upgrade()
			if level < topology.MinLevel && p.nextTable(tableEvidence{}) {
				t.Fatal("an upgrade has added chains")
			}
			if &chains[0] != &p.Cluster().Chains[0] {
				t.Error("an upgrade has changed chains")
			}
			one, job, small := p.balance(1, len(chains), 1), p.balance(8, 24, 1), p.balance(2000, 1, 1)
			if one != 1 || job < 0.55 || small < 0.9 {
				t.Errorf("%v at level %d: balances of %.2f for a file, %.2f for a job, and %.2f for small files",
					size, level, one, job, small)
			}
		}
	}
}

// TestFirstChains: disks share chains only with those of the same index, as before. That keeps the number of sets of
// disks whose loss loses a chain.
func TestFirstChains(t *testing.T) {
	const servers = 6
	p, used := plan(t, servers, 2, topology.MinLevel), make(map[uint16]int)
	for i, c := range p.Cluster().Chains {
		on := make(map[uint16]bool)
		for _, m := range c.Members {
			slot := m.Target.Slot()
			used[slot.Server()]++
			if on[slot.Server()] = true; slot.Disk() != c.Members[0].Target.Slot().Disk() {
				t.Errorf("chain %d mixes indexes: %+v", i, c.Members)
			}
		}
		for id, n := range used {
			if even := copies * (i + 1) / servers; len(on) != copies || n > even+3 {
				t.Fatalf("chain %d is on %d servers, and up to it server %d has %d replicas", i, len(on), id, n)
			}
		}
	}
}

func TestFullDiskIsLeftOut(t *testing.T) {
	p := plan(t, 3, 4, topology.MinLevel)
	full := map[topology.Slot]bool{topology.SlotOf(2, 1): true}
	p.run(&wire.Command{Op: wire.OpConfigure, Edit: &topology.Edit{Full: full}})
	if got := p.balance(100, 6, 1); got > 0.75 || got < 0.5 {
		t.Errorf("the balance is %.2f, with three quarters of the disks", got)
	}
}

// TestRestoreRecreatesTables: clients that outlive a restore, and the chunks on the disks, depend on the lost tables.
func TestRestoreRecreatesTables(t *testing.T) {
	const steps = 4
	for disks := 1; disks <= 2; disks++ {
		for upgradeAt := range steps {
			p := plan(t, 3, disks, levelSharing)
			var backups []topology.Cluster
			for step := range steps {
				if backups = append(backups, p.Cluster()); step == upgradeAt {
					p.upgrade()
				}
				p.nextTable(tableEvidence{})
			}
			want, lost := p.Cluster().Tables, tableEvidence{len(p.Cluster().Chains), new(p.Cluster()).PlainChains()}
			for at, backup := range backups {
				backup.Level = topology.MinLevel
				for p.setCluster(backup); len(p.Cluster().Tables) < len(want); {
					p.nextTable(lost)
				}
				same := func(a, b topology.Table) bool { return slices.Equal(a.Chains, b.Chains) }
				if !slices.EqualFunc(p.Cluster().Tables, want, same) || !new(p.Cluster()).Striped() {
					t.Errorf("%d disks, upgraded at step %d, restored from step %d: %v", disks, upgradeAt, at,
						p.Cluster().Tables)
				}
			}
		}
	}
}
