// Command workloads compares the CPU time of a Gopherwood ensemble with that of a ZooKeeper ensemble, on workloads that
// "gopherwood bench" does not have, and prints a Markdown table. scripts/compare starts the servers and runs it.
//
// Both ensembles must run on this Linux host, and serve nobody else. For each workload, the program warms up both and
// then loads them in turns. It checks every reply. A measurement lasts until the servers have finished the work that
// they put off, such as history and snapshots. It leaves out the JVM's compiler threads.
//
// Some workloads need servers with other than the default settings. One run measures those of one -setup.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"time"
)

// options are the command line.
type options struct {
	plan
	rows       string
	setup      string
	list       bool
	header     bool
	firstLoad  time.Duration
	gopherwood ensemble
	zookeeper  ensemble
}

func main() {
	if err := run(parseFlags(), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "workloads:", err)
		os.Exit(1)
	}
}

func parseFlags() *options {
	o := &options{
		plan:       plan{snapshotBytes: snapshotBytes},
		gopherwood: ensemble{name: "Gopherwood"},
		zookeeper:  ensemble{name: "ZooKeeper", isZooKeeper: true},
	}
	flag.StringVar(&o.rows, "rows", "", "measure only the workloads whose names match this regular `expression`")
	flag.StringVar(&o.setup, "setup", setupPlain, "the servers' setup, and so their workloads: plain, dns or tls")
	flag.BoolVar(&o.list, "list", false, "print the setup and the name of each workload that -rows selects, and exit")
	flag.BoolVar(&o.header, "header", true, "print the table's header")
	flag.IntVar(&o.rounds, "rounds", 3, "measured rounds on each ensemble")
	flag.DurationVar(&o.length, "length", 700*time.Millisecond, "least length of a round")
	flag.DurationVar(&o.warmup, "warmup", 2*time.Second, "unmeasured load on ZooKeeper before each workload")
	flag.DurationVar(&o.firstLoad, "first-load", 20*time.Second, "small sets and gets on each system at the start")
	flag.StringVar(&o.binary, "binary", "gopherwood", "the `program` whose commands are measured")
	flag.Func("ca", "PEM `file` that verifies the TLS ports", o.trust)
	o.gopherwood.addFlags("gopherwood")
	o.zookeeper.addFlags("zookeeper")
	flag.StringVar(&o.gopherwood.admin, "gopherwood-admin", "", "`address` of the first server's admin port")
	flag.StringVar(&o.gopherwood.dns, "gopherwood-dns", "", "`address` of a DNS port with --names "+root)
	flag.Parse()
	return o
}

func run(o *options, out io.Writer) error {
	selected, err := selectWorkloads(o.rows)
	if err != nil {
		return err
	}
	if o.rounds < 1 || o.length <= 0 || o.length > maxRoundLength {
		return fmt.Errorf("use at least one round, with a length above 0 and up to %v", maxRoundLength)
	}
	if o.list {
		for _, w := range selected {
			fmt.Fprintf(out, "%s\t%s\n", w.setup, w.name)
		}
		return nil
	}
	selected = slices.DeleteFunc(selected, func(w workload) bool { return w.setup != o.setup })
	if len(selected) == 0 {
		return fmt.Errorf("no selected workload has the setup %q; see -list", o.setup)
	}
	if err := errors.Join(o.gopherwood.inspect(o.setup), o.zookeeper.inspect(o.setup)); err != nil {
		return err
	}
	if err := errors.Join(o.warmUpServers(&o.gopherwood), o.warmUpServers(&o.zookeeper)); err != nil {
		return fmt.Errorf("warming up: %w", err)
	}
	if o.header {
		fmt.Fprint(out, tableHeader)
	}
	for _, w := range selected {
		c, err := o.compare(w, &o.gopherwood, &o.zookeeper)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		fmt.Fprintln(out, tableRow(w, c))
	}
	return nil
}

// selectWorkloads returns the workloads whose names match a regular expression.
func selectWorkloads(expression string) ([]workload, error) {
	pattern, err := regexp.Compile(expression)
	if err != nil {
		return nil, fmt.Errorf("-rows: %w", err)
	}
	selected := slices.DeleteFunc(workloads(), func(w workload) bool { return !pattern.MatchString(w.name) })
	if len(selected) == 0 {
		return nil, fmt.Errorf("no workload matches %q; -list prints their names", expression)
	}
	return selected, nil
}
