package arkfs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/sim/bubble"
)

// pairsAction draws two faults. "pairs+FIRST+SECOND" names them.
const pairsAction = "pairs"

// pairRun judges the service while faults overlap.
type pairRun struct {
	*operator
	writers []*chainWriter
	faults  faultSet
}

// breakTwice repeats a fault, adds a second one, and ends them in either order. Clients write to every chain
// meanwhile.
func breakTwice(op *operator, action string) {
	defer op.calm()()
	defer op.pauseClients()()
	op.awaitMoved()
	r, hosts := &pairRun{operator: op}, []uint16{bubble.ClientHost}
	first, second := r.draw(action, 1), r.draw(action, 2)
	for first.dead && second.dead && first.h == second.h {
		second = r.draw(action, 2)
	}
	if first.clients || second.clients {
		hosts = append(hosts, farHosts...)
	}
	writers, stopWriters := startChainWriters(op, hosts)
	r.writers = writers
	op.Wait(calmTime)
	for range max(0, op.Rand.IntN(2*maxRepeats)+1-maxRepeats) {
		op.CountSilently("pair: repeated fault")
		end := first.begin(op)
		r.wait(bubble.UpTo(op.Rand, maxRepeatTime))
		end()
		r.wait(bubble.UpTo(op.Rand, maxRepeatTime))
	}
	ends := []func(){first.begin(op)}
	r.wait(bubble.UpTo(op.Rand, maxRepeatTime))
	ends, r.faults = append(ends, second.begin(op)), faultSet{first, second}
	r.awaitService("with two faults", adaptsWithin)

	i := op.Rand.IntN(2)
	op.Trace.Printf("the fault %q ends", r.faults[i].name)
	ends[i]()
	r.faults = faultSet{r.faults[1-i]}
	r.awaitService("with one fault left", adaptsWithin)

	op.Trace.Printf("the other fault ends")
	ends[1-i]()
	r.faults = nil
	r.awaitService("after the faults", returnsWithin)
	stopWriters()
}

// draw returns the nth fault that an action names, or any.
func (r *pairRun) draw(action string, n int) activeFault {
	table := lastingFaultTable
	if names := strings.Split(action, "+"); n < len(names) {
		table = slices.DeleteFunc(slices.Clone(table), func(f lastingFault) bool { return f.name != names[n] })
	}
	hosts := shuffled(r.Rand, r.active())
	return activeFault{bubble.Pick(r.Rand, table), hosts[0], hosts[1]}
}

func (r *pairRun) wait(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); r.Wait(reportWithin / 2) {
		r.watcher.disturb(r.hosts...)
	}
}

// awaitService requires a period of steadyFor in which judge finds nothing, and which begins within a limit.
func (r *pairRun) awaitService(when string, limit time.Duration) {
	began := time.Now()
	for since := began; time.Since(since) < steadyFor; r.wait(reportWithin) {
		err := r.judge()
		if err == nil {
			continue
		}
		since = time.Now()
		if since.Sub(began) > limit {
			r.Fatalf("%s, after %v: %v", when, since.Sub(began).Round(time.Second), err)
		}
	}
}

// judge compares what the clients see with what the faults allow, and with the cluster's health.
func (r *pairRun) judge() error {
	ctx, cancel := context.WithTimeout(r.ctx, pairStatusTimeout)
	defer cancel()
	var s wire.Status
	err := r.probe.router.CallLeader(ctx, wire.KindStatus, nil, &s)
	if !r.faults.hasMetadata() {
		return nil
	}
	if err != nil {
		return fmt.Errorf("there is no status, although a majority could serve: %w", err)
	}
	findings := admin.Examine(ark.StatusOf(&s))
	healthy := !slices.ContainsFunc(findings, func(f admin.Finding) bool { return f.Level == admin.Error })
	for _, w := range r.writers {
		c := &s.Cluster.Chains[w.chain]
		servers := serversOf(c)
		fast := slices.DeleteFunc(slices.Clone(servers), r.faults.hasVerySlowDisk)
		stalled := w.waited() > stalledAfter && (len(fast) == len(servers) || w.waited() > slowStalledAfter)
		resyncs := slices.ContainsFunc(c.Members, func(m topology.Member) bool { return m.State == topology.Syncing })
		switch {
		case !c.Writable() && !resyncs && r.faults.canWrite(servers, s.Leader):
			return fmt.Errorf("a safeguard refuses writes: %s; %+v", describe(c), findings)
		case stalled && healthy:
			return fmt.Errorf("the health is false: host %d waits for %s; %+v", w.host, describe(c), findings)
		case stalled && (len(r.faults) == 0 || w.host == bubble.ClientHost && r.faults.canWrite(fast, s.Leader)):
			return fmt.Errorf("writes wait needlessly: host %d, %s; %+v", w.host, describe(c), findings)
		case stalled:
			r.CountSilently("check: stalled write is reported")
		}
	}
	return nil
}

func serversOf(c *topology.Chain) (ids []uint16) {
	for _, m := range c.Members {
		ids = append(ids, m.Target.Slot().Server())
	}
	return ids
}
