package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/admin/console"
	"gopherwood/internal/coord/admin/health"
	"gopherwood/internal/coord/history/historyapi"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/shutdown"
	"gopherwood/internal/platform/vfs"
	public "gopherwood/replica"
	replicaadmin "gopherwood/replica/admin"
)

// Daemon is a running server. Any goroutine may use it.
type Daemon struct {
	// Constant after Start.
	cfg      Config
	log      *slog.Logger
	server   *server.Server
	replica  *replica.Replica
	operator *adminserver.Operator
	clients  *clientPorts
	admin    *adminPorts
	mover    *portMover
	files    *listFollower
	election *electionPort
	names    *nameServer
	console  *webConsole
	cleanups []func() // run in reverse order, after the replica and the server have closed

	fatal   chan error      // room for the one error that Err delivers
	running context.Context // ends when Shutdown or Close begins
	cancel  context.CancelFunc
	stopped chan struct{} // closed when that is complete

	stopBegun atomic.Bool
	stopErr   error // written before stopped is closed
}

// Start opens the ports and the data directory, and starts the server. It does not wait for a quorum. ctx only ends
// the retries to bind the peer port; Start then returns ctx's error.
func Start(ctx context.Context, cfg Config) (*Daemon, error) {
	cfg.setDefaults()
	d := &Daemon{cfg: cfg, log: cfg.Log, fatal: make(chan error, 1), stopped: make(chan struct{})}
	d.running, d.cancel = context.WithCancel(context.Background())
	if err := d.open(ctx); err != nil {
		d.cancel()
		if d.server != nil {
			_ = d.server.Close() // it has served no client
		}
		d.cleanUp(shutdown.CloseTimeout)
		return nil, err
	}
	d.serve()
	return d, nil
}

// open does all that can fail.
func (d *Daemon) open(ctx context.Context) (err error) {
	if d.clients, err = openClientPorts(&d.cfg); err != nil {
		return err
	}
	d.onStop(d.clients.close)
	if err := d.openServer(); err != nil {
		return err
	}
	if err := d.openOperator(); err != nil {
		return err
	}
	if d.replica, err = d.startReplica(ctx); err != nil {
		return err
	}
	d.cfg.removeDisabledJournal()
	return nil
}

// openServer creates the server, and the parts that it reports to.
func (d *Daemon) openServer() (err error) {
	c := &d.cfg
	config := c.serverConfig(d.clients.port())
	d.mover = &portMover{cfg: c, ports: d.clients, host: c.Clients.Plain.Host, news: newLatest[string]()}
	d.files, d.election = newListFollower(c), &electionPort{cfg: c, news: newLatest[bool]()}
	config.ClientMoved, config.Listed, config.Standby = d.mover.news.tell, d.files.news.tell, d.election.news.tell
	config.Follow, config.Rejoin = c.followed(d.running), c.rejoin()
	config.StandbyDoor = c.Door.standby(c.ticks(c.InitLimit), c.ticks(c.SyncLimit))

	if config.Audit, err = openAudit(c.AuditLog, c.DataDir, c.AuditBytes, d.log); err != nil {
		return err
	}
	d.onStop(func() { closeAudit(config.Audit, d.log) })
	if d.names, err = openNames(c); err != nil {
		return err
	}
	if d.names != nil && d.names.dns != nil {
		d.onStop(d.names.dns.Close)
	}
	if d.console = newWebConsole(c, d.names); d.console != nil {
		config.Changed = d.console.changed
	} else if d.names != nil {
		config.Changed = d.names.dir.Changed
	}
	if config.Journal, err = c.openJournal(); err != nil {
		return err
	}
	d.onStop(func() { closeJournal(config.Journal, d.log) })

	if d.server, err = server.New(config); err != nil {
		return &SetupError{Part: PartServer, Err: err}
	}
	return nil
}

// openOperator opens the admin port, with the admin API, the history, service discovery and the console.
func (d *Daemon) openOperator() (err error) {
	c := &d.cfg
	config := c.Operator
	config.SecureClientAddr, config.ClientTLS = d.clients.secureAddr(), c.Clients.TLS
	config.ClientPorts = d.clients.requirements
	config.AdminPort, config.DataDir, config.ListenBacklog = c.Admin.HTTP.Port, c.DataDir, c.Clients.Backlog
	config.LogDir = c.LogDir
	config.AdminAddr, _ = netip.ParseAddr(c.Admin.HTTP.Host) // invalid for a name
	config.FS, config.InitLimit, config.SyncLimit = c.Env.FS, c.InitLimit, c.SyncLimit
	config.Network, config.More, config.Log = c.Env.network(), d.names.figures(d.server), d.log
	var history *historyapi.API // set before the server answers any request
	config.HistoryWaiting = func() int { return history.Waiting() }
	d.operator = adminserver.New(config, d.server)
	history = historyapi.New(historyapi.Config{
		Server: d.server, Operator: d.operator, MaxWaiting: max(c.Admin.HTTP.MaxConns/2, 1), Log: d.log,
	})
	if d.admin, err = openAdmin(c, d.operator, history); err != nil {
		return err
	}
	d.onStop(d.admin.close)
	d.names.handle(d.admin.mux)
	pages := console.Config{Server: d.server, Operator: d.operator, History: history, Log: d.log}
	d.console.open(c, d.admin.mux, pages)
	return nil
}

// serve connects the server to its replica, accepts clients and starts the background goroutines.
func (d *Daemon) serve() {
	d.server.Attach(d.replica)
	checked := func(*http.Request) error { return nil } // adminserver.Guard is in front of it
	options := replicaadmin.Options{Authorize: checked, Logger: d.log}
	d.admin.mux.Handle(replicaadmin.Prefix, replicaadmin.Handler((*public.Replica)(d.replica), options))
	d.announce()
	d.clients.serve(d.server)
	d.background(d.mover.run)
	d.background(func(ctx context.Context) { d.files.run(ctx, d.replica) })
	d.background(func(ctx context.Context) { d.election.run(ctx, d.server) })
	d.background(d.operator.WatchRivals)
	d.background(func(ctx context.Context) { d.names.run(ctx, d.server) })
	d.background(func(ctx context.Context) { d.console.run(ctx, d.server) })
	d.onStop(d.console.close)
	d.background(func(context.Context) { d.watch() })
}

// background runs f on a goroutine, and adds a cleanup that ends f's context and waits for it.
func (d *Daemon) background(f func(context.Context)) { d.onStop(concurrent.Start(f)) }

// watch reports the first fatal error.
func (d *Daemon) watch() {
	var err error
	select {
	case <-d.running.Done():
	case <-d.replica.Done():
		err = fmt.Errorf("stopping after a fatal error: %w", d.replica.Err())
	case cause := <-d.server.Migration().Failed():
		err = &SetupError{Part: PartMigration, Err: cause}
	case err = <-d.clients.failed:
	}
	if d.running.Err() == nil { // closing the replica or a port is no failure
		d.fatal <- err
	}
}

// Err delivers one error if the server cannot continue. The caller then calls Close.
func (d *Daemon) Err() <-chan error { return d.fatal }

// Server returns the part that serves clients.
func (d *Daemon) Server() *server.Server { return d.server }

// Replica returns the part that runs Raft.
func (d *Daemon) Replica() *replica.Replica { return d.replica }

// Operator returns the part that answers administrative requests.
func (d *Daemon) Operator() *adminserver.Operator { return d.operator }

// AdminHandler returns the handler of the admin port, which exists even if the port is not open.
func (d *Daemon) AdminHandler() http.Handler { return d.admin.http.Handler }

// Shutdown transfers leadership, completes in-flight requests and closes the server. The first two steps share a
// timeout, and ctx can end them sooner. After a call of Shutdown or Close, both wait for it and return its result.
func (d *Daemon) Shutdown(ctx context.Context) error {
	return d.stop(shutdown.DrainTimeout, func() error {
		ctx, cancel := context.WithTimeout(ctx, shutdown.HandoverTimeout+shutdown.DrainTimeout)
		defer cancel()
		d.transferLeadership(ctx)
		ctx, cancelDrain := context.WithTimeout(ctx, shutdown.DrainTimeout)
		defer cancelDrain()
		if err := d.server.Drain(ctx); err != nil {
			d.log.Warn("some in-flight requests were not completed", "error", err)
		}
		return errors.Join(d.replica.Close(), d.server.Close())
	})
}

// Close stops the server without a leadership transfer. It waits at most shutdown.CloseTimeout for each part, because
// the disk may hang.
func (d *Daemon) Close() error {
	return d.stop(shutdown.CloseTimeout, func() error {
		return errors.Join(shutdown.CloseWithin(shutdown.CloseTimeout, d.replica.Close), shutdown.CloseWithin(shutdown.CloseTimeout, d.server.Close))
	})
}

func (d *Daemon) stop(cleanupTimeout time.Duration, closeCore func() error) error {
	if d.stopBegun.CompareAndSwap(false, true) { // not sync.Once: waiting for a mutex stops a simulation's clock
		d.cancel()
		d.admin.history.Close()
		d.stopErr = closeCore()
		d.cleanUp(cleanupTimeout)
		close(d.stopped)
	}
	<-d.stopped
	return d.stopErr
}

func (d *Daemon) transferLeadership(ctx context.Context) {
	if len(d.cfg.Server.Members) <= 1 && len(d.replica.Status().Members) <= 1 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, handoverTimeout(d.replica.Status()))
	defer cancel()
	switch err := d.replica.TransferLeadership(ctx); {
	case err == nil, errors.Is(err, replica.ErrNotLeader):
	case errors.Is(err, replica.ErrNoSuccessor): // as when the whole ensemble is stopped
		d.log.Info("no other voter is available to take over leadership")
	default:
		d.log.Warn("leadership transfer failed; the other servers will elect a leader", "error", err)
	}
}

// handoverTimeout allows for three of the slowest syncs and round trips, and leaves some of Shutdown's time for the drain.
func handoverTimeout(s replica.Status) time.Duration {
	var step time.Duration
	for _, m := range s.Members {
		step = max(step, time.Duration(m.DiskLatencyMs+m.RoundTripMs)*time.Millisecond)
	}
	return min(shutdown.HandoverTimeout+3*step, shutdown.DrainTimeout)
}

func (d *Daemon) onStop(cleanup func()) { d.cleanups = append(d.cleanups, cleanup) }

// cleanUp bounds each step, because any of them may wait for a disk that hangs.
func (d *Daemon) cleanUp(timeout time.Duration) {
	for _, cleanup := range slices.Backward(d.cleanups) {
		if err := shutdown.CloseWithin(timeout, func() error { cleanup(); return nil }); err != nil {
			d.log.Warn("a part of the server did not stop, probably because the disk hangs", "error", err)
		}
	}
}

// announce logs the version, the data directory and the addresses.
func (d *Daemon) announce() {
	c := &d.cfg
	dir := vfs.Absolute(c.DataDir)
	args := append([]any{"version", c.Operator.Version, "data", dir}, d.clients.describe()...)
	if c.LogDir != "" {
		args = append(args, "log_dir", c.LogDir)
	}
	for _, l := range d.admin.listeners {
		args = append(args, "admin", l.Scheme+"://"+reachable(l.Addr()))
	}
	if self := c.Server.Self(); self != nil {
		args = append(args, "members", zoocfg.ServerIDs(c.Server.Members), "peer", self.PeerAddr())
	}
	d.log.Info("serving", args...)
}

// reachable is a listener's address as a browser on this machine needs it.
func reachable(a net.Addr) string {
	t, ok := a.(*net.TCPAddr)
	if ok && t.IP.IsUnspecified() {
		return net.JoinHostPort("localhost", strconv.Itoa(t.Port))
	}
	return a.String()
}

// Health returns the source from which the health checks read this server without its admin port.
func (d *Daemon) Health() doctor.Source {
	return health.Local{Operator: d.operator, History: d.admin.history}
}
