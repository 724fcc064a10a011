package arkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/cli/adminport"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/governor"
	"gopherwood/internal/sock"
	"gopherwood/internal/vfs"
	"gopherwood/replica"
)

// arkServeFlags is what a server of the file system was told.
type arkServeFlags struct {
	id        int
	dataDir   string
	disks     []string
	masters   string
	address   string
	listen    string
	servers   int
	copies    int
	integrity arkIntegrityFlags
	tls       cliutil.PEMFiles
	admin     string
	adminPort int
	logLevel  string
	logFormat string
}

func newArkServeCmd() *cobra.Command {
	s := &arkServeFlags{}
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a server of the file system",
		Long: `Run a server of the file system: disks, and a master if --masters names this server.

Without arguments it is a file system by itself, on port 7400 of this machine, with its data in ./ark-data. Three servers with three copies of all data:

	gopherwood ark serve --id 1 --masters 1=a:7400,2=b:7400,3=c:7400      and 2 and 3 likewise
	gopherwood ark serve --id 4 --masters … --address d:7400              more disks, no master

Masters agree on names and on who has what; a majority of them has to live. They talk to each other on the port after the one that is given.

The first data can be kept once as many servers as there are masters have come, or as --wait-for says: those that are there then share them.
A server that lost its disk is started with an empty directory and its old number, and gets everything again.

SIGTERM and Ctrl-C end it with exit code 0. Exit codes: 0 told to stop, 1 it could not go on, 2 wrong configuration.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			defer governor.StartGC(governor.ArkHeadroom).Stop()
			return s.run(cmd.Context(), cmd.Root().Version)
		},
	}
	f := cmd.Flags()
	f.IntVar(&s.id, "id", 1, "this server's number, 1 to 65535")
	f.StringVar(&s.dataDir, "data-dir", "ark-data", "directory for the master's state, and for data without --disk")
	f.StringArrayVar(&s.disks, "disk", nil, "directory on a disk for data; may be repeated, for each disk of this server")
	f.StringVar(&s.masters, "masters", "", "all masters, as 1=host:port,2=host:port (default: this server alone)")
	f.StringVar(&s.address, "address", "", "host:port where clients and other servers reach this one (default: as in --masters)")
	f.StringVar(&s.listen, "listen", "", "host:port to listen on (default: as --address)")
	f.IntVar(&s.servers, "wait-for", 0, "servers that have to be there before the first data can be kept (default: as many as masters)")
	f.IntVar(&s.copies, "copies", 0, "of all data (default: 3, or as many as --wait-for)")
	f.StringVar(&s.admin, "admin-address", "", "interface for --admin-port (default: all)")
	f.IntVar(&s.adminPort, "admin-port", cliutil.ArkPort+2, "port for gopherwood cluster, /healthz, /readyz and /metrics; 0 for none")
	f.StringVar(&s.logLevel, "log-level", "info", "debug, info, warn or error")
	f.StringVar(&s.logFormat, "log-format", "text", "text or json")
	s.integrity.define(f)
	s.tls.ArkFlags(f)
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
	return cmd
}

// arkAddr checks an address, and adds the usual port if there is none.
func arkAddr(addr string) (string, error) {
	if _, _, err := net.SplitHostPort(addr); err != nil {
		addr = net.JoinHostPort(addr, strconv.Itoa(cliutil.ArkPort))
	}
	host, _, err := net.SplitHostPort(addr)
	if err == nil {
		_, err = server.NextPort(addr)
	}
	if err != nil || host == "" {
		return "", cliutil.Usagef("%q is no address: give host:port", addr)
	}
	return addr, nil
}

// config is what the server is told.
func (s *arkServeFlags) config() (c server.Config, err error) {
	if s.id < 1 || s.id > 65535 {
		return c, cliutil.Usagef("--id %d: give a number from 1 to 65535", s.id)
	}
	if err := s.tls.Check(); err != nil {
		return c, err
	}
	if s.servers < 0 || s.copies < 0 {
		return c, cliutil.Usagef("--wait-for and --copies can't be negative")
	}
	c = server.Config{ID: uint16(s.id), Dir: s.dataDir, Disks: s.disks, Listen: s.listen, Servers: s.servers, Copies: s.copies}
	if s.address != "" {
		if c.Addr, err = arkAddr(s.address); err != nil {
			return c, err
		}
	}
	if c.Masters, err = replica.ParsePeers(s.masters); err != nil {
		return c, cliutil.UsageError{Err: fmt.Errorf("--masters: %w", err)}
	}
	if len(c.Masters) == 0 {
		c.Masters = map[uint16]string{c.ID: cmp.Or(c.Addr, fmt.Sprintf("127.0.0.1:%d", cliutil.ArkPort))}
	}
	for id, addr := range c.Masters {
		if c.Masters[id], err = arkAddr(addr); err != nil {
			return c, err
		}
	}
	if c.Masters[c.ID] == "" && c.Addr == "" {
		return c, cliutil.Usagef("server %d is not among --masters, so it needs --address: host:port where others reach it", s.id)
	}
	if s.copies > max(s.servers, len(c.Masters)) {
		return c, cliutil.Usagef("--copies %d: there have to be as many servers; give --wait-for %d, or fewer copies", s.copies, s.copies)
	}
	if s.tls.Cert != "" {
		c.TLS = &replica.TLS{CertFile: s.tls.Cert, KeyFile: s.tls.Key, CAFile: s.tls.CA}
	}
	err = s.integrity.apply(&c)
	return c, err
}

func (s *arkServeFlags) run(ctx context.Context, version string) error {
	log, err := cliutil.NewLogger(s.logLevel, s.logFormat)
	if err != nil {
		return err
	}
	c, err := s.config()
	if err != nil {
		return err
	}
	c.Logger = log.With("server", s.id)
	ctx, stop := cliutil.Until(ctx)
	defer stop()
	srv, err := server.Open(c)
	if err != nil {
		return s.explain(err)
	}
	stopAdmin := s.serveAdmin(srv, c.Logger)
	if err := srv.Join(ctx); err != nil {
		stopAdmin()
		_ = cliutil.CloseWithin(cliutil.CloseTimeout, srv.Close) // err says more
		if ctx.Err() != nil {
			return nil // told to stop while it waited for the others
		}
		return s.explain(err)
	}
	c.Logger.Info("serving", "version", version, "address", cmp.Or(c.Addr, c.Masters[c.ID]), "data", s.dataDir)
	look := time.NewTicker(time.Second)
	defer look.Stop()
	for ctx.Err() == nil && srv.Err() == nil {
		select {
		case <-ctx.Done():
		case <-look.C:
		}
	}
	stopAdmin()
	if err := srv.Err(); err != nil {
		return errors.Join(fmt.Errorf("the server stops because it can't go on: %w", err), cliutil.CloseWithin(cliutil.CloseTimeout, srv.Close))
	}
	c.Logger.Info("told to stop")
	bounded, cancel := context.WithTimeout(context.Background(), cliutil.HandoverTimeout)
	defer cancel()
	return cliutil.CloseWithin(cliutil.DrainTimeout, func() error { return srv.Shutdown(bounded) })
}

// explain turns what the packages say into a sentence for whoever starts a server.
func (s *arkServeFlags) explain(err error) error {
	if locked, ok := errors.AsType[*vfs.LockedError](err); ok {
		return fmt.Errorf("the data in %s are in use by another server (%s); stop it, or give another directory with --data-dir", s.dataDir, cmp.Or(locked.Owner, "it has not said which"))
	}
	if errors.Is(err, syscall.EADDRINUSE) { // its text only: the exit code is not that of an error of the network
		return fmt.Errorf("a port of this server is in use by another process; stop it, or give other addresses with --masters and --address: %s", err)
	}
	return err
}

// maxAdminConns bounds the connections to the admin port.
const maxAdminConns = 256

// serveAdmin opens the admin port, and returns what closes it.
func (s *arkServeFlags) serveAdmin(srv *server.Server, log *slog.Logger) (stop func()) {
	if s.adminPort == 0 {
		return func() {}
	}
	l, err := net.Listen("tcp", net.JoinHostPort(s.admin, strconv.Itoa(s.adminPort)))
	if err != nil {
		log.Warn("the admin port can't be opened; give another one with --admin-port, or 0 for none", "err", err)
		return func() {}
	}
	if a, ok := l.Addr().(*net.TCPAddr); ok && !a.IP.IsLoopback() && srv.TLS() == nil {
		log.Warn("the admin port listens without TLS: anybody who can reach it sees status and metrics; see --admin-address and --tls-cert", "address", a.String())
	}
	routes := arkadmin.New(srv)
	h := adminport.NewServer(routes, min(maxAdminConns, sock.FileLimit()/16), time.Minute, log)
	go func() { _ = h.Serve(adminport.Listener{Listener: l, Config: srv.TLS(), Mixed: true}) }() // until it is closed
	return func() {
		_ = h.Close() // nobody asks any more
		routes.Close()
	}
}
