package arkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/cluster/service"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/shutdown"
)

// run serves until a signal or a fatal error.
func (s *arkServeFlags) run(ctx context.Context, version string) error {
	logqueue.Protect()
	c, err := s.config()
	if err != nil {
		return err
	}
	c.Logger, c.MemoryLimit = c.Logger.With("server", s.id), s.memory.Plan().Limit
	ctx, stop := cliutil.Until(ctx)
	defer stop()
	hangups := service.CatchHangups()
	defer hangups.Release()
	if err := publishServers(os.Getenv("RUNTIME_DIRECTORY"), c.Masters); err != nil {
		c.Logger.Warn("cannot publish the metadata servers' addresses, so commands on this machine need --servers", "err", err)
	}
	return keepRestarting(ctx, c.Logger, func() error { return s.runServer(ctx, c, version, hangups) })
}

const (
	maxRestartPause = time.Minute
	lastingRun      = 10 * time.Minute // after which a restart counts as having helped
)

// keepRestarting calls run until it fails or ctx ends. It backs off while restarts do not help, as with faulty memory:
// each one makes the chains of all the server's disks fail over and resync.
func keepRestarting(ctx context.Context, log *slog.Logger, run func() error) error {
	for pause := time.Duration(0); ctx.Err() == nil; pause = min(max(2*pause, time.Second), maxRestartPause) {
		began := time.Now()
		if err := run(); err != nil || ctx.Err() != nil {
			return err
		}
		if time.Since(began) >= lastingRun {
			pause = 0
		}
		if pause > 0 {
			log.Warn("this server restarts repeatedly; check its memory and disks", "pause", pause)
		}
		concurrent.Sleep(ctx, pause)
	}
	return nil
}

const restartingCorrupt = "restarting to verify and refill a corrupt database"

// runServer runs one server. It returns nil before ctx has ended if another has to take its place.
func (s *arkServeFlags) runServer(ctx context.Context, c server.Config, version string, hangups *service.Hangups) error {
	srv, err := server.Open(c)
	if errors.Is(err, database.ErrCorrupt) {
		c.Logger.Error(restartingCorrupt, "err", err)
		return nil
	}
	if err != nil {
		return s.explain(err)
	}
	s.memory.Exclude(srv.OutsideHeap())
	defer hangups.Serve(service.Certificates(srv.Certificates()...), c.Logger)()
	notifier := notifyOf(srv)
	stopAdmin := s.serveAdmin(srv, c.Logger)
	joinErr := srv.Join(ctx)
	if joinErr == nil {
		c.Logger.Info("serving", "version", version, "address", cmp.Or(c.Addr, c.Masters[c.ID]), "data", c.Dir)
		// Serve until ctx ends, the server fails, a database is corrupt, or a disk that was absent arrives.
		for ctx.Err() == nil && srv.Err() == nil && srv.Corrupt() == nil && srv.Storage().Arrived() == "" {
			concurrent.Sleep(ctx, time.Second)
		}
	}
	notifier.Close()
	stopAdmin()
	switch err := srv.Err(); {
	case srv.Corrupt() != nil && ctx.Err() == nil:
		c.Logger.Error(restartingCorrupt, "err", srv.Corrupt())
	case joinErr != nil:
		_ = shutdown.CloseWithin(shutdown.CloseTimeout, srv.Close) // joinErr says more
		if ctx.Err() != nil {
			return nil // told to stop while it waited for the others
		}
		return s.explain(joinErr)
	case err != nil:
		return errors.Join(fmt.Errorf("stopping after a fatal error: %w", err), shutdown.CloseWithin(shutdown.CloseTimeout, srv.Close))
	case ctx.Err() == nil:
		c.Logger.Info("restarting to use a disk that has been mounted", "dir", srv.Storage().Arrived())
	default:
		c.Logger.Info("shutting down")
		notifier.Stopping()
	}
	bounded, cancel := context.WithTimeout(context.Background(), shutdown.HandoverTimeout)
	defer cancel()
	return shutdown.CloseWithin(shutdown.DrainTimeout, func() error { return srv.Shutdown(bounded) })
}

// notifyOf reports to systemd what /readyz answers.
func notifyOf(srv *server.Server) *service.Notifier {
	var metadata *replica.Replica
	if m := srv.Master(); m != nil {
		metadata = m.Replica()
	}
	return service.Notify(func() (bool, string) {
		if err := arkadmin.Ready(srv); err != nil {
			return false, err.Error()
		}
		return true, "serving"
	}, metadata, srv.Config().Logger)
}
