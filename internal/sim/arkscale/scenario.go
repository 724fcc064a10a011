package arkscale

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing/synctest"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/storage/heartbeat"
)

// Config describes a run.
type Config struct {
	Servers, Disks int           // storage servers, at least 4, and disks of each
	Window         time.Duration // for which steady states are measured
	Profiler       *Profiler     // nil: CPU time is not measured
}

// Result is what a run has measured, in this order.
type Result struct {
	Chains int

	Idle         Phase
	Writing      Phase // every replica is written between any two heartbeats
	ShortPause   Phase // from a pause of the leader, until all servers have their leases again
	LongPause    Phase // likewise
	Restart      Phase // from a restart of all servers, until all chains are fully replicated
	Settling     Phase // from then until the leases are back to normal
	Recovered    Phase // idle again
	LeaderChange Phase // of the new leader, from the moment the old one loses power
	Failover     Phase // from the moment a storage server is killed
	Healing      Phase // from the first new replica until all chains are fully replicated

	LostReplicas  int           // of the storage server that is killed
	FailoverAfter time.Duration // until none of them serves

	IdleMemory, HealedMemory int64 // of the leader, in bytes
}

// Phase is the leader's work during a stretch of virtual time.
type Phase struct {
	Name     string
	Duration time.Duration

	Requests       int64 // served: heartbeats and routing polls
	Inventories    int64 // requests of its background check
	Reports        int64 // per-target reports in heartbeats
	Received, Sent int64 // bytes, with those of Raft
	CPU            time.Duration

	ChangedChains int
	RoutedChains  int64 // in the routing updates of all metadata servers to all storage servers
}

// Run plays the scenario. It must be called in a bubble.
func Run(cfg Config) (*Result, error) {
	s := &scenario{cluster: newCluster(cfg)}
	defer s.close()
	for _, step := range []func() error{s.bootstrap, s.steadyStates, s.overloads, s.changeLeader, s.killServer} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return &s.result, nil
}

type scenario struct {
	*cluster
	result Result
}

var errNoLeader = errors.New("there is no metadata leader")

func wait(d time.Duration) func() error {
	return func() error {
		time.Sleep(d)
		return nil
	}
}

func (s *scenario) steadyStates() error {
	r := &s.result
	r.Chains = len(s.topology().Chains)
	if err := s.awaitUsualLeases(); err != nil {
		return err
	}
	time.Sleep(s.Window) // the last background check may have been put off
	if err := s.measure(&r.Idle, "idle", wait(s.Window)); err != nil {
		return err
	}
	s.writing.Store(true)
	defer s.writing.Store(false)
	return s.measure(&r.Writing, "writing", wait(s.Window))
}

// overloads pauses the leader and restarts all servers, while replicas are being written.
func (s *scenario) overloads() error {
	r, leader := &s.result, s.leader()
	if leader == nil {
		return errNoLeader
	}
	s.writing.Store(true)
	err := s.measure(&r.ShortPause, "short-pause", func() error {
		time.Sleep(time.Until(leader.cpu.occupy(shortPause)))
		return s.awaitLeases()
	})
	if err != nil {
		return err
	}
	err = s.measure(&r.LongPause, "long-pause", func() error {
		s.network.PowerOff(leader.id)
		time.Sleep(longPause)
		s.network.PowerOn(leader.id)
		return s.awaitLeases()
	})
	if s.writing.Store(false); err != nil {
		return err
	}
	err = s.measure(&r.Restart, "restart", func() error {
		rev := s.topology().Rev
		if err := s.restartAll(); err != nil {
			return err
		}
		return s.await("all chains have restarted", func(f *topology.Cluster) bool {
			return replicated(f) && len(f.ChangesSince(rev).Chains) == len(f.Chains)
		})
	})
	if err != nil {
		return err
	}
	if err = s.measure(&r.Settling, "settling", s.awaitUsualLeases); err != nil {
		return err
	}
	return s.measure(&r.Recovered, "recovered", wait(failoverTime))
}

// awaitLeases waits until every server has had its heartbeats answered promptly for a second.
func (s *scenario) awaitLeases() error {
	for began, calm := time.Now(), time.Now(); time.Since(calm) < time.Second; time.Sleep(heartbeat.Interval) {
		if slices.ContainsFunc(s.storage, func(o *storageServer) bool { return o.loop.Age() > lease }) {
			calm = time.Now()
		}
		if time.Since(began) > maxWait {
			return errors.New("heartbeats are still late")
		}
	}
	return nil
}

// awaitUsualLeases waits until the cluster is idle, and heartbeats have their usual interval. Longer leases stretch it.
func (s *scenario) awaitUsualLeases() error {
	if err := s.awaitIdle(); err != nil {
		return err
	}
	for began := time.Now(); time.Since(began) < maxWait; {
		leader := s.leader()
		if leader == nil {
			return errNoLeader
		}
		before := leader.requests.Load()
		time.Sleep(time.Second)
		if leader.requests.Load()-before >= int64(s.Servers)*int64(time.Second/heartbeat.Interval) {
			return nil
		}
	}
	return errors.New("the leases are still extended")
}

func (s *scenario) changeLeader() error {
	if err := s.awaitIdle(); err != nil {
		return err
	}
	old := s.leader()
	s.result.IdleMemory = s.powerOff(old)
	if err := s.measure(&s.result.LeaderChange, "leader-change", wait(failoverTime)); err != nil {
		return err
	}
	s.network.PowerOn(old.id)
	if err := old.start(s.network, s.Servers); err != nil {
		return err
	}
	return s.awaitUsualLeases()
}

func (s *scenario) killServer() error {
	r, victim := &s.result, s.storage[s.Servers-1]
	r.LostReplicas = serving(s.topology(), victim.id)
	err := s.measure(&r.Failover, "failover", func() error {
		killed := time.Now()
		victim.kill()
		err := s.await("the dead server is out of its chains", func(f *topology.Cluster) bool { return serving(f, victim.id) == 0 })
		r.FailoverAfter = time.Since(killed)
		time.Sleep(failoverTime - r.FailoverAfter)
		return err
	})
	if err != nil {
		return err
	}
	rev := s.topology().Rev
	if err := s.await("healing begins", func(f *topology.Cluster) bool { return f.Rev > rev }); err != nil {
		return err
	}
	if err := s.measure(&r.Healing, "healing", func() error { return s.await("all chains are healed", replicated) }); err != nil {
		return err
	}
	leader := s.leader()
	if leader == nil {
		return errNoLeader
	}
	r.HealedMemory = s.powerOff(leader)
	return nil
}

// measure records what the metadata server that leads at the end has done meanwhile.
func (s *scenario) measure(p *Phase, name string, during func() error) error {
	began, rev := time.Now(), s.topology().Rev
	before := make(map[*metadataServer]Phase)
	for _, m := range s.metadata {
		before[m] = s.totals(m)
	}
	cpu, err := s.Profiler.profile(fmt.Sprintf("%d-%s", s.Servers, name), during)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	leader := s.leader()
	if leader == nil {
		return fmt.Errorf("%s: %w", name, errNoLeader)
	}
	a, b := before[leader], s.totals(leader)
	*p = Phase{
		Name: name, Duration: time.Since(began), CPU: cpu[leader.label()], ChangedChains: len(s.topology().ChangesSince(rev).Chains),
		Requests: b.Requests - a.Requests, Inventories: b.Inventories - a.Inventories, Reports: b.Reports - a.Reports,
		Received: b.Received - a.Received, Sent: b.Sent - a.Sent, RoutedChains: b.RoutedChains - a.RoutedChains,
	}
	return nil
}

// totals are the counters since the start.
func (s *scenario) totals(m *metadataServer) Phase {
	return Phase{
		Requests: m.requests.Load(), Received: m.received.Load(), Sent: m.sent.Load(),
		Inventories: s.inventories.Load(), Reports: s.reports.Load(), RoutedChains: s.routedChains.Load(),
	}
}

// powerOff stops a metadata server without closing its peers' connections, and returns the memory that this frees.
func (s *scenario) powerOff(m *metadataServer) int64 {
	before := liveMemory()
	s.network.PowerOff(m.id)
	m.stop()
	return before - liveMemory()
}

func liveMemory() int64 {
	synctest.Wait()
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}
