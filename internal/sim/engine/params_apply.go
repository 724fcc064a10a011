package engine

import (
	"fmt"
	"strings"
)

// applyMode is how a server runs its state machine.
type applyMode byte

// The modes, as the letters of params.apply.
const (
	applySync    applyMode = 's' // the node calls it
	applyAsync   applyMode = 'a' // a node.Applier does
	applyDurable applyMode = 'd' // likewise, and its state is in a database
)

// applyParams are drawn only by the profiles Async, Durable and Slow, from a random stream of their own.
type applyParams struct {
	apply             string  // the applyMode of each server at its first start; servers beyond its end are synchronous
	applyUs           int64   // mean duration of a job
	applyTimeoutTicks int     // node.Config.ApplyTimeoutTicks
	SlowViews         float64 // share of the views that take seconds to write
	InstallCrash      float64 // chance of a crash at each step of an install
	steady            bool    // only state machines misbehave, so that every election has to be explained by them
}

// appliesAsync reports whether the profile runs state machines beside the node.
func (p Profile) appliesAsync() bool { return p == Async || p == Durable || p == Slow }

func (p *applyParams) modeOf(server uint16) applyMode {
	if int(server) > len(p.apply) {
		return applySync
	}
	return applyMode(p.apply[server-1])
}

// drawApply adapts what was drawn to a profile that applies asynchronously. The runs are short and small, with frequent faults.
func (p *Params) drawApply(r Random, o *Options) {
	if o.Servers == 0 {
		p.servers = 1 + r.Pick([]int{1, 1, 12, 1, 2})
		p.Observers = min(p.Observers, p.servers-1)
	}
	if o.Workload == "" {
		p.Workload = Workloads()[r.Pick([]int{7, 1})]
	}
	p.FaultPhase, p.FaultUs, p.downUs = r.Between(2, 4)*second, r.Between(60, 300)*millisecond, min(p.downUs, 500*millisecond)
	p.TickUs, p.SubmitUs = max(p.TickUs, 10*millisecond), max(p.SubmitUs, 25*millisecond)
	p.SnapshotBytes, p.KeepBytes = min(p.SnapshotBytes, 32<<10), p.KeepBytes>>r.IntN(4)
	p.applyUs, p.applyTimeoutTicks = 10<<r.IntN(12), int(r.Between(10, 40))
	p.SlowViews, p.InstallCrash = r.Float64()*0.6, r.Float64()*0.2
	p.drawModes(r, o.Profile)
	if o.Profile == Slow {
		p.makeSteady(r)
		return
	}
	p.weights[faultKill] += 4
	p.weights[faultStop] += 3
	p.weights[faultPower] += 6
	for k := baseFaults; k < applyFaults; k++ {
		if r.Chance(0.7) {
			p.weights[k] = int(r.Between(3, 15))
		}
	}
	if p.weights[faultFlood] = 0; r.Chance(0.05) { // it costs as much as several runs
		p.weights[faultFlood] = 10
	}
	if p.weights[faultReshape] > 0 && o.Mode != Beyond { // see budget
		p.weights[faultDatabaseLost], p.weights[faultDatabaseReverted], p.weights[faultDatabaseForeign] = 0, 0, 0
	}
}

// drawModes gives the profile's mode to all servers, or in a third of the runs to the first and any mode to the others.
func (p *Params) drawModes(r Random, profile Profile) {
	main := applyAsync
	if profile == Durable || profile == Slow && r.Chance(0.5) {
		main = applyDurable
	}
	modes, mixed := []byte{byte(main)}, r.Chance(1.0/3)
	for len(modes) < p.servers {
		mode := main
		if mixed {
			mode = [...]applyMode{applySync, applyAsync, applyDurable}[r.IntN(3)]
		}
		modes = append(modes, byte(mode))
	}
	p.apply = string(modes)
}

// makeSteady leaves the network and the disks no reason to cause an election.
func (p *Params) makeSteady(r Random) {
	p.steady, p.InstallCrash = true, 0
	p.Lossy, p.loss, p.dup, p.refuse, p.Stall = false, 0, 0, 0, 0
	p.DelayUs, p.SyncUs = min(p.DelayUs, millisecond), min(p.SyncUs, millisecond)
	p.ElectionTicks, p.HeartbeatTicks, p.FaultUs = 20, 3, 3*p.FaultUs
	p.weights = [faultKinds]int{faultSlowApply: 4, faultHangApply: 4 * r.IntN(3), faultSnapshot: 1, faultExport: 1}
}

func (p *applyParams) fields() []paramField {
	return []paramField{
		{"apply", &p.apply}, {"apply-us", &p.applyUs}, {"apply-timeout-ticks", &p.applyTimeoutTicks},
		{"slow-views", &p.SlowViews}, {"install-crash", &p.InstallCrash}, {"steady", &p.steady},
	}
}

func (p *applyParams) validate(workload string) error {
	switch {
	case p.apply == "":
	case strings.Trim(p.apply, "sad") != "":
		return fmt.Errorf("sim: apply %q: one letter for each server, s (synchronous), a (asynchronous) or d (durable)", p.apply)
	case workload == "server":
		return errServerIsSynchronous
	case p.applyTimeoutTicks < 1:
		return fmt.Errorf("sim: apply-timeout-ticks %d: at least 1", p.applyTimeoutTicks)
	}
	return nil
}

// describe continues params.String.
func (p *applyParams) describe() string {
	if p.apply == "" {
		return ""
	}
	return fmt.Sprintf("; apply modes %s, %d µs per job, timeout %d ticks", p.apply, p.applyUs, p.applyTimeoutTicks)
}

// ApplyStats count what happened to state machines that run beside the node.
type ApplyStats struct {
	Jobs, Interrupted, Stalls, Handovers, CanceledViews, Exports           int
	Commits, LostCommits, Resumes, Rejoins, InstallCrashes, DatabaseErrors int
}

// ApplyFields are the figures that only the profiles Async, Durable and Slow raise.
func (s *Stats) ApplyFields() []StatField {
	a := &s.Apply
	fields := []StatField{
		{"jobs", &a.Jobs}, {"interrupted jobs", &a.Interrupted}, {"stalls", &a.Stalls}, {"handovers by hung leaders", &a.Handovers},
		{"canceled views", &a.CanceledViews}, {"exports", &a.Exports}, {"commits", &a.Commits}, {"lost commits", &a.LostCommits},
		{"resumes", &a.Resumes}, {"rejoins", &a.Rejoins}, {"crashes in installs", &a.InstallCrashes}, {"database errors", &a.DatabaseErrors},
	}
	for k := baseFaults; k < applyFaults; k++ {
		fields = append(fields, StatField{"fault " + faultTable[k].name, &s.Faults[k]})
	}
	return fields
}
