package engine

import (
	crand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"
)

// Options say which simulation to run. A seed is enough, with Own, NewWorkload or the workload "ledger".
type Options struct {
	Seed     uint64
	Mode     Mode    // "": Safe
	Script   *Script // what to run; nil: what the seed and the next three draw
	Profile  Profile
	Servers  int       // 0: drawn
	Workload string    // one of Workloads; "": drawn
	Blind    bool      // does not count durable copies, so that a loss has to show in what comes of it: for a test of the other checks
	Own      *Own      // a state machine from outside; nil: that of Workload
	Trace    io.Writer // every event as it happens; nil: only the tail of a failure

	// NewWorkload makes the workload that the simulation's parameters name. The ledger and Own need none.
	NewWorkload func(*Simulation) Workload

	Tune  func(*Params)                    // changes what was drawn, for a story
	Story func(*Simulation)                // schedules what happens in it
	OnAck func(s *Simulation, term uint64) // is told of every command answered, with its entry's term
	watch func(*traceLine)                 // is told of every event as it happens
}

// Workloads are the state machines under test.
func Workloads() []string { return []string{"ledger", "tree", "server"} }

var (
	errServerIsSynchronous = errors.New("sim: the workload server applies synchronously only")
	errPairsNeedEnsemble   = errors.New("sim: the profile pairs needs the workload server and at least 3 servers")
)

// Validate refuses what there is not.
func (o *Options) Validate() error {
	profiles := []Profile{PowerLoss, Calm, Degraded, Stalls, Priority, Pairs, Leases, Loading, Limits, Async, Durable, Slow}
	switch {
	case o.Mode != "" && o.Mode != Safe && o.Mode != Beyond:
		return fmt.Errorf("sim: mode %q; there are %s and %s", o.Mode, Safe, Beyond)
	case o.Profile != Mixed && !slices.Contains(profiles, o.Profile):
		return fmt.Errorf("sim: profile %q; there are %s and none", o.Profile, profiles)
	case o.Profile == Pairs && o.Servers != 0 && o.Servers < minPairServers,
		o.Profile == Pairs && o.Workload != "" && o.Workload != "server":
		return errPairsNeedEnsemble
	case o.Profile == Limits && o.Workload != "" && o.Workload != "server":
		return errors.New("sim: the profile limits needs the workload server")
	case o.Profile.appliesAsync() && o.Workload == "server":
		return errServerIsSynchronous
	case o.Workload != "" && !slices.Contains(Workloads(), o.Workload):
		return fmt.Errorf("sim: workload %q; there are %s", o.Workload, strings.Join(Workloads(), " and "))
	case o.Servers < 0 || o.Servers > maxServers:
		return fmt.Errorf("sim: %d servers; 1 to %d, or 0 to draw it", o.Servers, maxServers)
	}
	return nil
}

// Result is what came of a simulation.
type Result struct {
	Seed      uint64
	Mode      Mode
	Params    string
	Violation string   // what was broken, empty if nothing
	Trace     []string // the last events before it
	Hash      uint64   // of all events
	Events    int
	Steps     uint64 // that clients took
	SimUs     int64  // simulated time, microseconds
	Stats     Stats
	Figures   any `json:",omitempty"` // what a Service has counted
}

// Stats count what happened, so that a test can see that the weather was bad enough.
type Stats struct {
	Commands, Acked, Unknown, Barriers, Expiries, LateExpiries int
	Torn, Stops, Promotions, Pauses                            int
	Breaks, Snapshots, Installs, Leaders                       int
	Replays                                                    int
	Rots, Lies, Condemned                                      int
	ReadErrors, SyncErrors, NoSpace                            int
	SnapshotFailures, StartFailures, Crashes                   int
	Frames, Lost, Doubled, Overtaken                           int
	Whole, Halted                                              int // runs that ended with everything done, and, beyond the fault budget, without
	Faults                                                     [faultKinds]int
	Apply                                                      ApplyStats
}

// Add adds up the figures of several runs.
func (s *Stats) Add(o *Stats) {
	a, b := append(s.Fields(), s.ApplyFields()...), append(o.Fields(), o.ApplyFields()...)
	for i := range a {
		*a[i].N += *b[i].N
	}
}

// StatField is a counter of Stats, with its name in reports.
type StatField struct {
	Name string
	N    *int
}

// Fields are the figures that ApplyFields does not list.
func (s *Stats) Fields() []StatField {
	fields := []StatField{
		{"commands", &s.Commands}, {"acked", &s.Acked}, {"unknown", &s.Unknown}, {"barriers", &s.Barriers}, {"expiries", &s.Expiries},
		{"late expiries", &s.LateExpiries}, {"torn writes", &s.Torn}, {"stops", &s.Stops},
		{"promotions", &s.Promotions}, {"pauses", &s.Pauses}, {"breaks", &s.Breaks},
		{"snapshots", &s.Snapshots}, {"installs", &s.Installs}, {"leaders", &s.Leaders}, {"replays", &s.Replays},
		{"rots", &s.Rots}, {"lies", &s.Lies}, {"condemned", &s.Condemned},
		{"read errors", &s.ReadErrors}, {"sync errors", &s.SyncErrors}, {"writes without space", &s.NoSpace},
		{"failed snapshots", &s.SnapshotFailures}, {"failed starts", &s.StartFailures}, {"crashes", &s.Crashes},
		{"frames", &s.Frames}, {"lost", &s.Lost}, {"doubled", &s.Doubled}, {"overtaken", &s.Overtaken}, {"whole at the end", &s.Whole}, {"halted", &s.Halted},
	}
	for i := range faultKinds {
		if i < baseFaults || i >= applyFaults {
			fields = append(fields, StatField{"fault " + faultTable[i].name, &s.Faults[i]})
		}
	}
	return fields
}

// String lists the figures.
func (s *Stats) String() string {
	var b strings.Builder
	fields := s.Fields()
	if s.Apply.Jobs > 0 {
		fields = append(fields, s.ApplyFields()...)
	}
	for i, f := range fields {
		if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "%d %s", *f.N, f.Name)
	}
	return b.String()
}

// String is a report for people: the seed first.
func (r *Result) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: ", r.Seed)
	if r.Violation == "" {
		fmt.Fprintf(&b, "ok, %d events in %.1f simulated seconds, trace hash %016x\n%s\n%s", r.Events, float64(r.SimUs)/1e6, r.Hash, r.Params, &r.Stats)
		return b.String()
	}
	fmt.Fprintf(&b, "VIOLATION: %s\n%s\n%s\n", r.Violation, r.Params, &r.Stats)
	if len(r.Trace) > 0 {
		b.WriteString("the last events:\n")
	}
	for _, l := range r.Trace {
		b.WriteString(l)
		b.WriteByte('\n')
	}
	fmt.Fprintf(&b, "seed %d: VIOLATION: %s", r.Seed, r.Violation)
	return b.String()
}

// violation is what fail panics with.
type violation string

// Simulation is one run. Everything in it happens in one goroutine.
type Simulation struct {
	Options Options
	Params  Params
	Now     int64 // microseconds
	heap    eventHeap
	trace   *trace
	Stats   Stats
	done    bool
	Calm    bool // the faults are over

	badUntil      int64 // the network is bad
	quietSince    int64 // the clients have stopped
	settleBy      int64
	barriersAsked bool

	steadyTerm uint64 // see noteSteady; 0: none
	leaderHung bool   // a leader's state machine has hung for its timeout

	episode *episode // nil but in the profile Degraded
	contest *contest // nil but in the profile Priority

	script     *Script
	faults     Random // of the fault that is happening
	ClientRand Random
	steps      uint64 // that clients have taken

	Workload  Workload // nil for the ledger and for Own
	service   Service  // the workload, if it is one
	TroubleAt int64    // when something changed last: a leader, a process

	Servers   []*Server // server id i+1 at i
	ghost     *ghost
	Processes uint64
	Clients   uint64
}

// Run runs one simulation. Raft draws its election jitter from crypto/rand.Reader, which Run replaces while it runs: nothing
// else in the process may need it meanwhile, and only one Run at a time is possible.
func Run(o Options) *Result {
	old := crand.Reader
	defer func() { crand.Reader = old }()
	if o.Own != nil {
		o.Workload = workloadOwn
	}
	s := &Simulation{Options: o, trace: newTrace(o.Trace), script: o.Script}
	if s.script == nil {
		s.script = Draw(&o)
	}
	s.trace.watch = o.watch
	s.Params = s.script.params
	s.faults, s.ClientRand = newRandom(s.script.seed, streamFault, 0), newRandom(s.script.seed, streamClients, 0)
	s.ghost = newGhost(s)
	r := &Result{Seed: s.script.seed, Mode: s.script.mode, Params: s.Params.String()}
	if s.Params.Degraded {
		s.episode = drawEpisode(s.script.seed, s.Params.servers)
		r.Params += "\n" + s.episode.String()
	}
	if s.Params.contest {
		s.contest = newContest(s)
		r.Params += "\n" + s.contest.String()
	}
	if o.Own == nil && s.Params.Workload != "ledger" {
		if o.NewWorkload == nil {
			r.Violation = fmt.Sprintf("the workload %q needs Options.NewWorkload", s.Params.Workload)
			return r
		}
		s.Workload = o.NewWorkload(s)
		s.service, _ = s.Workload.(Service)
	}
	if s.service != nil {
		r.Params += "\n" + s.service.String()
	}
	r.Violation = s.run(&r.Events)
	if r.Violation != "" {
		r.Trace = s.trace.tail()
	}
	if s.service != nil {
		r.Figures = s.service.Figures()
	}
	r.Hash, r.SimUs, r.Stats, r.Steps = s.trace.sum.Sum64(), s.Now, s.Stats, s.steps
	return r
}

// run returns the violation that ended the simulation, or nothing.
func (s *Simulation) run(events *int) (bad string) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case violation:
			bad = string(v)
		case crash:
			bad = fmt.Sprintf("panic: %v\n%s", v.what, v.stack)
		default:
			bad = fmt.Sprintf("panic: %v\n%s", v, debug.Stack())
		}
	}()
	s.build()
	for !s.done {
		e, ok := s.heap.pop()
		if !ok {
			s.Fail("nothing is left to happen")
		}
		s.Now = e.at
		e.do()
		if *events++; *events > maxEvents {
			s.Fail("the simulation does not end: %d events", maxEvents)
		}
	}
	return ""
}

// build founds the ensemble and schedules the faults and their end.
func (s *Simulation) build() {
	for i := range s.Params.servers {
		s.Servers = append(s.Servers, newServer(s, uint16(i+1)))
	}
	s.connectAll()
	for _, v := range s.Servers {
		s.After(v.timeRand.Between(0, 100*millisecond), v.start)
	}
	if s.service != nil {
		s.service.Begin()
	}
	s.scheduleFaults()
	if s.episode != nil {
		s.After(EpisodeStart, func() { s.episode.begin(s) })
	}
	if s.contest != nil {
		s.contest.schedule()
	}
	if s.Options.Story != nil {
		s.Options.Story(s)
	}
}

// After schedules something that no process owns.
func (s *Simulation) After(us int64, do func()) { s.heap.push(s.Now+us, do) }

// Fail ends the simulation with a violation.
func (s *Simulation) Fail(format string, args ...any) {
	panic(violation(fmt.Sprintf(format, args...)))
}

// Log adds a line to the trace.
func (s *Simulation) Log(server uint16, format string, a, b, c uint64) {
	s.trace.add(traceLine{at: s.Now, server: server, format: format, a: a, b: b, c: c})
}

// Leader is the server that leads and may take commands, nil if there is none.
func (s *Simulation) Leader() *Server {
	for _, v := range s.Servers {
		if v.Process != nil && v.Process.Lead.Mine {
			return v
		}
	}
	return nil
}

// founders are the raft ids of the first members.
func (s *Simulation) founders() []uint64 {
	var ids []uint64
	for _, v := range s.Servers {
		if !v.observer {
			ids = append(ids, uint64(v.founderID))
		}
	}
	return ids
}
