package arkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/shutdown"
)

const arkServersHelp = "--servers or " + cliutil.ArkVariable + " lists metadata servers; one reachable server is enough."

const arkHelp = arkServersHelp + `

Exit codes: 0 success, 1 other failure, 2 usage error, 3 no such file, 4 file exists, 5 permission denied,
7 directory not empty, 8 timed out.`

const arkAdminHelp = arkServersHelp + `

Exit codes: 0 success, 1 other failure, 2 usage error, 5 not allowed for the certificate's role, 8 timed out,
10 refused by the cluster, and nothing was changed.`

// arkShell is the flags that all commands have that talk to the file system.
type arkShell struct {
	servers string
	timeout time.Duration
	json    bool
	dryRun  bool      // only some commands have that flag
	role    wire.Role // that the command needs, which a dry run checks by itself
	tls     cliutil.PEMFiles
}

// NewCommand returns the command ark.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ark",
		Short: "Run and use Ark, a distributed file system (experimental)",
		Long: `Ark is an experimental distributed file system for large files. Data is replicated across servers, and
clients read and write it directly on the storage servers.

` + arkHelp,
	}
	cmd.AddCommand(newArkServeCmd(), newArkDevCmd(), newArkStatusCmd(), newArkFsckCmd(), newArkPromoteCmd(),
		newArkRecoverCmd())
	cmd.AddCommand(newArkDrainCmd(), newArkRemoveCmd(), newArkRebalanceCmd(), newArkMaintenanceCmd(), newArkConfigCmd())
	cmd.AddCommand(newArkTrashCmd(), newArkQuotaCmd(), newArkClientsCmd(), newArkEvictCmd(), newArkDenyCmd(),
		newArkCertsCmd(), newArkBenchCmd(), newArkSnapshotCmd(), newArkCacheCmd())
	mountCmd, _ := newArkMountCmd()
	cmd.AddCommand(mountCmd, newArkAgentCmd())
	cmd.AddCommand(arkPut(), arkGet(), arkCat(), arkLs(), arkStat(), arkCp(), arkMv(), arkRm(), arkMkdir(),
		arkChmod(), arkChown())
	return cmd
}

// arkRun is the handler of a command that talks to the file system.
type arkRun func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error

// command makes a command that does something with a client.
func (s *arkShell) command(use, short, long string, args cobra.PositionalArgs, run arkRun) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Long: strings.TrimSpace(short+".\n\n"+long) + "\n\n" + arkHelp, Args: cliutil.UsageArgs(args),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cliutil.CheckTimeout(s.timeout); err != nil {
				return err
			}
			s.defaultToLocalCluster(cmd)
			return runUntilSignal(cmd.Context(), func(ctx context.Context) error {
				c, err := s.dial(ctx)
				if err != nil {
					return err
				}
				// All writes have been acknowledged or reported by then, so an unavailable cluster is not waited for.
				defer func() { _ = shutdown.CloseWithin(interruptGrace, c.Close) }()
				if s.dryRun {
					if err := arkadmin.CheckRole(s.tlsFiles(), s.role); err != nil {
						return err
					}
				}
				return run(ctx, cmd, c, args)
			})
		},
	}
	s.connectionFlags(cmd)
	return cmd
}

// adminCommand makes a command that uses [ark.Admin].
func (s *arkShell) adminCommand(use, short, long string, args cobra.PositionalArgs, run arkRun) *cobra.Command {
	cmd := s.command(use, short, long, args, run)
	cmd.Long = strings.TrimSuffix(cmd.Long, arkHelp) + arkAdminHelp
	return s.withJSON(cmd)
}

func (s *arkShell) withJSON(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&s.json, "json", false, "print JSON")
	return cmd
}

func (s *arkShell) connectionFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	servers := cmp.Or(os.Getenv(cliutil.ArkVariable), fmt.Sprintf("127.0.0.1:%d", cliutil.ArkPort))
	cliutil.ServersVar(f, &s.servers, "servers", servers,
		"metadata servers, as host:port,host:port; overrides "+cliutil.ArkVariable)
	cliutil.DurationVar(f, &s.timeout, "timeout", time.Minute, "how long to retry unreachable servers")
	s.tls.ArkFlags(f)
	cliutil.GroupFlags(f, "Connection", "servers", "timeout", "tls-cert", "tls-key", "tls-ca")
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
}

// defaultToLocalCluster selects the cluster of this machine's service, unless servers were given.
func (s *arkShell) defaultToLocalCluster(cmd *cobra.Command) {
	if !cmd.Flags().Changed("servers") && os.Getenv(cliutil.ArkVariable) == "" {
		s.servers = localServers(serviceRuntimeDir, s.servers)
	}
}

func (s *arkShell) config() (ark.Config, error) {
	config := ark.Config{Timeout: s.timeout}
	servers := cliutil.SplitList(s.servers)
	if len(servers) == 0 {
		return config, cliutil.Usagef("--servers lists no server; use host:port,host:port")
	}
	for _, a := range servers {
		addr, err := arkAddr(a)
		if err != nil {
			return config, err
		}
		config.Servers = append(config.Servers, addr)
	}
	s.tls.ApplyArkVariables()
	if err := s.tls.Check(); err != nil {
		return config, err
	}
	if s.tls.Cert != "" {
		config.TLS = new(s.tlsFiles())
	}
	return config, nil
}

func (s *arkShell) tlsFiles() ark.TLS {
	return ark.TLS{CertFile: s.tls.Cert, KeyFile: s.tls.Key, CAFile: s.tls.CA}
}

func (s *arkShell) dial(ctx context.Context) (*ark.Client, error) {
	config, err := s.config()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return ark.Dial(ctx, config)
}

// emit prints JSON if asked to, or else text. After a dry run the text ends with a note.
func (s *arkShell) emit(w io.Writer, v any, text func(w io.Writer) error) error {
	return cliutil.Emit(w, s.json, cliutil.MarkDryRun(v, s.dryRun), func(w io.Writer) error {
		if err := text(w); err != nil || !s.dryRun {
			return err
		}
		_, err := fmt.Fprintln(w, cliutil.DryRunNote)
		return err
	})
}

// show is emit for a text whose writing is all that can fail.
func (s *arkShell) show(w io.Writer, v any, text func(w io.Writer)) error {
	return cliutil.EmitText(w, s.json, cliutil.MarkDryRun(v, s.dryRun), func(w io.Writer) {
		text(w)
		if s.dryRun {
			fmt.Fprintln(w, cliutil.DryRunNote)
		}
	})
}

// reporting returns the handler of a command that gets one result, and prints it as JSON or with write.
func (s *arkShell) reporting[T any](
	get func(ctx context.Context, c *ark.Client, args []string) (T, error), write func(io.Writer, T),
) arkRun {
	return func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
		v, err := get(ctx, c, args)
		if err != nil {
			return err
		}
		return s.show(cmd.OutOrStdout(), v, func(w io.Writer) { write(w, v) })
	}
}

// bytesOf keeps one decimal up to 100. humanize.IBytes would show a quota of 10.4 TiB as 10 TiB.
func bytesOf[N int64 | uint64 | float64](n N) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	v, i := float64(uint64(n)), 0
	for ; v >= 1024 && i < len(units)-1; i++ {
		v /= 1024
	}
	if i == 0 || v >= 100 {
		return fmt.Sprintf("%.0f %s", v, units[i])
	}
	return fmt.Sprintf("%.1f %s", v, units[i])
}

// A member of a cluster does not listen on the commands' default address, and may not be a metadata server at all. So
// the systemd service publishes its cluster's metadata servers in its RuntimeDirectory, which is removed when it stops.
const (
	serviceRuntimeDir = "/run/gopherwood-ark"
	serversFile       = "servers"
)

// publishServers writes the list for all users to read. It does nothing if dir is empty.
func publishServers(dir string, masters map[uint16]string) error {
	if dir == "" {
		return nil
	}
	name, list := filepath.Join(dir, serversFile), strings.Join(slices.Sorted(maps.Values(masters)), ",")
	if err := os.WriteFile(name, []byte(list+"\n"), 0o644); err != nil {
		return err
	}
	return os.Chmod(name, 0o644) // whatever the umask
}

// localServers is the list that was published in dir. It is standalone if there is none, or if a server listens there.
func localServers(dir, standalone string) string {
	text, _ := os.ReadFile(filepath.Join(dir, serversFile)) // missing unless the service runs
	list := strings.TrimSpace(string(text))
	if list == "" || list == standalone {
		return standalone
	}
	if conn, err := net.DialTimeout("tcp", standalone, probeTimeout); err == nil {
		_ = conn.Close() // nothing was sent
		return standalone
	}
	return list
}

// interruptGrace is how long an interrupted command may take to remove temporary files and end its session. It is used
// up only if a disk or the cluster does not respond; the session then expires by itself.
const interruptGrace = 750 * time.Millisecond

// runUntilSignal runs a command, and cancels its context at SIGINT, SIGTERM or SIGHUP. The error then makes the
// process end by that signal. Further signals do not cut the cleanup short: timeout(1) sends two.
func runUntilSignal(ctx context.Context, run func(context.Context) error) error {
	background := signal.Ignored(syscall.SIGINT) // as in a script's "command &"
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // nohup
		signal.Notify(signals, syscall.SIGHUP)
	}
	defer signal.Stop(signals)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()

	var received syscall.Signal
	select {
	case err := <-done:
		return err
	case s := <-signals:
		received = s.(syscall.Signal)
	}
	cancel()
	select {
	case <-done:
	case <-time.After(interruptGrace):
	}
	err := &cliutil.CodeError{Err: errors.New("interrupted"), Code: 128 + int(received)}
	if received != syscall.SIGINT || !background { // an ignored signal cannot end the process
		err.Signal = received
	}
	return err
}
