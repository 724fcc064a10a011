package arkcmd

import (
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gopherwood/internal/ark/client/fusefs"
	"gopherwood/internal/ark/client/mount"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/platform/cliutil"
)

// mountFlags is the command line of ark mount.
type mountFlags struct {
	hostFlags
	cacheTimeout   time.Duration
	options        string
	background     bool
	spawned        bool             // this is the process that --background has started
	replaces       string           // this is the process that follows a crash; see mount.Config
	inherited      routing.Identity // from the process that has crashed
	logFile        string
	debugAddress   string
	metricsAddress string
	subdir         string
	forContainers  bool

	kernelFlags []string                 // from options
	output      *os.File                 // the log of a process that --background has started
	detach      func(log *os.File) error // see mount.InBackground
}

func newArkMountCmd() (*cobra.Command, *mountFlags) {
	m := &mountFlags{}
	cmd := &cobra.Command{
		Use:   "mount DIR",
		Short: "Mount the file system on a directory (Linux)",
		Long: `Mount the file system on a directory, which is created if it is missing. Needs Linux with /dev/fuse, and
fusermount3 unless run as root.

The command runs until the directory is unmounted. SIGINT, SIGTERM or SIGHUP writes back all data and unmounts,
even if files are open; a second SIGINT or SIGTERM stops waiting for the servers. The exit code is 1 if data
could not be written back. A background mount waits for servers that are late, and comes back if its process dies.

` + arkServersHelp,
		Args: cliutil.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := m.check(cmd.Flags()); err != nil {
				return err
			}
			return m.run(cmd, args[0])
		},
	}
	f := cmd.Flags()
	f.BoolVar(&m.allowOther, "allow-other", false, "let other users access the mount; unless root, needs user_allow_other in /etc/fuse.conf")
	cliutil.DurationVar(f, &m.cacheTimeout, "cache-timeout", fusefs.DefaultCacheTimeout,
		"how long stat and the reads of open files may lag behind other hosts; 0: not at all")
	cliutil.AtLeast(f, "cache-timeout", time.Duration(0))
	f.StringVarP(&m.options, "options", "o", "", "mount options as in /etc/fstab, such as noexec,memory=1GiB; flags override them")
	f.BoolVar(&m.background, "background", false, "return when the mount is ready, and keep serving in the background")
	f.StringVar(&m.logFile, "log-file", "", "log of a background mount (default: gopherwood-mount.log in /var/log for root, else in ~/.local/state)")
	f.StringVar(&m.debugAddress, "debug-address", "", "serve Go profiles at /debug/pprof/ on this loopback address, such as 127.0.0.1:6060")
	f.StringVar(&m.metricsAddress, "metrics-address", "", "serve Prometheus metrics at /metrics on this host:port, without TLS, such as :9409")
	f.StringVar(&m.subdir, "subdir", "",
		"mount this directory of the file system instead of its root, also for the local API")
	f.Bool("defer-changes", false, "has no effect: every change is durable when its call returns")
	f.BoolVar(&m.forContainers, "for-containers", false,
		"make DIR a volume that survives restarts of this process, with the mount in DIR/fs and a read-only volume "+
			"in DIR/read-only; needs root")
	f.BoolVar(&m.spawned, "spawned", false, "")
	f.StringVar(&m.replaces, "replaces", "", "")
	f.Uint64Var(&m.inherited.FileSystem, "file-system", 0, "")
	f.StringSliceVar(&m.inherited.Masters, "learned", nil, "")
	for _, name := range []string{"spawned", "replaces", "file-system", "learned"} {
		f.Lookup(name).Hidden = true
	}
	m.register(cmd)
	cliutil.GroupFlags(f, "Monitoring", "log-level", "log-file", "metrics-address", "debug-address")
	return cmd, m
}

// check applies --options and validates the result.
func (m *mountFlags) check(f *pflag.FlagSet) error {
	options, err := mount.ParseOptions(m.options)
	if err != nil {
		return cliutil.UsageError{Err: err}
	}
	m.kernelFlags = options.Flags
	for _, s := range slices.DeleteFunc(options.Settings, func(s mount.Setting) bool { return f.Changed(s.Flag) }) {
		if err := f.Set(s.Flag, s.Value); err != nil {
			return cliutil.UsageError{Err: err}
		}
	}
	if addr, err := netip.ParseAddrPort(m.debugAddress); m.debugAddress != "" && (err != nil || !addr.Addr().IsLoopback()) {
		return cliutil.Usagef("--debug-address %q is not a loopback address with a port; use one such as 127.0.0.1:6060", m.debugAddress)
	}
	if _, _, err := net.SplitHostPort(m.metricsAddress); m.metricsAddress != "" && err != nil {
		return cliutil.Usagef("--metrics-address %q has no port; use one such as :9409 or 127.0.0.1:9409", m.metricsAddress)
	}
	if f.Changed("subdir") && m.subdir == "" {
		return cliutil.Usagef("--subdir is empty; give a directory, or / for the root")
	}
	if m.forContainers && (m.background || m.socket != "") {
		return cliutil.Usagef("--for-containers runs in the foreground, and its socket is DIR/run/ark.sock; " +
			"omit --background and --socket")
	}
	if m.logFile != "" && !m.background {
		return cliutil.Usagef("--log-file needs --background; in the foreground the log goes to standard error")
	}
	return m.hostFlags.check(f)
}

// spawnArgs is the command line of the background process.
func spawnArgs(f *pflag.FlagSet, dir string, more ...string) []string {
	args := []string{"ark", "mount"}
	f.Visit(func(flag *pflag.Flag) {
		if !flag.Hidden {
			args = append(args, "--"+flag.Name+"="+flag.Value.String())
		}
	})
	return slices.Concat(args, more, []string{"--spawned", "--", dir})
}

// The exit codes of mount(8), which passes on those of its helpers.
const (
	mountExitUsage   = 1
	mountExitFailure = 32
)

// MountHelper runs the program as a helper of mount(8), if argv is such a call: by the name mount.ark, or from
// mount.fuse3; and likewise as a mount's guard. commands is called for the program's commands, whose names are never taken for a server's.
func MountHelper(argv []string, commands func() []*cobra.Command, stderr io.Writer) (code int, called bool) {
	guard, err := mount.RunGuard(argv)
	call, fromFuse := mount.ParseFuseCall(argv[1:])
	switch {
	case guard:
	case filepath.Base(argv[0]) == mount.HelperName:
		if call, err = mount.ParseCall(argv[1:]); err != nil {
			err = cliutil.UsageError{Err: err}
		}
	case !fromFuse || slices.ContainsFunc(commands(), func(c *cobra.Command) bool { return c.Name() == argv[1] || c.HasAlias(argv[1]) }):
		return 0, false
	}
	if err == nil && !guard {
		err = runMountCall(call)
	}
	cliutil.Report(stderr, err)
	switch cliutil.ExitCode(err) {
	case cliutil.ExitOK:
		return 0, true
	case cliutil.ExitUsage:
		return mountExitUsage, true
	}
	return mountExitFailure, true
}

func runMountCall(call mount.Call) error {
	cmd, flags := newArkMountCmd()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs([]string{"--background", "--servers", call.Source, "--options", call.Options, "--", call.Dir})
	if !call.Verbose {
		cmd.SetOut(io.Discard)
	}
	if call.Fake {
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return flags.check(cmd.Flags()) }
	}
	return cmd.Execute()
}
