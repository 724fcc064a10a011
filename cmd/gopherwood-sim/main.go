// Command gopherwood-sim runs whole ensembles from seeds, in simulated time over simulated disks and networks, and checks what Gopherwood promises
// after every event (internal/sim).
//
//	gopherwood-sim -seed 4711                          one seed: every event, the same each time to the last byte
//	gopherwood-sim -seeds 10000 -j 4                   many, in four processes
//	gopherwood-sim -seeds 1000 -mode beyond            more faults than an ensemble can bear: it may stop, and may not lie
//	gopherwood-sim -seed 4711 -shrink -o bug.sim       a failing seed, shortened to what matters, as a script
//	gopherwood-sim -script bug.sim -svg bug.svg        a script, as a picture of servers over time
//
// It ends with 0 if nothing is broken, 1 if something is, and 2 if it was asked for something that there is not.
package main

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/term"

	"gopherwood/internal/sim"
	"gopherwood/internal/sim/engine"
	"gopherwood/internal/sim/planted"
)

const (
	exitOK        = 0
	exitViolation = 1
	exitUsage     = 2
)

func main() {
	debug.SetGCPercent(400) // a simulation is garbage, mostly
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// command is what was asked for.
type command struct {
	o                engine.Options
	seed             seedFlag
	seeds, first     uint64
	stride, jobs     uint64
	limit            time.Duration
	shrink, keep     bool
	quiet, asJSON    bool
	script, svg, out string
	from, to         float64 // seconds
	runs             int
	args             []string // as given, for the workers
	stdout, stderr   io.Writer
	progress         io.Writer // lines that replace each other: for a screen, not for a file
}

// seedFlag is a number that may be missing.
type seedFlag struct {
	n   uint64
	set bool
}

func (f *seedFlag) String() string { return fmt.Sprint(f.n) }

func (f *seedFlag) Set(s string) error {
	f.set = true
	_, err := fmt.Sscan(s, &f.n)
	return err
}

func run(args []string, stdout, stderr io.Writer) int {
	c := &command{args: args, stdout: stdout, stderr: stderr, progress: io.Discard}
	c.o.NewWorkload = sim.NewWorkload
	if f, ok := stderr.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		c.progress = f
	}
	if err := c.parse(args); err != nil {
		if !errors.Is(err, flag.ErrHelp) {
			fmt.Fprintf(stderr, "gopherwood-sim: %v\n", err)
		}
		return exitUsage
	}
	code, err := c.do()
	if err != nil {
		fmt.Fprintf(stderr, "gopherwood-sim: %v\n", err)
		return exitUsage
	}
	return code
}

func (c *command) parse(args []string) error {
	f := flag.NewFlagSet("gopherwood-sim", flag.ContinueOnError)
	f.SetOutput(c.stderr)
	var mode, profile, plant string
	f.Var(&c.seed, "seed", "run this `seed` and print every event")
	f.Uint64Var(&c.seeds, "seeds", 100, "number of seeds to run")
	f.Uint64Var(&c.first, "start", 1, "first seed")
	f.Uint64Var(&c.stride, "stride", 1, "run only every n-th seed")
	f.Uint64Var(&c.jobs, "j", 1, "number of worker processes")
	f.DurationVar(&c.limit, "for", 0, "start no more seeds after this `duration`, such as 3m; 0 for no limit")
	f.BoolVar(&c.keep, "keep", false, "continue after a violation")
	f.BoolVar(&c.quiet, "quiet", false, "print results, not events")
	f.BoolVar(&c.asJSON, "json", false, "print one line of JSON for every seed")
	f.StringVar(&mode, "mode", "safe", "safe: stay within the fault budget, then heal and check liveness; beyond: no budget, and check only safety")
	f.StringVar(&profile, "profile", "", "faults to inject: all if empty, power (power loss only), calm (none),\n"+
		"async or durable (all, with that kind of state machine), slow (slow and hung state machines only),\n"+
		"degraded (slow disks, slow links and wrong clocks only, with production's timeouts), "+
		"stalls (of a server's goroutines),\n"+
		"priority (leader priorities, likewise), pairs (two overlapping or repeated faults, likewise),\n"+
		"leases (all, with reads under the leader's lease), loading (all, with slow starts),\n"+
		"or limits (none, all or stalls, with quotas on rates, watches and ephemeral znodes)")
	f.StringVar(&c.o.Workload, "workload", "", strings.Join(engine.Workloads(), " or ")+"; drawn from the seed if empty")
	f.IntVar(&c.o.Servers, "servers", 0, "number of servers; drawn from the seed if 0")
	f.StringVar(&c.script, "script", "", "run this script `file` instead of a seed")
	f.BoolVar(&c.shrink, "shrink", false, "minimize a failing seed or script")
	f.IntVar(&c.runs, "shrink-runs", 400, "maximum number of runs for -shrink")
	f.StringVar(&c.out, "o", "", "write the minimized script to this `file` instead of standard output")
	f.StringVar(&c.svg, "svg", "", "draw the run (minimized, with -shrink) into this `file`")
	f.Float64Var(&c.from, "from", 0, "draw from this `second` on")
	f.Float64Var(&c.to, "to", 0, "draw up to this `second`; to the end if 0")
	f.StringVar(&plant, "planted", "", "plant this `bug`; needs a build with the overlay of internal/sim/planted")
	if err := f.Parse(args); err != nil {
		return err
	}
	c.o.Mode, c.o.Profile = engine.Mode(mode), engine.Profile(profile)
	switch {
	case f.NArg() > 0:
		return fmt.Errorf("unexpected argument %q; see -help", f.Arg(0))
	case c.stride < 1 || c.jobs < 1 || c.jobs > maxJobs:
		return fmt.Errorf("-stride %d -j %d: at least 1, and at most %d processes", c.stride, c.jobs, maxJobs)
	case c.script != "" && c.seed.set:
		return errors.New("-seed or -script, not both: a script has its seed in it")
	case !c.one() && (c.shrink || c.svg != ""):
		return errors.New("-shrink and -svg are for one run: name it with -seed or -script")
	}
	if err := planted.Plant(plant); err != nil {
		return fmt.Errorf("-planted: %w", err)
	}
	return c.o.Validate()
}

// one says whether a single run is asked for.
func (c *command) one() bool { return c.seed.set || c.script != "" }

func (c *command) do() (int, error) {
	if !c.one() {
		return c.many()
	}
	c.o.Seed = c.seed.n
	if c.script != "" {
		f, err := os.Open(c.script)
		if err != nil {
			return 0, err
		}
		defer f.Close()
		if c.o.Script, err = engine.ReadScript(f); err != nil {
			return 0, fmt.Errorf("%s: %w", c.script, err)
		}
	}
	switch {
	case c.shrink:
		return c.shorten()
	case c.svg != "":
		return c.draw()
	}
	out := bufio.NewWriterSize(c.stdout, 1<<20)
	if !c.quiet {
		c.o.Trace = out
	}
	r := engine.Run(c.o)
	if r.Violation != "" && !c.quiet {
		r.Trace = nil // it was printed as it happened
	}
	fmt.Fprintln(out, r)
	return code(r), out.Flush()
}

func code(r *engine.Result) int {
	if r.Violation != "" {
		return exitViolation
	}
	return exitOK
}

// shorten shrinks a failing run and writes the script.
func (c *command) shorten() (int, error) {
	k := &engine.Shrinking{Options: c.o, Runs: c.runs, Progress: func(run int, s *engine.Script, r *engine.Result) {
		fmt.Fprintf(c.progress, "\rrun %d: %s, %.3f s \033[K", run, s.Size(), float64(r.SimUs)/1e6)
	}}
	s, r, err := k.Shrink()
	fmt.Fprintln(c.progress)
	if err != nil {
		return 0, err
	}
	if c.out == "" {
		fmt.Fprint(c.stdout, s)
	} else if err := os.WriteFile(c.out, []byte(s.String()), 0o644); err != nil {
		return 0, err
	}
	if c.svg != "" {
		c.o.Script = s
		return c.draw()
	}
	return code(r), nil
}

func (c *command) draw() (code int, err error) {
	f, err := os.Create(c.svg)
	if err != nil {
		return 0, err
	}
	r, err := engine.Picture(f, c.o, int64(c.from*1e6), int64(c.to*1e6))
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, err
	}
	first, _, _ := strings.Cut(r.String(), "\n")
	fmt.Fprintln(c.stdout, first)
	if r.Violation != "" {
		code = exitViolation
	}
	return code, nil
}
