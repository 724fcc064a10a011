package masters

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// planned is a cluster that exists only as a topology.
type planned struct {
	*leader
	*State
}

// plan bootstraps servers with equally many disks, at a feature level.
func plan(t *testing.T, servers, disks int, level uint16) planned {
	s := newState(t)
	m := &Master{state: s, cfg: Config{Copies: copies, ChainsPerDisk: chainsPerDisk}}
	p := planned{&leader{m: m, seen: make(map[uint16]*serverReport)}, s}
	for id := range uint16(servers) {
		_, err := s.cluster.Join(topology.Server{ID: id + 1, Level: level, Disks: make([]uint64, disks)})
		must(t, err)
		p.seen[id+1] = &serverReport{}
	}
	s.cluster.Level = level
	c, _, err := p.firstChains(s.cluster.Servers)
	if level < topology.MinLevel { // the releases of those levels began with plain tables
		c.Tables, err = plainTables(s.cluster.Servers, chainsPerDisk, copies, rand.New(rand.NewPCG(1, 1)))
	}
	must(t, err)
	p.run(t, c)
	for _, chain := range s.cluster.Chains {
		for i := range chain.Members {
			chain.Members[i].State = topology.Serving
		}
	}
	return p
}

func (p planned) run(t *testing.T, c *wire.Command) {
	if d := operations[c.Op].apply(txn{State: p.State}, c); d.Text != "" {
		t.Fatal(d.Text)
	}
}

// nextTable adds the next table, as a leader of the cluster's level does. It reports whether that has new chains.
func (p planned) nextTable(t *testing.T, lost tableEvidence) bool {
	c, chains := nextTable(&p.cluster, lost)
	if have := len(p.cluster.Chains); p.cluster.Level < topology.MinLevel {
		c, chains = &wire.Command{Op: wire.OpAddTables, Count: have}, min(have, namespace.MaxStripe)
	}
	if chains > 0 {
		one := []topology.Slot{topology.SlotOf(1, 0), topology.SlotOf(2, 0), topology.SlotOf(3, 0)}
		c.Tables = [][][]topology.Slot{slices.Repeat([][]topology.Slot{one}, chains)}
	}
	p.run(t, c)
	p.run(t, c) // a retry
	return chains > 0
}

// balance returns the mean load of the disks over the highest, when files are written at the same time. Each client
// takes every stride-th layout.
func (p planned) balance(files, chunks, stride int) float64 {
	load, most, disks := make(map[topology.Slot]int), 0, 0
	for range files {
		l := p.layout()
		p.files += uint64(stride)
		table := p.cluster.Tables[l.Table].Chains
		for i := range uint64(chunks) {
			for _, m := range p.cluster.Chains[table[l.Chain(i, len(table))]].Members {
				load[m.Target.Slot()]++
				most = max(most, load[m.Target.Slot()])
			}
		}
	}
	for _, s := range p.cluster.Servers {
		disks += len(s.Disks)
	}
	return float64(copies*files*chunks) / float64(disks*most)
}

func TestFilesUseAllDisks(t *testing.T) {
	for _, level := range []uint16{levelSharing, topology.MinLevel} {
		for _, size := range [][2]int{{3, 8}, {7, 4}} {
			p := plan(t, size[0], size[1], level)
			chains := p.cluster.Chains
			p.cluster.Level = topology.MinLevel
			if level < topology.MinLevel && p.nextTable(t, tableEvidence{}) {
				t.Fatal("an upgrade has added chains")
			}
			if &chains[0] != &p.cluster.Chains[0] {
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
	for i, c := range p.cluster.Chains {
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
	p.cluster.Apply(&topology.Edit{Full: map[topology.Slot]bool{topology.SlotOf(2, 1): true}})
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
				if backups = append(backups, p.cluster); step == upgradeAt {
					p.cluster.Level = topology.MinLevel
				}
				p.nextTable(t, tableEvidence{})
			}
			want, lost := p.cluster.Tables, tableEvidence{len(p.cluster.Chains), p.cluster.PlainChains()}
			for at, backup := range backups {
				backup.Level = topology.MinLevel
				for p.cluster = backup; len(p.cluster.Tables) < len(want); {
					p.nextTable(t, lost)
				}
				same := func(a, b topology.Table) bool { return slices.Equal(a.Chains, b.Chains) }
				if !slices.EqualFunc(p.cluster.Tables, want, same) || !p.cluster.Striped() {
					t.Errorf("%d disks, upgraded at step %d, restored from step %d: %v", disks, upgradeAt, at,
						p.cluster.Tables)
				}
			}
		}
	}
}

// TestFormat11 continues from a snapshot of format 10.
func TestFormat11(t *testing.T) {
	c := newRecovering(t)
	c.timeline = c.fork(0)
	c.apply(&wire.Command{Op: wire.OpUpgrade, Level: topology.MinLevel, ID: 77})
	create := wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: "cut", Node: &wire.Node{}}
	file := c.expect(0, create).ID
	var b strings.Builder
	one := [][][]topology.Slot{{{topology.SlotOf(1, 0)}}}
	for i, cmd := range []*wire.Command{
		{Op: wire.OpAddTables, Count: 2, Tables: one},
		{Op: wire.OpStripe, Count: 3},
		{Op: wire.OpStripe, Count: 3, Tables: one},
		{Op: wire.OpConfigure, Edit: &topology.Edit{Policy: &topology.Policy{Inline: 1000}}},
		{Op: wire.OpTruncate, Inode: file, Length: 500},
		{Op: wire.OpTruncate, Inode: file, Length: 5},
	} {
		if cmd.Level = topology.MinLevel; cmd.Inode != 0 {
			cmd.Session, cmd.Seq = c.id, c.seq+1+uint64(i)
		}
		c.apply(cmd)
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, cmd))
	}
	codectest.Lines(t, "testdata/state-11", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, c.State)))

	s, _ := stored(t, 11)
	a, err := s.names.Stat(file)
	if f := s.cluster; err != nil || a.Reach != 500 || f.InlineLimit() != 1000 || !f.Striped() ||
		f.PlainChains() != 3 || !slices.Equal(f.Tables[len(f.Tables)-1].Chains, []uint32{0, 2, 3, 1}) {
		t.Errorf("%+v, %v, in %+v", a, err, f)
	}
}
