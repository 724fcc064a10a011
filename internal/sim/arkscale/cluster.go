package arkscale

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// cluster is all servers. Its methods belong to the scenario's goroutine.
type cluster struct {
	Config
	network  *bubble.Network
	metadata []*metadataServer
	storage  []*storageServer // by ID, from 1; restartAll replaces them with mu held
	mu       sync.Mutex
	router   *routing.Router // the topology, shared by all storage servers

	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	// What the storage servers are to do.
	writing atomic.Bool // report new writes on every target

	// What they have done, all together.
	reports      atomic.Int64 // per-target reports answered
	inventories  atomic.Int64 // inventory requests answered
	routedChains atomic.Int64 // chains received in routing updates
}

func metadataAddresses() (all []string) {
	for id := uint16(1); id <= metadataServers; id++ {
		all = append(all, metadataAddress(id))
	}
	return all
}

func newCluster(cfg Config) *cluster {
	c := &cluster{Config: cfg, network: bubble.NewNetwork(latency)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.router = routing.New(metadataAddresses(), &wire.Dialer{Dial: c.network.Endpoint(bubble.ClientHost, nil).Dial})
	c.tasks.Go(func() { c.router.Run(c.ctx) })
	c.tasks.Go(func() {
		for bubble.Sleep(c.ctx, bubble.StepEvery) {
			c.network.Expire()
		}
	})
	return c
}

// bootstrap starts all servers, and waits until the cluster is idle.
func (c *cluster) bootstrap() error {
	for id := uint16(1); id <= metadataServers; id++ {
		m := &metadataServer{id: id, disk: vfstest.NewMem(uint64(id))}
		if err := m.start(c.network, c.Servers); err != nil {
			return err
		}
		c.metadata = append(c.metadata, m)
	}
	if err := c.await("the file system is created", func(f *topology.Cluster) bool { return f.ID != 0 }); err != nil {
		return err
	}
	for id := range uint16(c.Servers) {
		s := newStorageServer(c, id+1, nil)
		c.storage = append(c.storage, s)
		if err := s.start(c.topology().ID); err != nil {
			return fmt.Errorf("server %d: %w", s.id, err)
		}
	}
	c.tasks.Go(c.placeReplicas)
	if err := c.await("all chains are fully replicated", replicated); err != nil {
		return err
	}
	if err := c.router.CallLeader(c.ctx, wire.KindManage, &wire.ManageRequest{HealAfterMs: healAfter.Milliseconds()}, &wire.Estimate{}); err != nil {
		return err
	}
	return c.awaitIdle()
}

func (c *cluster) close() {
	c.cancel()
	c.router.Close()
	for _, s := range c.storage {
		s.kill()
	}
	for _, m := range c.metadata {
		m.stop()
	}
	c.tasks.Wait()
	time.Sleep(time.Minute) // for the goroutines that only end with a timeout
}

func (c *cluster) server(id uint16) *storageServer {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.storage[id-1]
}

// restartAll kills all servers, and starts them again at the same moment.
func (c *cluster) restartAll() error {
	for _, m := range c.metadata {
		m.stop()
	}
	for i, s := range c.storage {
		s.kill()
		c.mu.Lock()
		c.storage[i] = newStorageServer(c, s.id, s.replicas)
		c.mu.Unlock()
	}
	var all errgroup.Group
	for _, m := range c.metadata {
		all.Go(func() error { return m.start(c.network, c.Servers) })
	}
	for _, s := range c.storage {
		all.Go(func() error { return s.start(c.topology().ID) })
	}
	return all.Wait()
}

// placeReplicas tells the storage servers of their chains in each routing update.
func (c *cluster) placeReplicas() {
	for rev := uint64(0); ; {
		f, changed := c.router.Cluster()
		for _, chain := range f.ChangesSince(rev).Chains {
			for _, m := range chain.Members {
				if s := c.server(m.Target.Slot().Server()); s.replicas.place(m, chain.Version) {
					s.loop.Trigger()
				}
			}
		}
		rev = f.Rev
		select {
		case <-changed:
		case <-c.ctx.Done():
			return
		}
	}
}

func (c *cluster) topology() *topology.Cluster {
	f, _ := c.router.Cluster()
	return &f
}

// leader returns nil if there is none.
func (c *cluster) leader() *metadataServer {
	for _, m := range c.metadata {
		if m.master != nil && m.master.Replica().Status().Leadership.Mine {
			return m
		}
	}
	return nil
}

// await waits for a condition of the topology.
func (c *cluster) await(what string, holds func(*topology.Cluster) bool) error {
	for late := time.After(maxWait); ; {
		f, changed := c.router.Cluster()
		if holds(&f) {
			return nil
		}
		select {
		case <-changed:
		case <-late:
			return fmt.Errorf("timed out waiting until %s", what)
		}
	}
}

// awaitIdle waits until the topology has stopped changing, and the leader has checked the result.
func (c *cluster) awaitIdle() error {
	for began := time.Now(); time.Since(began) < maxWait; {
		rev, inventories := c.topology().Rev, c.inventories.Load()
		time.Sleep(quietTime)
		if l := c.leader(); l != nil && rev == c.topology().Rev && inventories == c.inventories.Load() {
			if s := l.master.Status(); s != nil && s.Movement.Settled && s.Checked.AtMs != 0 {
				return nil
			}
		}
	}
	return fmt.Errorf("the cluster is not idle after %v", maxWait)
}

// replicated says whether all chains have as many members as they should, and all of those serve.
func replicated(f *topology.Cluster) bool {
	return len(f.Chains) > 0 && !slices.ContainsFunc(f.Chains, func(c topology.Chain) bool {
		return c.Serving() != c.ReplicationFactor() || len(c.Members) != c.ReplicationFactor()
	})
}

// serving counts the replicas of a server that serve.
func serving(f *topology.Cluster, server uint16) (n int) {
	for i := range f.Chains {
		for _, m := range f.Chains[i].Members {
			if m.Target.Slot().Server() == server && m.State == topology.Serving {
				n++
			}
		}
	}
	return n
}
