package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync"
	"time"

	"gopherwood/examples/fsmaster/core"
	"gopherwood/examples/fsmaster/fsclient"
	"gopherwood/examples/fsmaster/stage"
)

// warmUp is how long the client of all masters is given to open its connections.
const warmUp = 200 * time.Millisecond

// request is the k-th request of client i.
type request func(ctx context.Context, c *fsclient.Client, i, k int) error

// load is one kind of request to one set of masters.
type load struct {
	masters *stage.Masters
	request request
	last    loadCost
}

// loadCost is what came of one turn. CPU times are per request.
type loadCost struct {
	perSecond          float64
	p99                time.Duration
	servingCPU, allCPU time.Duration
}

// measureLoads lets the loads take turns. The journal's master has one kind of stat only, which is as stale as the
// session timeout allows; all kinds of Raft's are compared with it.
func (o *settings) measureLoads(ctx context.Context, s *stage.Stage, zk, raft *stage.Masters, t *table) error {
	leased, err := s.StartMasters("raft", "measured-lease", 3, "--quiet", "--read-lease")
	if err != nil {
		return err
	}
	defer stopAll(leased)
	clients := make(map[string]*fsclient.Client) // by address, so that no turn pays for connections
	for _, m := range []*stage.Masters{zk, raft, leased} {
		for _, addr := range m.Addrs() {
			clients[addr] = fsclient.New([]string{addr}, o.clients)
		}
		if _, err := o.run(ctx, &load{masters: m, request: prepare}, clients, 0); err != nil {
			return err
		}
	}
	spread := &load{masters: raft, request: spreadStats(fsclient.New(raft.Addrs(), o.clients))}
	_, err = o.run(ctx, spread, clients, warmUp)
	if err != nil {
		return err
	}
	for turn := range o.turns {
		say("turn %d of %d", turn+1, o.turns)
		zkCreate, raftCreate := &load{masters: zk, request: creates(turn)}, &load{masters: raft, request: creates(turn)}
		zkStat := &load{masters: zk, request: stats(stage.Session)}
		bounded := &load{masters: raft, request: stats(stage.Session)}
		linearizable, lease := &load{masters: raft, request: stats(0)}, &load{masters: leased, request: stats(0)}
		for _, l := range inTurn(turn, zkCreate, raftCreate, bounded, zkStat, spread, linearizable, lease) {
			l.last, err = o.run(ctx, l, clients, o.seconds/time.Duration(o.turns))
			if err != nil {
				return fmt.Errorf("%s: %w", l.masters.HA, err)
			}
		}
		t.addLoad("Create", zkCreate.last, raftCreate.last)
		t.addLoad("Stat with bounded staleness", zkStat.last, bounded.last)
		t.addLoad("The same, spread over the masters with Raft only", zkStat.last, spread.last)
		t.addLoad("Stat, linearizable with Raft only", zkStat.last, linearizable.last)
		t.addLoad("The same with --read-lease", zkStat.last, lease.last)
	}
	return nil
}

// inTurn reverses the order in every other turn.
func inTurn[T any](turn int, all ...T) []T {
	if turn%2 == 1 {
		slices.Reverse(all)
	}
	return all
}

// prepare makes the directory in which a client creates files, and the file that it stats.
func prepare(ctx context.Context, c *fsclient.Client, i, _ int) error {
	if _, err := c.Do(ctx, core.Op{Kind: core.Mkdir, Path: fmt.Sprintf("/load/%d", i), Parents: true}); err != nil {
		return err
	}
	_, err := c.Do(ctx, core.Op{Kind: core.Create, Path: fmt.Sprintf("/load/%d/file", i)})
	return err
}

func creates(turn int) request {
	return func(ctx context.Context, c *fsclient.Client, i, k int) error {
		_, err := c.Do(ctx, core.Op{Kind: core.Create, Path: fmt.Sprintf("/load/%d/file-%d-%d", i, turn, k)})
		return err
	}
}

func stats(staleness time.Duration) request {
	return func(ctx context.Context, c *fsclient.Client, i, _ int) error {
		return stat(ctx, c, fmt.Sprintf("/load/%d/file", i), staleness)
	}
}

// spreadStats uses a client of all masters in place of the active master's.
func spreadStats(all *fsclient.Client) request {
	return func(ctx context.Context, _ *fsclient.Client, i, _ int) error {
		query := url.Values{"path": {fmt.Sprintf("/load/%d/file", i)}}
		return all.GetStale(ctx, "/v1/stat", query, stage.Session, new(core.Info))
	}
}

func stat(ctx context.Context, c *fsclient.Client, path string, staleness time.Duration) error {
	return c.Get(ctx, "/v1/stat", url.Values{"path": {path}, "staleness": {staleness.String()}}, new(core.Info))
}

// run sends requests for d, and at least one from each client.
func (o *settings) run(
	ctx context.Context, l *load, clients map[string]*fsclient.Client, d time.Duration,
) (loadCost, error) {
	active, err := l.masters.Active(ctx)
	if err != nil {
		return loadCost{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, d+time.Minute)
	defer cancel()
	servingBefore, allBefore, err := cpuTime(ctx, l.masters, active)
	if err != nil {
		return loadCost{}, err
	}
	latencies, errs := make([][]time.Duration, o.clients), make([]error, o.clients)
	var wg sync.WaitGroup
	start := time.Now()
	for i := range o.clients {
		wg.Go(func() {
			for k := 0; errs[i] == nil && (k == 0 || time.Since(start) < d); k++ {
				began := time.Now()
				errs[i] = l.request(ctx, clients[active.Addr], i, k)
				latencies[i] = append(latencies[i], time.Since(began))
			}
		})
	}
	wg.Wait()
	elapsed := time.Since(start)
	servingAfter, allAfter, err := cpuTime(ctx, l.masters, active)
	sorted := slices.Concat(latencies...)
	slices.Sort(sorted)
	n := time.Duration(len(sorted))
	return loadCost{
		perSecond: float64(n) / elapsed.Seconds(), p99: sorted[n*99/100],
		servingCPU: (servingAfter - servingBefore) / n, allCPU: (allAfter - allBefore) / n,
	}, errors.Join(append(errs, err)...)
}

// cpuTime is what the active master has used so far, and all masters together.
func cpuTime(ctx context.Context, m *stage.Masters, active *stage.Proc) (serving, all time.Duration, err error) {
	for _, p := range m.Procs {
		s, err := p.Status(ctx)
		if err != nil {
			return 0, 0, err
		}
		all += time.Duration(s.CPUNs)
		if p == active {
			serving = time.Duration(s.CPUNs)
		}
	}
	return serving, all, nil
}
