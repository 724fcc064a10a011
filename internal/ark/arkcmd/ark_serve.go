package arkcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/adminport"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/governor"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/internal/platform/sock"
	"gopherwood/internal/platform/vfs"
	public "gopherwood/replica"
)

// arkServeFlags is what a server of the file system was told.
type arkServeFlags struct {
	given     server.Config // the settings that need no parsing
	id        int
	masters   string
	address   string
	tls       cliutil.PEMFiles
	admin     string
	adminPort int
	logLevel  string
	logFormat string
	dryRun    bool

	memory *memlimit.Watcher // nil in a dry run
}

func newArkServeCmd() *cobra.Command { return new(arkServeFlags).command() }

func (s *arkServeFlags) command() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run an Ark server",
		Long: `Run an Ark server. It stores data, and is also a metadata server if --masters lists it.

Without flags it is a standalone file system on 127.0.0.1:7400, with its data in ./ark-data.

The metadata servers replicate the namespace and the topology with Raft, and need a quorum. Raft uses the
port after the one in --masters.

The cluster bootstraps once --wait-for servers have joined. A server or a --disk that is added later gets its
share of the data automatically. To replace a lost disk, start the server with its old ID and an empty
directory; it resyncs. To retire a server or a disk, see "gopherwood ark remove".

A --disk is not initialized while its file system is listed in /etc/fstab but not mounted. The server waits
20 seconds for such a mount, then runs without the disk, and restarts itself when the disk appears.

SIGHUP reloads the TLS certificates. Under systemd (Type=notify) the server reports readiness once /readyz
succeeds, or after 30 seconds.

Exit codes: 0 stopped by SIGTERM or Ctrl-C, 1 fatal error, 2 invalid configuration.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("metadata-cache") {
				s.given.CacheBytes = 0 // the default depends on the memory limit
			}
			if s.dryRun {
				return s.check(cmd.OutOrStdout())
			}
			defer governor.StartGC(governor.ArkHeadroom).Stop()
			defer governor.StartProcs()()
			s.memory = memlimit.Watch()
			defer s.memory.Close()
			return s.run(cmd.Context(), cmd.Root().Version)
		},
	}
	f := cmd.Flags()
	f.IntVar(&s.id, "id", 1, "server ID, 1 to 65535")
	f.StringVar(&s.given.Dir, "data-dir", "ark-data", "directory for metadata, and for file data without --disk")
	f.StringArrayVar(&s.given.Disks, "disk", nil, "directory for file data; repeat for each disk")
	f.StringVar(&s.masters, "masters", "", "all metadata servers, as 1=host:port,2=host:port; the port defaults to 7400 (default: only this server)")
	f.StringVar(&s.address, "address", "", "host:port advertised to clients and other servers (default: from --masters)")
	f.StringVar(&s.given.Listen, "listen", "", "host:port to listen on (default: as --address)")
	f.IntVar(&s.given.Servers, "wait-for", 0, "servers to wait for before bootstrap (default: the number of metadata servers)")
	f.IntVar(&s.given.Copies, "copies", 0, "replication factor at bootstrap; \"gopherwood ark config\" changes it later (default: 3, or --wait-for if lower)")
	f.StringVar(&s.given.ClusterName, "cluster-name", "", "name of this file system; metadata servers with different names refuse each other (default: none, which joins any)")
	f.StringVar(&s.given.Rack, "rack", "", "failure domain; replicas are spread over racks (default: a rack of its own)")
	f.StringVar(&s.admin, "admin-address", "", "address to bind the admin port to (default: all interfaces)")
	f.IntVar(&s.adminPort, "admin-port", cliutil.ArkPort+2, `HTTP port for the status page, "gopherwood cluster", /healthz, /readyz and /metrics; 0 disables it`)
	f.StringVar(&s.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	f.StringVar(&s.logFormat, "log-format", "text", "log format: text or json")
	f.BoolVar(&s.dryRun, "dry-run", false, "check the flags and the certificates, and exit")
	s.given.CacheBytes = database.DefaultCacheBytes
	f.Var(cliutil.Size{Bytes: &s.given.CacheBytes, Min: database.MinCacheBytes, Max: database.MaxCacheBytes}, "metadata-cache",
		"memory for caching the namespace and the chunk tables, which are on disk; at least 8MiB")
	defineIntegrityFlags(f, &s.given)
	s.tls.ArkFlags(f)
	cliutil.GroupFlags(f, "Cluster", "id", "masters", "cluster-name", "address", "listen", "rack", "wait-for", "copies", "min-copies")
	cliutil.GroupFlags(f, "Storage", "data-dir", "disk", "metadata-cache", "scrub-rate", "quarantine")
	cliutil.GroupFlags(f, "TLS", "tls-cert", "tls-key", "tls-ca")
	cliutil.GroupFlags(f, "Monitoring", "admin-port", "admin-address", "log-level", "log-format")
	cliutil.Range(f, "admin-port", 0, cliutil.MaxPort)
	cliutil.Range(f, "wait-for", 0, math.MaxUint16) // there are no more server IDs
	cliutil.AtLeast(f, "copies", 0)
	return cmd
}

// arkAddr checks an address, and adds the usual port if there is none.
func arkAddr(given string) (string, error) {
	if strings.Contains(given, "://") {
		return "", cliutil.Usagef("invalid address %q; use host:port, not a URL (the default port is %d)", given, cliutil.ArkPort)
	}
	if strings.ContainsAny(given, " ;") {
		return "", cliutil.Usagef("invalid address %q; separate servers with commas", given)
	}
	addr := given
	if _, _, err := net.SplitHostPort(addr); err != nil {
		if strings.HasPrefix(addr, "[") && strings.HasSuffix(addr, "]") {
			addr = addr[1 : len(addr)-1]
		}
		addr = net.JoinHostPort(addr, strconv.Itoa(cliutil.ArkPort))
	}
	host, _, err := net.SplitHostPort(addr)
	if err == nil {
		_, err = server.NextPort(addr)
	}
	if err != nil || host == "" || strings.Contains(host, "/") {
		return "", cliutil.Usagef("invalid address %q; use host:port", given)
	}
	return addr, nil
}

// withDefaultPorts completes the addresses in the value of --masters. It leaves invalid ones for the parser to report.
func withDefaultPorts(masters string) string {
	entries := cliutil.SplitList(masters)
	if len(entries) == 0 {
		return masters
	}
	for i, entry := range entries {
		id, given, _ := strings.Cut(entry, "=")
		if addr, err := arkAddr(given); err == nil {
			entries[i] = id + "=" + addr
		}
	}
	return strings.Join(entries, ",")
}

// config is what the server is told.
func (s *arkServeFlags) config() (c server.Config, err error) {
	c = s.given
	if c.Logger, err = cliutil.NewLogger(s.logLevel, s.logFormat); err != nil {
		return c, err
	}
	if s.id < 1 || s.id > 65535 {
		return c, cliutil.Usagef("--id %d is out of range; use 1 to 65535", s.id)
	}
	if err := s.tls.Check(); err != nil {
		return c, err
	}
	if _, err := server.NextPort(s.given.Listen); s.given.Listen != "" && err != nil {
		return c, cliutil.Usagef("--listen %q is invalid; use host:port with a port from 1 to %d", s.given.Listen, cliutil.MaxPort-1)
	}
	if err := topology.CheckRack(s.given.Rack); err != nil {
		return c, cliutil.Usagef("--rack %q is invalid: %w", s.given.Rack, err)
	}
	if err := peer.CheckName(s.given.ClusterName); err != nil {
		return c, cliutil.Usagef("--cluster-name %w", err)
	}
	c.ID = uint16(s.id)
	if s.address != "" {
		if c.Addr, err = arkAddr(s.address); err != nil {
			return c, err
		}
	}
	if c.Masters, err = public.ParsePeers(withDefaultPorts(s.masters)); err != nil {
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
		return c, cliutil.Usagef("server %d is not in --masters, so it needs --address: the host:port that it advertises", s.id)
	}
	if s.given.Copies > cmp.Or(s.given.Servers, len(c.Masters)) {
		return c, cliutil.Usagef("--copies %d exceeds the number of servers; use --wait-for %d, or fewer copies", s.given.Copies, s.given.Copies)
	}
	if s.tls.Cert != "" {
		c.TLS = &replica.TLSFiles{CertFile: s.tls.Cert, KeyFile: s.tls.Key, CAFile: s.tls.CA}
	}
	return c, checkIntegrityFlags(&c)
}

// check is --dry-run. It opens no directory and no port.
func (s *arkServeFlags) check(out io.Writer) error {
	c, err := s.config()
	if err != nil {
		return err
	}
	if err := server.CheckCertificate(c); err != nil {
		return cliutil.Usagef("--tls-cert: %w", err)
	}
	_, err = fmt.Fprintln(out, "the configuration is valid")
	return err
}

// explain turns what the packages say into a sentence for whoever starts a server.
func (s *arkServeFlags) explain(err error) error {
	if locked, ok := errors.AsType[*vfs.LockedError](err); ok {
		return fmt.Errorf("the data directory %s is in use by another server (%s); stop it, or give another directory with --data-dir", s.given.Dir, cmp.Or(locked.Owner, "owner unknown"))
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
		log.Warn("cannot bind the admin port; set another with --admin-port, or 0 to disable it", "err", err)
		return func() {}
	}
	if a, ok := l.Addr().(*net.TCPAddr); ok && !a.IP.IsLoopback() && srv.TLS() == nil {
		log.Warn("the admin port listens without TLS, so status and metrics are unauthenticated; see --admin-address and --tls-cert", "address", a.String())
	}
	routes := arkadmin.New(srv)
	h := adminport.NewServer(routes, min(maxAdminConns, sock.FileLimit()/16), time.Minute, log)
	go func() { _ = h.Serve(adminport.Listener{Listener: l, Config: srv.TLS(), Mixed: true}) }() // until it is closed
	return func() {
		_ = h.Close() // nobody asks any more
		routes.Close()
	}
}
