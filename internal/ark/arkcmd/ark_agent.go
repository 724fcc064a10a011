package arkcmd

import (
	"cmp"
	"errors"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gopherwood/internal/ark/client/fusefs"
	"gopherwood/internal/platform/cliutil"
)

// hostFlags are what ark mount and ark agent share: both serve the programs of a host.
type hostFlags struct {
	arkShell
	readOnly, allowOther bool
	memory               int64
	socket, logLevel     string
}

func (h *hostFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	h.memory = fusefs.DefaultMemory
	f.BoolVar(&h.readOnly, "read-only", false, "refuse all changes")
	f.Var(cliutil.Size{Bytes: &h.memory, Min: fusefs.MinMemory, Max: maxMountMemory}, "memory",
		"memory for the whole process, including read-ahead and write-back")
	f.StringVar(&h.socket, "socket", "", "serve the local API on this Unix socket (default: one that the Python package finds by itself)")
	f.StringVar(&h.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	h.connectionFlags(cmd)
	timeout := f.Lookup("timeout")
	h.timeout, timeout.DefValue, timeout.Usage = 0, "0", "how long calls wait for unreachable servers before they fail with EIO; 0 (default): without limit"
	cliutil.AtLeast(f, "timeout", time.Duration(0))
}

func (h *hostFlags) check(f *pflag.FlagSet) error {
	h.tls.ApplyArkVariables()
	for _, name := range []string{"tls-cert", "tls-key", "tls-ca", "socket"} { // they are used after the directory changes
		if path := f.Lookup(name).Value.String(); path != "" {
			abs, err := filepath.Abs(path)
			if err = cmp.Or(err, f.Set(name, abs)); err != nil {
				return err
			}
		}
	}
	_, badLevel := cliutil.NewLogger(h.logLevel, "text")
	_, badConnection := h.config()
	return errors.Join(cliutil.CheckRanges(f), badLevel, badConnection)
}

func newArkAgentCmd() *cobra.Command {
	h := &hostFlags{}
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Serve the local API to Python programs, without a mount (Linux)",
		Long: `Serve the local API, through which Ark's Python package reads and writes. A mount serves it too; an agent needs
neither FUSE nor privileges.

SIGINT, SIGTERM or SIGHUP writes back all data and stops it; a second SIGINT or SIGTERM stops waiting for the servers.
The exit code is 1 if data could not be written back, or if a program was in the middle of writing a new file.

` + arkServersHelp,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := h.check(cmd.Flags()); err != nil {
				return err
			}
			h.defaultToLocalCluster(cmd)
			return h.runAgent(cmd)
		},
	}
	cmd.Flags().BoolVar(&h.allowOther, "allow-other", false, "serve other users too, each with their own permissions")
	h.register(cmd)
	return cmd
}
