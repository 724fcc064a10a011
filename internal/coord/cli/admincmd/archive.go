package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/coord/history/archive"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/logqueue"
)

const archiveHelp = `Run it on another machine, and list all members in --admin. Until it is stopped, it copies the ensemble's
changes into DIR every second. It takes a backup at the start, on schedule, and after a gap in history, and
verifies that the previous backup and the changes lead to it. "gopherwood cluster restore DIR --at TIME"
restores any point that the archive covers.

The archive holds all data, whatever the ACLs are. That needs the right to reconfigure the ensemble and
admin.snapshot.enabled, or the server's own user on its host.

An ensemble that was restored or recovered continues the archive only if it has all of its writes, or was
restored to a chosen point, and the archived ensemble had stopped by then. Otherwise use another directory, or
--accept-ensemble.

--verify reads the whole archive without contacting a server, and prints what can be restored. It exits with
1 if the archive is damaged.

Exit codes: 0 success, 1 other failure, 2 usage error, 5 not authorized, 8 the servers of a new archive are
unreachable. Once it has started, the archiver retries instead of exiting.`

const (
	// archiveTimeout is short, because changes wait while a request to a frozen server does.
	archiveTimeout = 10 * time.Second
	// metricsTimeout bounds a request for the archiver's metrics.
	metricsTimeout = 10 * time.Second
)

// archiveFlags are those of archive alone.
type archiveFlags struct {
	every, keep time.Duration
	metrics     string
	accept      string
	verify      bool
}

func newArchiveCmd() *cobra.Command {
	f := archiveFlags{}
	c := &clustercmd.Client{} // of its own, since its timeout has another default
	cmd := c.Command("archive DIR", "Back up an ensemble continuously, for point-in-time restore", "", cobra.ExactArgs(1),
		func(_ context.Context, cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return cliutil.Usagef("the directory name is empty")
			}
			ctx, stop := cliutil.Until(cmd.Context())
			defer stop()
			if f.verify {
				return verifyArchive(ctx, c, cmd, args[0])
			}
			return runArchiver(ctx, c, args[0], &f)
		})
	cmd.Long = cmd.Short + ".\n\n" + archiveHelp // what the others say of Ark and of the leader does not apply
	flags := cmd.Flags()
	cliutil.DurationVar(flags, &f.every, "every", archive.DefaultEvery, "time between backups")
	cliutil.DurationVar(flags, &f.keep, "keep", archive.DefaultKeep,
		"how far back points stay restorable, such as 12h, 30d or 8w")
	flags.Lookup("every").DefValue = fmt.Sprintf("%dh", archive.DefaultEvery/time.Hour)
	flags.Lookup("keep").DefValue = fmt.Sprintf("%dd", archive.DefaultKeep/(24*time.Hour))
	cliutil.AtLeast(flags, "every", time.Second)
	cliutil.AtLeast(flags, "keep", time.Second)
	flags.StringVar(&f.metrics, "metrics-listen", "", "serve Prometheus metrics at /metrics on this host:port")
	flags.StringVar(&f.accept, "accept-ensemble", "", "let the rebuilt ensemble with this `ID` continue the archive, although it lacks some of its writes")
	flags.BoolVar(&f.verify, "verify", false, "check the archive and exit")
	flags.Lookup("json").Usage = "print the result of --verify, or the log, as JSON"
	timeout := flags.Lookup("timeout")
	c.Timeout, timeout.DefValue, timeout.Usage = archiveTimeout, archiveTimeout.String(), "timeout for one request for changes"
	return cmd
}

func verifyArchive(ctx context.Context, c *clustercmd.Client, cmd *cobra.Command, dir string) error {
	if _, err := os.ReadDir(dir); err != nil {
		return cliutil.UsageError{Err: err}
	}
	report, err := archive.Verify(ctx, nil, dir, state.TreeOptions)
	if err != nil {
		return err
	}
	err = cliutil.EmitText(cmd.OutOrStdout(), c.JSON(), report, func(w io.Writer) { fmt.Fprint(w, report.String()) })
	if err == nil && len(report.Damage) > 0 {
		return fmt.Errorf("%s has failed verification", dir)
	}
	return err
}

func runArchiver(ctx context.Context, c *clustercmd.Client, dir string, f *archiveFlags) (err error) {
	logqueue.Protect()
	members, err := c.Clients()
	if err != nil {
		return err
	}
	format := "text"
	if c.JSON() {
		format = "json"
	}
	log, err := cliutil.NewLogger("info", format)
	if err != nil {
		return err
	}
	remote := archive.NewRemote(members, c.Timeout)
	defer remote.Close()
	a, err := archive.Open(archive.Options{
		Dir: dir, Ensemble: remote, Sources: archive.SourcesOf(members), Every: f.every, Keep: f.keep, Accept: f.accept,
		Tree: state.TreeOptions, Log: log,
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	if f.metrics != "" {
		l, err := net.Listen("tcp", f.metrics)
		if err != nil {
			return cliutil.Usagef("--metrics-listen: %v", err)
		}
		s := &http.Server{Handler: a.Metrics(), ReadTimeout: metricsTimeout, WriteTimeout: metricsTimeout}
		defer s.Close()
		go s.Serve(l) // it ends with Close
		log.Info("serving metrics", "address", l.Addr().String())
	}
	return a.Run(ctx)
}
