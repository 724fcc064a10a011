package benchcmd

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/coord/bench"
	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/platform/cliutil"
)

// benchFlags is the load that the command line asks for.
type benchFlags struct {
	load      bench.Config
	server    string
	sizeBytes int64
	procs     int
	floor     bool
	json      bool
}

// NewCommand returns the command bench.
func NewCommand() *cobra.Command {
	var f benchFlags
	cmd := &cobra.Command{
		Use:   "bench create|set|get|mixed|watch|notify|connect",
		Short: "Benchmark a ZooKeeper-compatible service",
		Long: `Benchmark a ZooKeeper-compatible service: throughput, latency, and the servers' CPU time per operation
(--pid).

  create     create new znodes
  set, get   write or read random ones of --keys znodes
  mixed      get and set, by --read-ratio
  watch      one set notifies all connections, which read and watch again
  notify     the same with persistent watches, and without reading
  connect    open and close a session

The load is closed-loop: each connection keeps --depth requests in flight. Connections are assigned to the
servers round-robin. The znodes are deleted at the end, also after Ctrl-C. By default the load generator
uses one CPU, which leaves the others to servers on the same machine.

--floor repeats watch, notify or connect on a minimal local server that only exchanges the same messages,
and compares the CPU times.

Exit codes: 0 success, 1 some operations failed, 2 usage error, 8 cannot connect.`,
		Args: cliutil.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, bench.Op(args[0])) },
	}
	fs := cmd.Flags()
	flags.ServerVar(cmd.Flags(), &f.server)
	fs.IntVar(&f.load.Connections, "connections", 64, "number of connections")
	fs.IntVar(&f.load.Depth, "depth", 1, "requests in flight on each connection")
	f.sizeBytes = 100
	fs.Var(cliutil.Size{Bytes: &f.sizeBytes, Max: 1 << 30}, "size", "bytes of data per znode")
	fs.IntVar(&f.load.Keys, "keys", 1000, "number of znodes for set, get and mixed")
	fs.Float64Var(&f.load.ReadRatio, "read-ratio", 0.9, "fraction of reads in mixed")
	cliutil.DurationVar(fs, &f.load.Duration, "duration", 10*time.Second, "how long to measure")
	cliutil.DurationVar(fs, &f.load.Warmup, "warmup", 2*time.Second, "warm-up time before measuring")
	fs.IntSliceVar(&f.load.Pids, "pid", nil, "server process IDs, to report CPU time per operation and memory")
	fs.IntVar(&f.procs, "procs", 1, "CPUs for the load generator; 0 for all")
	cliutil.AtLeast(fs, "connections", 1)
	cliutil.AtLeast(fs, "depth", 1)
	cliutil.AtLeast(fs, "keys", 1)
	cliutil.AtLeast(fs, "duration", time.Millisecond)
	cliutil.AtLeast(fs, "warmup", time.Duration(0))
	cliutil.AtLeast(fs, "pid", 1)
	cliutil.AtLeast(fs, "procs", 0)
	cliutil.Range(fs, "read-ratio", 0, 1)
	fs.BoolVar(&f.floor, "floor", false, "repeat the load on a minimal server, for comparison")
	fs.BoolVar(&f.json, "json", false, "print JSON")
	cmd.AddCommand(newFloorCmd(), newMinimalCmd())
	return cmd
}

func (f *benchFlags) run(cmd *cobra.Command, op bench.Op) error {
	servers, root, err := client.ParseServers(f.server)
	if err != nil {
		return cliutil.UsageError{Err: err}
	}
	cfg := f.load
	cfg.Op, cfg.Servers, cfg.Root, cfg.SizeBytes = op, servers, root, int(f.sizeBytes)
	if f.floor {
		self, err := os.Executable()
		if err != nil {
			return err
		}
		cfg.FloorCommand = []string{self, "bench", "minimal"}
	}
	if err := cfg.Validate(); err != nil {
		return cliutil.UsageError{Err: err}
	}
	if f.procs > 0 {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(f.procs))
	}
	progress := cliutil.NewProgress(cmd.ErrOrStderr(), 0)
	if progress.Terminal {
		cfg.Progress = func(s bench.Progress) { progress.Show(progressLine(s)) }
	}
	ctx, cancel := cliutil.Until(cmd.Context())
	defer cancel()
	res, err := bench.Run(ctx, cfg)
	if progress.Clear(); err != nil {
		return err
	}
	err = cliutil.EmitData(cmd.OutOrStdout(), f.json, res, res.WriteText)
	if err == nil && res.Failed > 0 {
		err = fmt.Errorf("%d operations failed", res.Failed)
	}
	return err
}

func progressLine(s bench.Progress) string {
	line := fmt.Sprintf("%s %.0f s", s.Phase, s.Elapsed.Seconds())
	if s.Of > 0 {
		line = fmt.Sprintf("%s %.0f of %.0f s", s.Phase, s.Elapsed.Seconds(), s.Of.Seconds())
	}
	if s.Operations+s.Errors > 0 && s.Of > 0 {
		line += fmt.Sprintf("   %.0f op/s   p50 %v   p99 %v", float64(s.Operations)/s.Elapsed.Seconds(), s.P50.Round(time.Microsecond), s.P99.Round(time.Microsecond))
	}
	if s.Errors > 0 {
		line += fmt.Sprintf("   %d errors", s.Errors)
	}
	return line
}

// newFloorCmd is bench floor.
func newFloorCmd() *cobra.Command {
	var server, dir string
	var duration time.Duration
	var asJSON, alone bool
	cmd := &cobra.Command{
		Use:   "floor",
		Short: "Measure the latency floor: a round trip and a synced write",
		Long: `Measure the latency floor of this machine, and compare one client's writes with it.

Four measurements are interleaved: a loopback round trip to a minimal server; a synced 4 KiB append to a
preallocated file in --dir; a round trip to a process that makes such an append before it responds; and a
set by a single client on the first server.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			self, err := os.Executable()
			if err != nil {
				return err
			}
			cfg := bench.FloorConfig{Dir: dir, Duration: duration, Command: []string{self, "bench", "minimal"}}
			if !alone {
				if cfg.Servers, _, err = client.ParseServers(server); err != nil {
					return cliutil.UsageError{Err: err}
				}
			}
			ctx, cancel := cliutil.Until(cmd.Context())
			defer cancel()
			res, err := bench.Floor(ctx, cfg)
			if err != nil {
				return err
			}
			return cliutil.EmitData(cmd.OutOrStdout(), asJSON, res, res.WriteText)
		},
	}
	flags.ServerVar(cmd.Flags(), &server)
	cmd.Flags().StringVar(&dir, "dir", ".", "directory to write in, on the servers' file system")
	cliutil.DurationVar(cmd.Flags(), &duration, "duration", 3*time.Second, "duration of each measurement")
	cliutil.AtLeast(cmd.Flags(), "duration", time.Millisecond)
	cmd.Flags().BoolVar(&alone, "no-server", false, "skip the measurement that needs a server")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

// newMinimalCmd is the server that --floor and bench floor start.
func newMinimalCmd() *cobra.Command {
	return &cobra.Command{
		Use:    "minimal [directory to append in]",
		Short:  "Acknowledge requests and send watch events, until standard input ends",
		Hidden: true,
		Args:   cliutil.UsageArgs(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			runtime.GOMAXPROCS(1) // a second thread would only add wakeups
			return bench.ServeMinimal(cmd.InOrStdin(), cmd.OutOrStdout(), strings.Join(args, ""))
		},
	}
}
