package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/governor"
	"gopherwood/internal/engine/peer"
	numbers "gopherwood/internal/member"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/ops/console"
	"gopherwood/internal/ops/historyapi"
	"gopherwood/internal/server"
	"gopherwood/internal/shutdown"
	"gopherwood/internal/sock"
	"gopherwood/internal/vfs"
	"gopherwood/replica"
	replicaadmin "gopherwood/replica/admin"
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

Unless GOGC is set, the garbage collector's headroom is a tenth of the live heap, and at least 16 MiB.
Unless GOMAXPROCS is set, the server uses one CPU while it needs less than half of one, and all CPUs above
that.

Exit codes: 0 stopped by a signal, 1 fatal error, 2 invalid configuration.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s.version = cmd.Root().Version
			if err := s.resolve(); err != nil {
				return err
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

// serve runs the server until a signal or until it cannot go on.
func (s *settings) serve(ctx context.Context) error {
	log, err := s.logger()
	if err != nil {
		return err
	}
	log = log.With("server", s.id)
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()

	s.explainKeys(log)
	s.budget.announce(s, sock.FileLimit(), log)
	security, err := s.security(log)
	if err != nil {
		return err
	}
	members, err := s.memberMaterial(log)
	if err != nil {
		return err
	}
	if members != nil {
		defer members.Source.Close()
	}
	clients, err := s.openClientPorts(log)
	if err != nil {
		return err
	}
	defer clients.close()
	config := s.serverConfig(clients.port(), log)
	config.Security = security
	if config.Follow, err = s.followed(members, log); err != nil {
		return err
	}
	mover := newPortMover(s, clients, log)
	config.ClientMoved = mover.tell
	files := newListFollower(s, log)
	config.Listed = files.tell
	electing, err := newElectionPort(s, members, log)
	if err != nil {
		return err
	}
	config.Standby, config.StandbyDoor = electing.tell, electing.door.standby(s.ticks(s.file.InitLimit), s.ticks(s.file.SyncLimit))
	config.Rejoin = s.rejoin(electing.door)
	if config.Audit, err = s.openAudit(log); err != nil {
		return err
	}
	defer s.closeAudit(config.Audit, log)
	naming, err := s.openNames(log)
	if err != nil {
		return err
	}
	defer naming.stopDNS()
	pages := s.newWebConsole()
	config.Changed = pages.changed(naming)
	if config.Journal, err = s.openJournal(log); err != nil {
		return err
	}
	defer closeJournal(config.Journal, log)
	srv, err := server.New(config)
	if err != nil {
		return cliutil.UsageError{Err: err}
	}
	op, admin, err := s.operate(srv, clients, naming, pages, log)
	if err != nil {
		return err
	}
	defer admin.close()

	p := prepared{s, log, clients, srv, op, admin, mover, files, electing, naming, pages}
	return p.run(ctx, stop, s.replicaConfig(log, srv, members))
}

// operate opens the admin port, with what people and monitors find there.
func (s *settings) operate(srv *server.Server, clients *clientPorts, naming *nameServer, pages *webConsole, log *slog.Logger) (*adminserver.Operator, *adminPorts, error) {
	config := s.operatorConfig(clients.secureAddr(), log)
	config.ClientTLS = clients.source != nil
	config.More = naming.figures(srv)
	var history *historyapi.API // set before the server answers anybody
	config.HistoryWaiting = func() int { return history.Waiting() }
	op := adminserver.New(config, srv)
	history = historyapi.New(historyapi.Config{Server: srv, Operator: op, Certified: clients.certified(), MaxWaiting: s.budget.feeds, Log: log})
	admin, err := s.openAdmin(op, history, log)
	if err != nil {
		return nil, nil, err
	}
	naming.handle(admin.mux)
	pages.open(s, admin.mux, console.Config{Server: srv, Operator: op, History: history, Certified: clients.certified(), Log: log}, naming)
	return op, admin, nil
}

// prepared is a server whose ports are open, before it has its replica.
type prepared struct {
	*settings
	log     *slog.Logger
	clients *clientPorts
	srv     *server.Server
	op      *adminserver.Operator
	admin   *adminPorts
	mover   *portMover
	files   *listFollower

	electing *electionPort
	naming   *nameServer
	pages    *webConsole
}

// run serves until a signal, behind which stop lets the next one end the process, or until the server can't go on.
func (p *prepared) run(ctx context.Context, stop func(), replicas replica.Config) error {
	srv, log := p.srv, p.log
	rep, err := p.startReplica(ctx, replicas, srv, log)
	switch {
	case ctx.Err() != nil && rep == nil:
		log.Info("stopped")
		return srv.Close()
	case err != nil:
		return p.explainStart(err)
	}
	p.removeDisabledJournal(log)
	srv.Attach(rep)
	p.admin.mux.Handle(replicaadmin.Prefix, replicaadmin.Handler(rep, replicaadmin.Options{Authorize: p.op.Authorize, Logger: log}))
	p.announce(log, p.clients, p.admin)
	failed := make(chan error, 2) // a port each
	p.clients.serve(srv, failed)
	p.mover.start(srv, failed)
	defer p.mover.close()
	p.files.start(rep)
	defer p.files.close()
	p.electing.start(srv)
	defer p.electing.close()
	defer p.op.WatchRivals()()
	p.naming.start(srv)
	defer p.naming.close()
	p.pages.start(srv)
	defer p.pages.close()
	manager := followServer(p.op, rep, log)
	defer manager.close()

	cause := whyToStop(ctx, srv, rep, failed)
	if cause == nil {
		// Another signal ends the process, but not the second of a pair: Ctrl-C reaches a server under dev twice.
		defer time.AfterFunc(signalPause, stop).Stop()
		log.Info("shutting down: transferring leadership and draining requests")
	}
	manager.stopping()
	p.admin.history.Close()
	err = p.shutDown(srv, rep, log, cause == nil)
	if cause == nil && err == nil {
		log.Info("stopped")
	}
	return errors.Join(cause, err)
}

// whyToStop waits until a server is told to stop, nil, or can't go on.
func whyToStop(ctx context.Context, srv *server.Server, rep *replica.Replica, failed <-chan error) error {
	select {
	case <-ctx.Done():
		return nil
	case <-rep.Done():
		return fmt.Errorf("stopping after a fatal error: %w", rep.Err())
	case err := <-srv.Migration().Failed():
		return cliutil.UsageError{Err: err}
	case err := <-failed:
		return err
	}
}

const (
	// bindRetries is ZooKeeper's default of electionPortBindRetry.
	bindRetries = 3
	// bindPause is the pause between two tries to take the port for the other servers.
	bindPause = time.Second
)

// startReplica starts the replica. A container may start before its own name is known, or before the port or address
// that another one had is free: then it tries again, as often as electionPortBindRetry says.
func (s *settings) startReplica(ctx context.Context, config replica.Config, srv *server.Server, log *slog.Logger) (*replica.Replica, error) {
	retries := cmp.Or(s.file.BindRetries, bindRetries)
	for try := 1; ; try++ {
		rep, err := replica.Start(config, srv)
		if err == nil || !mayPass(err) || retries > 0 && try > retries {
			return rep, err
		}
		if try == 1 {
			log.Warn("cannot bind the peer port; retrying (electionPortBindRetry)", "address", s.peerAddr(), "error", err)
		}
		select {
		case <-time.After(bindPause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// mayPass says whether a port may be had a moment later: its host's name is not known yet, or is still another
// machine's, or somebody is about to let go of the port.
func mayPass(err error) bool {
	_, unknown := errors.AsType[*net.DNSError](err)
	return unknown || errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EADDRINUSE)
}

// shutDown ends everything; in good order if there is time for it.
func (s *settings) shutDown(srv *server.Server, rep *replica.Replica, log *slog.Logger, orderly bool) error {
	if !orderly {
		return shutdown.CloseWithin(shutdown.CloseTimeout, func() error { return errors.Join(rep.Close(), srv.Close()) })
	}
	if len(s.members) > 1 || len(rep.Status().Members) > 1 {
		ctx, cancel := context.WithTimeout(context.Background(), shutdown.HandoverTimeout)
		defer cancel()
		switch err := rep.TransferLeadership(ctx); {
		case err == nil, errors.Is(err, replica.ErrNotLeader):
		case errors.Is(err, replica.ErrNoSuccessor): // as when the whole ensemble is stopped
			log.Info("no other voter is available to take over leadership")
		default:
			log.Warn("leadership transfer failed; the other servers will elect a leader", "error", err)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdown.DrainTimeout)
	defer cancel()
	if err := srv.Drain(ctx); err != nil {
		log.Warn("some in-flight requests were not completed", "error", err)
	}
	return errors.Join(rep.Close(), srv.Close())
}

func (s *settings) replicaConfig(log *slog.Logger, srv *server.Server, members *peer.TLS) replica.Config {
	c := replica.Config{Dir: s.dataDir, ServerID: numbers.Inside(s.id), BufferedLog: s.buffered, Logger: log, Listen: s.peerListen, SnapshotBytes: s.file.SnapshotBytes}
	c.RetainSnapshots, c.TLS = s.file.RetainSnapshots, replica.TLSWith(members)
	c.Strangers, c.StrangerTimeout = srv.Migration().TakeZooKeeper, srv.Migration().ZooKeeperTimeout
	if s.observe {
		c.Observer = srv
	}
	if len(s.members) > 1 || len(s.members) == 1 && s.file.StandaloneOff {
		c.Peers, c.Observers = peersOf(s.members)
		c.Joinable, c.ManualMembership = s.file.StandaloneOff, s.reconfig
		if _, port, err := net.SplitHostPort(s.self().PeerAddr); err == nil && s.file.QuorumOnAllIPs && c.Listen == "" {
			c.Listen = ":" + port
		}
	}
	return c
}

// announce logs what runs where.
func (s *settings) announce(log *slog.Logger, clients *clientPorts, admin *adminPorts) {
	dir, err := filepath.Abs(s.dataDir)
	if err != nil {
		dir = s.dataDir
	}
	args := append([]any{"version", s.version, "data", dir}, clients.describe()...)
	for _, l := range admin.listeners {
		args = append(args, "admin", l.Scheme+"://"+reachable(l.Addr()))
	}
	if self := s.self(); self != nil {
		args = append(args, "members", s.numbers(), "peer", self.PeerAddr)
	}
	log.Info("serving", args...)
}

// reachable is a listener's address as one types it into a browser here.
func reachable(a net.Addr) string {
	t, ok := a.(*net.TCPAddr)
	if ok && t.IP.IsUnspecified() {
		return net.JoinHostPort("localhost", strconv.Itoa(t.Port))
	}
	return a.String()
}

// listen takes a port. Its errors are one sentence that names the flag, the key and what can be done.
func listen(flag, key, host string, port int) (net.Listener, error) {
	lc := net.ListenConfig{KeepAlive: -1} // sessions have timeouts of their own
	l, err := lc.Listen(context.Background(), "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	switch {
	case err == nil:
		return l, nil
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("port %d is in use by another process; stop it, or give another port with --%s (%s)", port, flag, key)
	case errors.Is(err, syscall.EACCES):
		return nil, cliutil.Usagef("permission denied for port %d; use 1024 or above with --%s (%s), or grant CAP_NET_BIND_SERVICE", port, flag, key)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, cliutil.Usagef("%s is not an address of this machine; correct the interface for --%s (%s)", host, flag, key)
	}
	return nil, cliutil.Usagef("--%s (%s): %v", flag, key, err)
}

// explainStart turns what replica says into a sentence for whoever starts a server.
func (s *settings) explainStart(err error) error {
	if locked, ok := errors.AsType[*vfs.LockedError](err); ok {
		return fmt.Errorf("the data directory %s is in use by another Gopherwood (%s); stop it, or give another directory with --data-dir (dataDir)",
			s.dataDir, cmp.Or(locked.Owner, "owner unknown"))
	}
	if unknown, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Errorf("cannot resolve this server's host name %s; correct DNS, /etc/hosts or server.%d, or retry indefinitely with electionPortBindRetry=0", unknown.Name, s.id)
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("the peer port %s is in use by another process; stop it, or change this server's address on all servers", s.peerAddr())
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("the disk of the data directory %s is read-only; remount it read-write, or give another directory with --data-dir (dataDir): %w", s.dataDir, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("this user may not write to the data directory %s; change its owner, or give another directory with --data-dir (dataDir): %w", s.dataDir, err)
	case errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("the disk of the data directory %s is full; free space, or give another directory with --data-dir (dataDir): %w", s.dataDir, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return cliutil.Usagef("%s is not an address of this machine; correct --id or --peers (server.%d), or give --peer-listen", s.peerAddr(), s.id)
	}
	return err
}

func (s *settings) peerAddr() string {
	if s.peerListen != "" {
		return s.peerListen
	}
	if self := s.self(); self != nil {
		return self.PeerAddr
	}
	return ""
}
