package engine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Profile narrows what a seed may draw.
type Profile string

// The profiles.
const (
	// Mixed draws everything: the default.
	Mixed Profile = ""
	// PowerLoss is about power cuts at any sector, of one server, some or all, one after the other.
	PowerLoss Profile = "power"
	// Calm has no faults at all: to measure, and to see that nothing goes wrong by itself.
	Calm Profile = "calm"
	// Async applies commands beside the node, and adds slow and hung state machines to the faults of Mixed.
	Async Profile = "async"
	// Durable is Async with the state in a database, which fails too.
	Durable Profile = "durable"
	// Slow is Async or Durable with no faults but slow and hung state machines. Only a hung leader may be replaced, and it must be.
	Slow Profile = "slow"
	// Degraded has production's timeouts, and no faults but slow disks, slow links, a wrong clock and a leader's death. The
	// servers have to go on serving meanwhile.
	Degraded Profile = "degraded"
	// Stalls stops each kind of a server's goroutines in turn for longer than a session.
	Stalls Profile = "stalls"
	// Priority has production's timeouts, leader priorities, and one episode of slowness or a leader's failure. The highest healthy
	// priority has to lead, with no needless election.
	Priority Profile = "priority"
	// Pairs has production's timeouts, and two overlapping faults that last or repeat. Whatever majority they leave has
	// to serve, and readiness has to agree with what clients see.
	Pairs Profile = "pairs"
	// Leases has the faults of Mixed, frequent reads under the leader's lease, and elections that take less than one.
	Leases Profile = "leases"
	// Loading has the faults of Mixed, and servers that take up to seconds to load their state at a start.
	Loading Profile = "loading"
	// Limits has the workload "server", and an operator who sets, changes and removes quotas on rates, watches and
	// ephemeral znodes. Its seeds take turns with the faults of Calm, Mixed and Stalls.
	Limits Profile = "limits"
)

// Faults returns the profile whose faults a run has.
func (o *Options) Faults() Profile {
	if o.Profile == Limits {
		return [...]Profile{Calm, Mixed, Stalls}[o.Seed%3]
	}
	return o.Profile
}

// Mode says how much may go wrong at a time.
type Mode string

// The modes.
const (
	// Safe keeps to the fault budget: at most a minority of the voters' disks is lost or damaged at a time. After the healing everything has to be
	// answered, equal and whole. The default.
	Safe Mode = "safe"
	// Beyond knows no budget: any number of disks is lost or damaged, at any time. The ensemble may stop for good; what it says has to be true as ever.
	Beyond Mode = "beyond"
)

// Params are what a seed draws: the ensemble and the weather.
type Params struct {
	servers   int
	Observers int    // of the servers, the last ones
	Workload  string // one of Workloads

	TickUs         int64
	ElectionTicks  int
	HeartbeatTicks int
	inflight       int // batches
	SnapshotBytes  int64
	KeepBytes      int64
	SegmentBytes   int64
	cacheBytes     int64
	direct         bool  // the disks can write past the page cache
	GatherUs       int64 // events of so long a time go into one Flush

	Lossy     bool // messages are lost, doubled and overtaken; otherwise links are streams
	loss, dup float64
	refuse    float64 // a Send that finds a full queue
	DelayUs   int64   // mean
	MinUs     int64
	SyncUs    int64 // mean
	Stall     float64

	Clients    int
	SubmitUs   int64 // mean time between two chunks of one server
	barrierUs  int64
	Bulk       bool // now and then a command of many kilobytes
	expiryTick float64

	FaultPhase int64           // microseconds
	downUs     int64           // mean time that a server is down
	FaultUs    int64           // mean time between two faults
	weights    [faultKinds]int // of the faults; with FaultUs they are drawn from and not part of a script

	Degraded bool // see episode
	Stalls   bool // a Service stalls its goroutines
	Pairs    bool // see FaultPair
	Limits   bool // a Service's quotas change

	leases     bool // see leaseReads
	leaderOnly bool // clients use only a server that leads, as far as it knows

	priorities string // of the servers, separated by spaces
	contest    bool   // see contest

	applyParams
}

func drawParams(r Random, o *Options) Params {
	p := Params{
		servers: 1 + r.Pick([]int{2, 2, 10, 2, 5, 1, 2}),
		TickUs:  r.Between(5, 20) * millisecond, ElectionTicks: int(r.Between(10, 50)),
		inflight:      1 + r.IntN(4),
		SnapshotBytes: r.Between(1, 8) << 10 << r.IntN(6), KeepBytes: r.Between(0, 64) << 10,
		SegmentBytes: 32 << 10 << r.IntN(4), cacheBytes: 1 << 10 << r.IntN(10), direct: r.Chance(0.5),
		GatherUs: r.Between(0, 1) * r.Between(0, 2000),
		Lossy:    r.Chance(0.5), refuse: r.Float64() * 0.01,
		MinUs: r.Between(20, 500), DelayUs: r.Between(50, 10_000), SyncUs: r.Between(50, 20_000), Stall: r.Float64() * 0.02,
		Clients: int(r.Between(1, 8)), SubmitUs: r.Between(5, 60) * millisecond, barrierUs: r.Between(20, 200) * millisecond,
		Bulk: r.Chance(0.1), expiryTick: r.Float64() * 0.2,
		FaultPhase: r.Between(2, 10) * second, FaultUs: r.Between(50, 1000) * millisecond, downUs: r.Between(10, 1500) * millisecond,
	}
	if p.servers > 1 && r.Chance(0.2) {
		p.Observers = 1 + r.IntN(min(p.servers-1, 2))
	}
	p.HeartbeatTicks = max(1, p.ElectionTicks/int(r.Between(5, 10)))
	if p.Lossy {
		p.loss, p.dup = r.Float64()*r.Float64()*0.2, r.Float64()*0.1
	}
	p.Workload = Workloads()[r.IntN(len(Workloads()))]
	for i := range baseFaults { // a swarm: each seed leaves out some kinds of fault
		if r.Chance(0.6) {
			p.weights[i] = int(r.Between(1, 10))
		}
	}
	p.budget(r, o.Mode)
	p.narrow(o)
	if o.Profile == Degraded {
		p.degrade(newRandom(o.Seed, StreamSlowness, 3), o)
	}
	if o.Faults() == Stalls {
		p.stallEach(newRandom(o.Seed, StreamSlowness, 3), o)
	}
	if o.Profile == Pairs {
		p.pairFaults(newRandom(o.Seed, streamPairs, 0), o)
	}
	if o.Profile == Priority {
		p.prioritize(newRandom(o.Seed, streamPriority, 1), o)
	}
	if o.Profile == Leases {
		p.leaseReads(newRandom(o.Seed, streamLeases, 0), o)
	}
	if o.Profile.appliesAsync() {
		p.drawApply(newRandom(o.Seed, streamApply, 0), o)
	}
	p.mixPriorities(o)
	return p
}

// budget takes faults out that would be more than what the mode allows.
func (p *Params) budget(r Random, mode Mode) {
	if mode == Beyond {
		for _, k := range diskLosing {
			p.weights[k] += int(r.Between(0, 5))
		}
		p.weights[faultDisaster] = int(r.Between(0, 2)) // after one there is not much left to go wrong
		return
	}
	p.weights[faultDisaster] = 0
	// How many disks may be lost depends on who votes, and a change of that under way can't be seen from outside: not both in one seed.
	if r.Chance(0.5) {
		p.weights[faultReshape] *= 3
	} else {
		p.weights[faultReshape] = 0
		return
	}
	for _, k := range diskLosing {
		p.weights[k] = 0
	}
}

// narrow applies what the caller asked for.
func (p *Params) narrow(o *Options) {
	if o.Servers != 0 {
		p.servers = min(o.Servers, maxServers)
		p.Observers = min(p.Observers, p.servers-1)
	}
	if o.Workload != "" {
		p.Workload = o.Workload
	}
	if o.Profile == Limits {
		p.Limits, p.Workload, p.FaultPhase = true, "server", 2*p.FaultPhase
	}
	switch o.Faults() {
	case PowerLoss:
		p.weights = [faultKinds]int{faultKill: 2, faultPower: 6, faultPowerAll: 6, faultTornWrite: 8, faultStop: 1, faultSnapshot: 2, faultBreakLink: 1, faultRot: 1}
		p.FaultUs, p.downUs = min(p.FaultUs, 400*millisecond), min(p.downUs, 300*millisecond)
		p.FaultPhase = min(p.FaultPhase, 8*second)
	case Calm:
		p.weights = [faultKinds]int{}
		p.Lossy, p.loss, p.dup, p.refuse, p.Stall = false, 0, 0, 0, 0
	}
}

// stallEach makes what was drawn a healthy ensemble with production's settings, for the profile Stalls.
func (p *Params) stallEach(r Random, o *Options) {
	if o.Servers == 0 {
		p.servers = 1 + 2*r.Pick([]int{1, 8, 1})
	}
	p.makeHealthy()
	if p.servers == 5 {
		p.Observers = 1
	}
	p.Stalls, p.Workload, p.FaultPhase = true, "server", EpisodeStart+StallTurns*StallTurnUs
}

// SetWeights says how likely each fault is, by its name in scripts. Those that are not named do not happen.
func (p *Params) SetWeights(weights map[string]int) {
	for kind, f := range faultTable {
		p.weights[kind] = weights[f.name]
	}
}

// paramField is a parameter as a script names it.
type paramField struct {
	name string
	at   any
}

// fields are the parameters that a script spells out.
func (p *Params) fields() []paramField {
	return append([]paramField{
		{"servers", &p.servers}, {"observers", &p.Observers}, {"workload", &p.Workload},
		{"tick-us", &p.TickUs}, {"election-ticks", &p.ElectionTicks}, {"heartbeat-ticks", &p.HeartbeatTicks}, {"inflight", &p.inflight},
		{"snapshot-bytes", &p.SnapshotBytes}, {"keep-bytes", &p.KeepBytes}, {"segment-bytes", &p.SegmentBytes}, {"cache-bytes", &p.cacheBytes},
		{"direct", &p.direct}, {"gather-us", &p.GatherUs},
		{"lossy", &p.Lossy}, {"loss", &p.loss}, {"dup", &p.dup}, {"refuse", &p.refuse}, {"delay-us", &p.DelayUs}, {"min-us", &p.MinUs},
		{"sync-us", &p.SyncUs}, {"stall", &p.Stall},
		{"clients", &p.Clients}, {"submit-us", &p.SubmitUs}, {"barrier-us", &p.barrierUs}, {"bulk", &p.Bulk}, {"expiry-tick", &p.expiryTick},
		{"fault-phase", &p.FaultPhase}, {"down-us", &p.downUs}, {"degraded", &p.Degraded}, {"priorities", &p.priorities}, {"contest", &p.contest},
		{"stalls", &p.Stalls}, {"pairs", &p.Pairs}, {"leases", &p.leases}, {"leader-only", &p.leaderOnly},
		{"limits", &p.Limits},
	}, p.applyParams.fields()...)
}

func (f *paramField) parse(text string) (err error) {
	switch v := f.at.(type) {
	case *int:
		*v, err = strconv.Atoi(text)
	case *int64:
		*v, err = strconv.ParseInt(text, 10, 64)
	case *bool:
		*v, err = strconv.ParseBool(text)
	case *float64:
		*v, err = strconv.ParseFloat(text, 64)
	case *string:
		*v = text
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.name, err)
	}
	return nil
}

// validate refuses what the simulation can't be built of.
func (p *Params) validate() error {
	switch {
	case p.servers < 1 || p.servers > maxServers:
		return fmt.Errorf("sim: servers %d is not between 1 and %d", p.servers, maxServers)
	case p.Pairs && (p.servers < minPairServers || p.Workload != "server"):
		return errPairsNeedEnsemble
	case p.Observers < 0 || p.Observers >= p.servers:
		return fmt.Errorf("sim: observers %d of %d servers: somebody has to vote", p.Observers, p.servers)
	case !slices.Contains(Workloads(), p.Workload):
		return fmt.Errorf("sim: workload %q; there are %s", p.Workload, strings.Join(Workloads(), " and "))
	case p.TickUs <= 0 || p.ElectionTicks < 2 || p.HeartbeatTicks < 1 || p.HeartbeatTicks >= p.ElectionTicks || p.inflight < 1:
		return fmt.Errorf("sim: tick-us %d, election-ticks %d, heartbeat-ticks %d, inflight %d: no node can be made of these", p.TickUs, p.ElectionTicks, p.HeartbeatTicks, p.inflight)
	case p.SegmentBytes < 32<<10 || p.SubmitUs <= 0 || p.barrierUs <= 0 || p.FaultPhase < 0 || p.FaultPhase > maxFaultPhase || p.Clients < 1 || p.Clients > maxClients:
		return fmt.Errorf("sim: segment-bytes %d (at least %d), submit-us %d, barrier-us %d, fault-phase %d (at most %d), clients %d (1 to %d)",
			p.SegmentBytes, 32<<10, p.SubmitUs, p.barrierUs, p.FaultPhase, maxFaultPhase, p.Clients, maxClients)
	}
	if err := p.validatePriorities(); err != nil {
		return err
	}
	return p.applyParams.validate(p.Workload)
}

// String tells what was drawn, for the head of a report.
func (p *Params) String() string {
	return fmt.Sprintf("%d servers (%d observers), %s, tick %d ms, election %d ticks, heartbeat %d; %d batches in flight, snapshot %d B, keep %d B, segment %d B, cache %d B, direct %v; "+
		"lossy %v (%.3f lost, %.3f doubled), delay %d µs, sync %d µs, gather %d µs; %d clients, a chunk each %d ms; faults for %d s",
		p.servers, p.Observers, p.Workload, p.TickUs/millisecond, p.ElectionTicks, p.HeartbeatTicks, p.inflight, p.SnapshotBytes, p.KeepBytes, p.SegmentBytes, p.cacheBytes, p.direct,
		p.Lossy, p.loss, p.dup, p.DelayUs, p.SyncUs, p.GatherUs, p.Clients, p.SubmitUs/millisecond, p.FaultPhase/second) + p.describe() + p.describePriorities()
}
