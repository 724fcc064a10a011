package leader

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/fsck"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/rebalance"
	"gopherwood/internal/ark/metadata/state"
)

var sizingServers = flag.String("sizing.servers", "", "cluster sizes for TestSizing, separated by spaces")

const (
	sizingDisks     = 16
	sizingCapacity  = 15e12
	sizingStored    = 0.7 * sizingCapacity
	sizingFileBytes = 1 << 30
)

// TestSizing prints the figures of the sizing guide, from the real planner and checker on a simulated topology.
func TestSizing(t *testing.T) {
	if *sizingServers == "" {
		t.Skip("make sim-ark-sizing runs it")
	}
	for size := range strings.FieldsSeq(*sizingServers) {
		servers, err := strconv.Atoi(size)
		must(t, err)
		began := time.Now()
		p := plan(t, servers, sizingDisks, topology.MinLevel)
		fmt.Printf("%d servers, %d chains\n  placement at bootstrap: %.1f s\n", servers, len(p.Cluster().Chains),
			time.Since(began).Seconds())
		for _, c := range p.Cluster().Chains { // in the order that a rolling restart leaves
			slices.SortFunc(c.Members, func(a, b topology.Member) int { return int(a.Target) - int(b.Target) })
		}
		chunks := sizingFileBytes / state.ChunkBytes
		fmt.Printf("  balance of %d shards: %.2f; with every 64th layout: %.2f\n", 8*servers,
			p.balance(8*servers, chunks, 1), p.balance(8*servers, chunks, 64))
		first := func(d topology.Slot) bool { return d.Server() == 1 }
		fmt.Printf("  hours to heal a disk: %.1f; a server: %.1f\n",
			p.hoursToMove(t, func(d topology.Slot) bool { return d == topology.SlotOf(1, 0) }), p.hoursToMove(t, first))
		p.measureCheck(t)
		grown := p.Cluster()
		_, err = grown.Join(topology.Server{ID: 999, Level: topology.MaxLevel, Disks: make([]uint64, sizingDisks)})
		must(t, err)
		p.setCluster(grown)
		fmt.Printf("  hours to fill a server: %.1f\n", p.hoursToMove(t, func(topology.Slot) bool { return false }))
	}
}

// hoursToMove returns the time that the busiest disk needs for the plan, at the default rate.
func (p planned) hoursToMove(t *testing.T, isLost func(topology.Slot) bool) float64 {
	s := &survey{cluster: p.Cluster(), policy: new(p.Cluster()).Settings()}
	s.cluster.Chains = slices.Clone(s.cluster.Chains)
	in := rebalance.Cluster{Copies: copies, Balance: true}
	for _, server := range p.Cluster().Servers {
		for i := range uint8(sizingDisks) {
			d := rebalance.Disk{Slot: topology.SlotOf(server.ID, i), Capacity: sizingCapacity, Free: sizingCapacity}
			if s.cluster.InUse(d.Slot) {
				d.Free -= sizingStored
			}
			if d.Up = !isLost(d.Slot); !d.Up {
				d.Leave = topology.Heal
			}
			in.Disks = append(in.Disks, d)
		}
	}
	for i, c := range p.Cluster().Chains {
		left := slices.DeleteFunc(slices.Clone(c.Members), func(m topology.Member) bool {
			return isLost(m.Target.Slot())
		})
		one := rebalance.Chain{Bytes: sizingStored / chainsPerDisk, Serving: len(left), Healthy: len(left) == copies}
		for _, m := range c.Members {
			one.Disks = append(one.Disks, m.Target.Slot())
		}
		s.cluster.Chains[i].Members, in.Chains = left, append(in.Chains, one)
	}
	plan := rebalance.Make(in)
	if len(plan.Stuck) > 0 {
		t.Errorf("%d moves are stuck", len(plan.Stuck))
	}
	_, ms := remaining(s, nil, plan.Moves)
	return float64(ms) / 3600_000
}

// listing is a cluster whose replicas answer over loopback, from memory.
type listing struct {
	fsck.Backend
	cluster  topology.Cluster
	links    []*wire.Link
	requests atomic.Int64
}

func (l *listing) Cluster() topology.Cluster { return l.cluster }

func (l *listing) Call(
	ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte,
) (int, error) {
	l.requests.Add(1)
	return l.links[t.Slot().Server()-1].Call(ctx, k, v, data, answer, into)
}

// measureCheck runs fsck on about three batches, and extrapolates to full disks.
func (p planned) measureCheck(t *testing.T) {
	chunks, stored := uint32(sizingFileBytes/state.ChunkBytes), make([][]chain.Listed, len(p.Cluster().Chains))
	files := max(3*32*len(p.Cluster().Chains)/int(chunks+1), 300)
	for i := range files {
		a := p.run(&wire.Command{Op: wire.OpCreate, Session: p.session, Path: fmt.Sprint("/", i)}).Files[0]
		l := a.Layout
		p.run(&wire.Command{
			Op: wire.OpSync, Session: p.session, Inode: a.ID, Flags: wire.Edited | wire.Closes,
			Length: sizingFileBytes, Written: []namespace.Range{{End: sizingFileBytes}},
		})
		for index := range chunks {
			c := p.Cluster().Tables[l.Table].Chains[l.Chain(uint64(index), len(p.Cluster().Chains))]
			one := chain.Listed{Chunk: wire.ChunkID(a.ID, index), Length: state.ChunkBytes, At: time.Now().UnixMicro()}
			stored[c] = append(stored[c], one)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	server := &wire.Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *wire.Request) {
		var q wire.ListRequest
		if err := r.Decode(&q); err != nil {
			r.Refuse(err)
			return
		}
		outside := func(l chain.Listed) bool { return l.Chunk < q.From || l.Chunk >= q.To }
		within := slices.DeleteFunc(slices.Clone(stored[q.Target.Chain()]), outside)
		r.Reply(&wire.Inventory{Current: true, Chunks: within}, nil, nil)
	}}
	go server.Listen(listener)
	defer server.Close()
	l := &listing{cluster: p.Cluster()}
	for range p.Cluster().Servers {
		l.links = append(l.links, wire.NewLink(listener.Addr().String(), &wire.Dialer{}))
		defer l.links[len(l.links)-1].Close()
	}
	v := p.Read()
	defer v.Release()
	began := time.Now()
	r, err := fsck.Run(t.Context(), l, fsck.View{Topology: p.Cluster(), Names: v.Names()}, fsck.Options{})
	must(t, err)
	if r.Summary.Chunks != int64(copies*files)*int64(chunks) || r.Summary.Affected+r.Summary.Unchecked > 0 {
		t.Errorf("%+v", r.Summary)
	}
	scale := float64(len(p.Cluster().Servers)) * sizingDisks * sizingStored / float64(r.Summary.Bytes)
	fmt.Printf("  hours for fsck: %.1f, with %.0f million requests\n", time.Since(began).Hours()*scale,
		float64(l.requests.Load())*scale/1e6)
}
