package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/service"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/governor"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/memlimit"
)

// signalPause is how long after the first signal a second one is taken for the same.
const signalPause = time.Second

// NewCommand returns the command serve.
func NewCommand() *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a server, standalone or in an ensemble",
		Long: `Run a server, standalone or as a member of an ensemble.

Without flags it serves clients on port 2181 and the admin API on port 8080, and stores its data in
./gopherwood-data. An ensemble needs the same --peers on every server and a unique --id on each, or a
ZooKeeper zoo.cfg with server.N lines and a myid file.

SIGTERM or Ctrl-C transfers leadership, completes in-flight requests and exits; a second signal exits
immediately. Under systemd (Type=notify) the server reports readiness once it serves requests, or after 30
seconds without a quorum.

TLS certificates, SASL users, the JAAS file and keytabs are reloaded when they change, and on SIGHUP. If a
file is invalid, the error is logged and the previous contents stay in use.

Under a cgroup memory limit the server keeps within it, and refuses writes that add data near the limit.

Unless GOGC is set, the garbage collector's headroom is a tenth of the live heap, and at least 16 MiB.
Unless GOMAXPROCS is set, the server uses one CPU while it needs less than half of one, and all CPUs above
that.

Exit codes: 0 stopped by a signal, 1 fatal error, 2 invalid configuration.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			logqueue.Protect()
			s.Operator.Version = cmd.Root().Version
			if err := s.resolve(); err != nil {
				return err
			}
			if s.DryRun {
				return s.dryRun(cmd.OutOrStdout())
			}
			defer governor.StartGC(governor.MinHeadroom).Stop()
			defer governor.StartProcs()()
			return s.serve(cmd.Context())
		},
	}
	s.flags(cmd.Flags())
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
	return cmd
}

// serve runs the server until a signal or a fatal error.
func (s *settings) serve(ctx context.Context) error {
	log := s.log.With("server", s.Server.ID)
	ctx, stopSignals := cliutil.Until(ctx)
	defer stopSignals()
	hangups := service.CatchHangups()
	defer hangups.Release()

	config, err := s.load(log)
	defer closeCertificates(&config)
	if err != nil {
		return err
	}
	memory := memlimit.Watch()
	defer memory.Close()
	config.Server.Memory = memory
	if plan := memory.Plan(); plan.Limit != 0 {
		log.Info("running under a memory limit", "limit_mib", plan.Limit>>20, "data_limit_mib", plan.Data>>20)
	}
	d, err := daemon.Start(ctx, config)
	switch {
	case errors.Is(err, context.Canceled):
		log.Info("stopped")
		return nil
	case err != nil:
		return s.explain(err)
	}
	notifier := service.Notify(d.Operator().Ready, d.Replica(), log)
	defer notifier.Close()
	defer hangups.Serve(s.reloadables(&config, d.Server(), log), log)()

	select {
	case cause := <-d.Err():
		notifier.Stopping()
		return errors.Join(s.explain(cause), d.Close())
	case <-ctx.Done():
	}
	// Another signal ends the process, but not the second of a pair: Ctrl-C reaches a server under dev twice.
	defer time.AfterFunc(signalPause, stopSignals).Stop()
	log.Info("shutting down: transferring leadership and draining requests")
	notifier.Stopping()
	if err := d.Shutdown(context.Background()); err != nil {
		return err
	}
	log.Info("stopped")
	return nil
}

// dryRun reads what a start would read, except the data directory, and opens no port.
func (s *settings) dryRun(out io.Writer) error {
	config, err := s.load(s.log)
	defer closeCertificates(&config)
	if err != nil {
		return err
	}
	if err := daemon.Check(config); err != nil {
		return s.explain(err)
	}
	_, err = fmt.Fprintln(out, "the configuration is valid")
	return err
}
