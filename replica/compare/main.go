// Command compare benchmarks package replica beside hashicorp/raft and dragonboat, and prints a Markdown table:
//
//	make replica-compare ARGS='-rows write-16,read-1 -rounds 5'
//
// In each round every library in turn gets a new cluster of three processes on the loopback interface, with logs that
// are synced to disk before a write is acknowledged, and the same state machine, a counter. The load is a closed loop
// of goroutines in the leader's process. CPU time is that of all three processes. Each figure is the median over the
// rounds. The file of each library states its settings; all time out an election after 1 to 2 s.
//
// It is a module of its own so that the library does not depend on the others.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// workload is one row of the table.
type workload struct {
	Name     string // in -rows
	Title    string
	Bytes    int // of a command; 0 for a linearizable read
	InFlight int // 0 for the failover
}

// workloads run in this order: the large commands leave background work behind, and the failover kills a member.
var workloads = []workload{
	{"write-1", "128 B writes, 1 in flight", 128, 1},
	{"write-16", "128 B writes, 16 in flight", 128, 16},
	{"write-256", "128 B writes, 256 in flight", 128, 256},
	{"read-1", "Linearizable reads, 1 in flight", 0, 1},
	{"read-64", "Linearizable reads, 64 in flight", 0, 64},
	{"large-16", "64 KiB writes, 16 in flight", 64 << 10, 16},
	{"failover", "Leader killed, until the next write", 0, 0},
}

// options are the command line.
type options struct {
	workloads []workload
	libraries []library
	duration  time.Duration // of one measurement
	warmUp    time.Duration // before each
	rounds    int
	dir       string // for the members' data
	profiles  string // directory for CPU profiles; empty: none
}

func main() {
	var err error
	if config := os.Getenv(memberVariable); config != "" {
		err = serveMember(config)
	} else {
		err = compare()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func compare() error {
	o, err := parseFlags()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	results := make(table)
	for round := range o.rounds {
		for i := range o.libraries {
			l := o.libraries[(round+i)%len(o.libraries)] // another one begins each round
			fmt.Fprintf(os.Stderr, "round %d of %d: %s\n", round+1, o.rounds, l.name)
			if err := takeTurn(ctx, o, l, results); err != nil {
				return fmt.Errorf("%s: %w", l.name, err)
			}
		}
	}
	fmt.Print(results.markdown(o.workloads, o.libraries))
	return nil
}

// takeTurn measures each of the library's workloads once on a new cluster.
func takeTurn(ctx context.Context, o options, l library, results table) (err error) {
	c, err := startCluster(ctx, l.name, o.dir, o.profiles)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	for _, w := range o.workloads {
		if !l.runs(w) {
			continue
		}
		var s sample
		if w.InFlight == 0 {
			s, err = c.failover()
		} else {
			s, err = c.measure(w, o.warmUp, o.duration)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", w.Name, err)
		}
		results.add(w, l, s)
	}
	return nil
}

func parseFlags() (o options, err error) {
	workloadName := func(w workload) string { return w.Name }
	libraryName := func(l library) string { return l.name }
	rows := flag.String("rows", names(workloads, workloadName), "workloads to measure")
	libs := flag.String("libraries", defaultLibraries, "libraries to measure, of "+names(libraries, libraryName))
	seconds := flag.Float64("seconds", 2, "length of one measurement")
	flag.DurationVar(&o.warmUp, "warm-up", 300*time.Millisecond, "load before each measurement")
	flag.IntVar(&o.rounds, "rounds", 3, "measurements of each workload and library")
	flag.StringVar(&o.dir, "dir", "/var/tmp", "where the members keep their data; must be on a disk, not on tmpfs")
	flag.StringVar(&o.profiles, "profiles", "", "write a CPU profile of each member's last round to this `directory`")
	flag.Parse()
	if o.duration = time.Duration(*seconds * float64(time.Second)); o.duration <= 0 || o.rounds < 1 || flag.NArg() > 0 {
		return o, errors.New("-seconds and -rounds must be positive, and there are no arguments; see -help")
	}
	if o.workloads, err = choose(workloads, workloadName, *rows); err != nil {
		return o, fmt.Errorf("-rows: %w", err)
	}
	if o.libraries, err = choose(libraries, libraryName, *libs); err != nil {
		return o, fmt.Errorf("-libraries: %w", err)
	}
	return o, nil
}

// choose returns those of all that a comma-separated list names, in the order of all.
func choose[T any](all []T, name func(T) string, list string) ([]T, error) {
	wanted := strings.Split(list, ",")
	for _, w := range wanted {
		if !slices.ContainsFunc(all, func(v T) bool { return name(v) == w }) {
			return nil, fmt.Errorf("%q is not one of %s", w, names(all, name))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !slices.Contains(wanted, name(v)) }), nil
}

func names[T any](all []T, name func(T) string) string {
	var list []string
	for _, v := range all {
		list = append(list, name(v))
	}
	return strings.Join(list, ",")
}
