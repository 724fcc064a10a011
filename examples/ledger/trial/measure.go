package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	fillClients   = 8
	fillMemoBytes = 64 << 10
	loadClients   = 4
	loadMemoBytes = 256
	// restarts is how often each kind of restart is measured, each after loadBeforeKill of load.
	restarts       = 5
	loadBeforeKill = time.Second
	heapEvery      = 200 * time.Millisecond
)

// measure fills the ledger to a size, and reports restart times, the catch-up of a wiped member, and the heap.
func measure(ctx context.Context, c *cluster, bytes int64) error {
	r := newRecord()
	phases := []func() error{
		func() error { return fill(ctx, c, r, bytes) },
		func() error { return restartFollower(ctx, c, r) },
		func() error { return restartAll(ctx, c, r) },
		func() error { return catchUp(ctx, c, r) },
	}
	for _, phase := range phases {
		peak := watchHeap(ctx, c)
		err := phase()
		heap := peak()
		if err != nil {
			return err
		}
		fmt.Printf("    peak Go heap of any member: %d MiB\n", heap>>20)
	}
	return r.verify(ctx, c)
}

func fill(ctx context.Context, c *cluster, r *record, bytes int64) error {
	start := time.Now()
	stop := r.load(ctx, c, fillClients, fillMemoBytes, c.servers...)
	for entries := 0; int64(entries)*fillMemoBytes < bytes && ctx.Err() == nil; entries, _ = r.progress() {
		time.Sleep(pollEvery)
	}
	stop()
	_, status, _, err := c.roles(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("wrote %d MB of random memos in %.0f s; term %d\n", bytes/1e6, time.Since(start).Seconds(), status.Term)
	return c.awaitHealthy(ctx)
}

func restartFollower(ctx context.Context, c *cluster, r *record) error {
	return timeRestarts(ctx, c, r, "one follower", func(followers []*server) []*server { return followers[:1] })
}

func restartAll(ctx context.Context, c *cluster, r *record) error {
	return timeRestarts(ctx, c, r, "all members", func([]*server) []*server { return c.servers })
}

// timeRestarts measures from the start of killed processes until one of them has applied and acknowledged a new write.
func timeRestarts(ctx context.Context, c *cluster, r *record, who string, pick func(followers []*server) []*server) error {
	defer r.load(ctx, c, loadClients, loadMemoBytes, c.servers...)()
	var times []time.Duration
	for range restarts {
		time.Sleep(loadBeforeKill)
		_, _, followers, err := c.roles(ctx)
		if err != nil {
			return err
		}
		victims := pick(followers)
		c.kill(victims...)
		start := time.Now()
		c.start(victims...)
		if err := r.do(ctx, newClient(victims[0]), randomRequest(0)); err != nil {
			return err
		}
		times = append(times, time.Since(start).Round(time.Millisecond))
	}
	slices.Sort(times)
	fmt.Printf("restart to first write after SIGKILL of %s: median %v, of %v\n", who, times[restarts/2], times)
	return nil
}

// catchUp wipes a follower under load, and fails if that costs an election.
func catchUp(ctx context.Context, c *cluster, r *record) error {
	if err := c.awaitHealthy(ctx); err != nil {
		return err
	}
	leader, before, followers, err := c.roles(ctx)
	if err != nil {
		return err
	}
	defer r.load(ctx, c, loadClients, loadMemoBytes, leader, followers[1])()
	entriesBefore, _ := r.progress()
	c.wipe(followers[0])
	start := time.Now()
	if err := c.awaitHealthy(ctx); err != nil {
		return err
	}
	took := time.Since(start).Seconds()
	entries, slowest := r.progress()
	_, after, _, err := c.roles(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("a wiped member votes again after %.1f s; meanwhile %.0f writes/s, the slowest %v; term %d before, %d after\n",
		took, float64(entries-entriesBefore)/took, slowest.Round(time.Millisecond), before.Term, after.Term)
	if after.Term != before.Term {
		return fmt.Errorf("the catch-up cost an election: term %d became %d", before.Term, after.Term)
	}
	return nil
}

// watchHeap samples the members' HeapAlloc, which includes garbage, until peak is called.
func watchHeap(ctx context.Context, c *cluster) (peak func() uint64) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	var most uint64
	wg.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(heapEvery) {
			for _, s := range c.servers {
				var vars struct{ Memstats struct{ HeapAlloc uint64 } }
				if s.get(ctx, "/debug/vars", &vars) == nil { // a killed server has no heap
					most = max(most, vars.Memstats.HeapAlloc)
				}
			}
		}
	})
	return func() uint64 {
		cancel()
		wg.Wait()
		return most
	}
}
