package sim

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
	slowViews         float64 // share of the views that take seconds to write
	installCrash      float64 // chance of a crash at each step of an install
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
func (p *params) drawApply(r random, o *Options) {
	if o.Servers == 0 {
		p.servers = 1 + r.pick([]int{1, 1, 12, 1, 2})
		p.observers = min(p.observers, p.servers-1)
	}
	if o.Workload == "" {
		p.workload = Workloads()[r.pick([]int{7, 1})]
	}
	p.faultPhase, p.faultUs, p.downUs = r.between(2, 4)*second, r.between(60, 300)*millisecond, min(p.downUs, 500*millisecond)
	p.tickUs, p.submitUs = max(p.tickUs, 10*millisecond), max(p.submitUs, 25*millisecond)
	p.snapshotBytes, p.keepBytes = min(p.snapshotBytes, 32<<10), p.keepBytes>>r.IntN(4)
	p.applyUs, p.applyTimeoutTicks = 10<<r.IntN(12), int(r.between(10, 40))
	p.slowViews, p.installCrash = r.Float64()*0.6, r.Float64()*0.2
	p.drawModes(r, o.Profile)
	if o.Profile == Slow {
		p.makeSteady(r)
		return
	}
	p.weights[faultKill] += 4
	p.weights[faultStop] += 3
	p.weights[faultPower] += 6
	for k := baseFaults; k < applyFaults; k++ {
		if r.chance(0.7) {
			p.weights[k] = int(r.between(3, 15))
		}
	}
	if p.weights[faultFlood] = 0; r.chance(0.05) { // it costs as much as several runs
		p.weights[faultFlood] = 10
	}
	if p.weights[faultReshape] > 0 && o.Mode != Beyond { // see budget
		p.weights[faultDatabaseLost], p.weights[faultDatabaseReverted], p.weights[faultDatabaseForeign] = 0, 0, 0
	}
}

// drawModes gives the profile's mode to all servers, or in a third of the runs to the first and any mode to the others.
func (p *params) drawModes(r random, profile Profile) {
	main := applyAsync
	if profile == Durable || profile == Slow && r.chance(0.5) {
		main = applyDurable
	}
	modes, mixed := []byte{byte(main)}, r.chance(1.0/3)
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
func (p *params) makeSteady(r random) {
	p.steady, p.installCrash = true, 0
	p.lossy, p.loss, p.dup, p.refuse, p.stall = false, 0, 0, 0, 0
	p.delayUs, p.syncUs = min(p.delayUs, millisecond), min(p.syncUs, millisecond)
	p.electionTicks, p.heartbeatTicks, p.faultUs = 20, 3, 3*p.faultUs
	p.weights = [faultKinds]int{faultSlowApply: 4, faultHangApply: 4 * r.IntN(3), faultSnapshot: 1, faultExport: 1}
}

func (p *applyParams) fields() []paramField {
	return []paramField{
		{"apply", &p.apply}, {"apply-us", &p.applyUs}, {"apply-timeout-ticks", &p.applyTimeoutTicks},
		{"slow-views", &p.slowViews}, {"install-crash", &p.installCrash}, {"steady", &p.steady},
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

// applyFields are the figures that only the profiles Async, Durable and Slow raise.
func (s *Stats) applyFields() []statField {
	a := &s.Apply
	fields := []statField{
		{"jobs", &a.Jobs}, {"interrupted jobs", &a.Interrupted}, {"stalls", &a.Stalls}, {"handovers by hung leaders", &a.Handovers},
		{"canceled views", &a.CanceledViews}, {"exports", &a.Exports}, {"commits", &a.Commits}, {"lost commits", &a.LostCommits},
		{"resumes", &a.Resumes}, {"rejoins", &a.Rejoins}, {"crashes in installs", &a.InstallCrashes}, {"database errors", &a.DatabaseErrors},
	}
	for k := baseFaults; k < applyFaults; k++ {
		fields = append(fields, statField{"fault " + faultTable[k].name, &s.Faults[k]})
	}
	return fields
}
