package arkcmd

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/bench"
	"gopherwood/internal/platform/cliutil"
)

const arkBenchHelp = `It writes large files as a checkpoint does, reads them in sequence and at random, and creates and
reads small files. Then it puts and gets batches of values in a cache that is as large as those large files. Every
byte that it reads is verified. All files are in DIR/` + bench.DirName + `, which it removes; their data do not go to
the trash. The load slows down other clients.

To measure from several hosts, start the same command on each, as the same user and with --hosts. They wait for each
other before each workload, and all print the total rates.`

func newArkBenchCmd() *cobra.Command {
	s, hosts, o := &arkShell{}, 1, bench.Options{FileBytes: 256 << 20}
	cmd := s.adminCommand("bench DIR", "Measure the cluster's speed", arkBenchHelp, cobra.ExactArgs(1),
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
			if hosts > 1 {
				fmt.Fprintf(cmd.ErrOrStderr(), "the run begins when %d hosts have started it\n", hosts)
			}
			results, err := bench.Run(ctx, c, args[0], hosts, o)
			if err != nil {
				return err
			}
			return s.show(cmd.OutOrStdout(), results, func(w io.Writer) { writeBench(w, results) })
		})
	f := cmd.Flags()
	f.IntVar(&hosts, "hosts", hosts, "number of hosts that run this command together")
	f.IntVar(&o.Files, "files", 4, "number of large files for each host")
	f.Var(cliutil.Size{Bytes: &o.FileBytes, Min: bench.PageBytes, Max: bench.MaxFileBytes}, "size", "size of large files")
	cliutil.DurationVar(f, &o.Duration, "duration", 5*time.Second, "duration of the random, small and cache workloads")
	cliutil.Range(f, "hosts", 1, bench.MaxHosts)
	cliutil.Range(f, "files", 1, bench.MaxFiles)
	cliutil.AtLeast(f, "duration", time.Millisecond)
	return cmd
}

func writeBench(w io.Writer, results []bench.Result) {
	t := newTable(w, "WORKLOAD", "RATE", "SECONDS")
	for _, r := range results {
		t.row(r.Workload, fmt.Sprintf("%.0f %s/s", r.PerSecond, r.Unit), fmt.Sprintf("%.1f", r.Seconds))
	}
	t.flush()
}
