package arkcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/dev"
)

const arkHelp = `The servers are those of --servers, or of the variable ` + cliutil.ArkVariable + `: masters, as host:port,host:port; one that answers is enough.

Exit codes: 0 done, 1 any other failure, 2 wrong usage, 3 no such file, 4 it exists, 7 the directory is not empty, 8 no answer in time.`

// arkShell is the flags that all commands have that talk to the file system.
type arkShell struct {
	servers string
	timeout time.Duration
	json    bool
	tls     cliutil.PEMFiles
}

// NewCommand returns the command ark.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ark",
		Short: "A distributed file system for large files, on the same engine",
		Long: `A distributed file system for large files: each byte is on several disks, and clients go straight to them.

	gopherwood ark dev                       three servers on this machine, to try it
	gopherwood ark put -r data /data
	gopherwood ark ls -l /data
	gopherwood ark cat /data/one

` + arkHelp,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cliutil.Usagef("there is no command ark %q; gopherwood ark --help lists them", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newArkServeCmd(), dev.NewArkCommand(), newArkStatusCmd(), newArkFsckCmd(), newArkPromoteCmd())
	cmd.AddCommand(arkFileCommands()...)
	return cmd
}

// command makes a command that does something with a client.
func (s *arkShell) command(use, short, long string, args cobra.PositionalArgs, run func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Long: strings.TrimSpace(short+".\n\n"+long) + "\n\n" + arkHelp, Args: cliutil.UsageArgs(args),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cliutil.CheckTimeout(s.timeout); err != nil {
				return err
			}
			return runUntilSignal(cmd.Context(), func(ctx context.Context) error {
				c, err := s.dial(ctx)
				if err != nil {
					return err
				}
				defer closeClient(c)
				return run(ctx, cmd, c, args)
			})
		},
	}
	f := cmd.Flags()
	servers := os.Getenv(cliutil.ArkVariable)
	if servers == "" {
		servers = fmt.Sprintf("127.0.0.1:%d", cliutil.ArkPort)
	}
	f.StringVar(&s.servers, "servers", servers, "masters, as host:port,host:port; default from "+cliutil.ArkVariable)
	f.DurationVar(&s.timeout, "timeout", time.Minute, "for how long to try again when servers don't answer, up to a minute")
	s.tls.ArkFlags(f)
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
	return cmd
}

func (s *arkShell) dial(ctx context.Context) (*ark.Client, error) {
	config := ark.Config{Timeout: s.timeout}
	for a := range strings.SplitSeq(s.servers, ",") {
		addr, err := arkAddr(strings.TrimSpace(a))
		if err != nil {
			return nil, err
		}
		config.Servers = append(config.Servers, addr)
	}
	if err := s.tls.Check(); err != nil {
		return nil, err
	}
	if s.tls.Cert != "" {
		config.TLS = &ark.TLS{CertFile: s.tls.Cert, KeyFile: s.tls.Key, CAFile: s.tls.CA}
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return ark.Dial(ctx, config)
}

func (s *arkShell) emit(w io.Writer, v any, text func(w io.Writer) error) error {
	return cliutil.Emit(w, s.json, v, text)
}

// bytesOf is a size for people.
func bytesOf(n uint64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	v, i := float64(n), 0
	for ; v >= 1024 && i < len(units)-1; i++ {
		v /= 1024
	}
	if i == 0 || v >= 100 {
		return fmt.Sprintf("%.0f %s", v, units[i])
	}
	return fmt.Sprintf("%.1f %s", v, units[i])
}
