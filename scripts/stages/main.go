// Command stages runs make ci and make qualify from the table in table.go. docs/testing.md describes its use.
//
// A stage is a shell command. Each attempt leaves a log and a record in .cache/stages/TIER, and a later run skips the
// stages that have passed at the same revision. The exit code is 0 if all selected stages have passed, 1 if not, and 2
// if the run could not start.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(),
		os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGPIPE)
	defer stop()
	defer context.AfterFunc(ctx, func() {
		fmt.Fprintf(os.Stderr, "stages: stopping; the running stages have %v to clean up\n", stopLimit)
	})()
	if err := command(ctx, tiers(), os.Args[1:], os.Stdout); errors.Is(err, errNotPassed) {
		os.Exit(1)
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "stages:", err)
		os.Exit(2)
	}
}

// options are the variables of make ci and make qualify.
type options struct {
	stages []string      // empty: all
	budget time.Duration // 0: none
	fresh  bool
	list   bool
}

func command(ctx context.Context, tiers []tier, args []string, out io.Writer) error {
	var o options
	flags := flag.NewFlagSet("stages", flag.ExitOnError)
	stages := flags.String("stages", "", "run only these stages, and those that they depend on")
	budget := flags.String("budget", "", "stop after this long")
	flags.BoolVar(&o.fresh, "fresh", false, "discard the earlier results of the stages")
	flags.BoolVar(&o.list, "list", false, "print the report, and run nothing")
	err := flags.Parse(args)
	if err != nil {
		return err
	}
	o.stages = strings.Fields(strings.ReplaceAll(*stages, ",", " "))
	if *budget != "" {
		if o.budget, err = time.ParseDuration(*budget); err != nil || o.budget <= 0 {
			return fmt.Errorf("BUDGET=%q is not a positive duration; write it like 45m or 2h", *budget)
		}
	}
	for _, t := range tiers {
		if t.name == flags.Arg(0) {
			return t.run(ctx, o, out)
		}
	}
	return errors.New("run this with make ci or make qualify")
}
