package shell

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/coord/admin/adminprobe"
	"gopherwood/internal/coord/cli/historyview"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
)

const (
	momentHelp = `A point in history is a zxid (0x1f), or a time: 10m or "2 hours ago", 14:30, "yesterday 14:30",
"2026-01-02 14:30 UTC", RFC 3339, or what date, zkCli.sh and the console print. Times without a zone are local.`
	adminHelp = `History is read from the admin ports, which are found through --server and get the same credentials. Use --admin
if they are published under other addresses.`
	historyExitHelp = `Exit codes: 0 success, 1 other failure, 2 usage error, 3 no such znode, 5 not authorized, 8 cannot connect, no quorum,
or timed out, 10 refused in the current state, 12 history is not available for that point.`
)

// historyShell is a Shell that also reaches the admin ports.
type historyShell struct {
	*Shell
	admin []string

	needsSession bool           // the command reads or writes through the client port
	thorough     bool           // historyview.Config.Thorough
	stale        bool           // history.Options.Stale
	archive      history.Source // nil: none
}

// viewAction is what a history command does once it has found the ensemble. Its context ends with Ctrl-C.
type viewAction func(ctx context.Context, v *historyview.View) error

// command makes a history command.
func (h *historyShell) command(use, short, long string, args cobra.PositionalArgs, run runner) *cobra.Command {
	cmd := h.Shell.command(use, short, "", args, run)
	cmd.Long = short + ".\n\n" + long + "\n\n" + adminHelp + "\n\n" + historyExitHelp
	h.adminFlag(cmd)
	cmd.Flags().Lookup("timeout").Usage = "timeout for each request"
	return cmd
}

func (h *historyShell) adminFlag(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&h.admin, "admin", nil, "admin addresses for history, as host:port,host:port or https://host:port (default: found through --server)")
	cliutil.GroupFlags(cmd.Flags(), "Connection", "admin")
}

// withPath is with for a command that takes a path.
func (h *historyShell) withPath(cmd *cobra.Command, path string, do viewAction) error {
	if err := checkPath(path); err != nil {
		return err
	}
	return h.with(cmd, do)
}

// with finds the ensemble and does it.
func (h *historyShell) with(cmd *cobra.Command, do viewAction) error {
	cfg, err := h.config(cmd)
	if err != nil {
		return err
	}
	defer cfg.Lookup.HTTP.CloseIdleConnections()
	ctx, stop := cliutil.Until(cmd.Context())
	defer stop()
	v, err := historyview.Open(ctx, cfg)
	if err == nil {
		defer v.Close()
		err = v.Explain(do(ctx, v))
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return errors.New("interrupted")
	}
	if cliutil.ExitCode(err) == cliutil.ExitNoServer && cmd.Flags().Lookup("allow-stale") != nil && !h.stale {
		fmt.Fprintln(cmd.ErrOrStderr(), "Without a quorum, --allow-stale --admin HOST:PORT,... shows what the running servers have recorded.")
	}
	return err
}

func (h *historyShell) config(cmd *cobra.Command) (cfg historyview.Config, err error) {
	var o client.Options
	if err := h.complete(&o); err != nil {
		return cfg, err
	}
	servers, chroot, _ := client.ParseServers(h.Server) // complete has checked it
	web := cliutil.AdminClient(o.TLS)
	cfg = historyview.Config{
		Chroot: chroot, Thorough: h.thorough, Out: cmd.OutOrStdout(), Err: cmd.ErrOrStderr(), JSON: h.json, ACLText: aclText,
		Confirm: confirmer(cmd), Flags: connectionFlags(cmd), Authenticated: len(h.auth) > 0 || h.sasl != "",
		History: history.Options{Authorization: authorization(o), HTTP: web, Timeout: h.timeout, Archive: h.archive, Stale: h.stale},
		Lookup: adminlookup.Options{
			Servers: servers, TLS: o.TLS, HTTP: web,
			AskPort: adminprobe.DefaultPort(cliutil.DefaultAdminPort).Ask, Timeout: h.timeout,
		},
	}
	// Admin addresses alone say which ensemble is meant, unless there is a connect string too.
	serverGiven := cmd.Flags().Changed("server") || os.Getenv(cliutil.ServerVariable) != ""
	switch listed := os.Getenv(cliutil.AdminVariable); {
	case cmd.Flags().Changed("admin"):
		cfg.Lookup.Only, err = cliutil.AdminList(h.admin)
	case listed != "" && !serverGiven:
		cfg.Lookup.Only, err = cliutil.AdminList(strings.Split(listed, ","))
	case listed != "":
		cfg.Lookup.Hints, err = cliutil.AdminList(strings.Split(listed, ","))
	}
	// SASL never sends the password to the client port, but the admin port needs it.
	usesTLS := o.TLS != nil || cliutil.AnyHTTPS(cfg.Lookup.Only) || cliutil.AnyHTTPS(cfg.Lookup.Hints)
	cfg.Lookup.NeedTLS = o.SASL != nil || o.Auth != nil && usesTLS
	if h.stale && err == nil { // there is no session by which to recognize the ensemble's ports
		if cfg.Lookup.Only = append(cfg.Lookup.Only, cfg.Lookup.Hints...); cfg.Lookup.Only == nil {
			err = cliutil.Usagef("--allow-stale needs the servers' admin ports in --admin")
		}
	} else if h.needsSession || serverGiven || cfg.Lookup.Only == nil {
		o.ConnectRounds = ConnectRounds
		cfg.Dial = func(ctx context.Context) (*client.Client, error) {
			ctx, cancel := context.WithTimeout(ctx, h.timeout)
			defer cancel()
			explain := h.inquire(ctx)
			c, err := client.Connect(ctx, strings.Join(servers, ","), o)
			return c, explain(err)
		}
	}
	return cfg, err
}

// authorization is a client's credentials as the admin port takes them.
func authorization(o client.Options) (headers []string) {
	for _, a := range o.Auth {
		headers = append(headers, a.Scheme+" "+string(a.Auth))
	}
	if o.SASL != nil {
		headers = append(headers, "sasl "+o.SASL.User+":"+o.SASL.Password)
	}
	if headers == nil {
		return []string{adminhttp.NoCredentials}
	}
	return headers
}

// connectionFlags are the flags given that say where the ensemble is. They hold no secrets.
func connectionFlags(cmd *cobra.Command) (words []string) {
	for _, name := range []string{"server", "admin", "tls", "tls-ca", "tls-cert", "tls-key", "tls-password-file", "tls-server-name"} {
		switch f := cmd.Flags().Lookup(name); {
		case !f.Changed:
		case name == "tls":
			words = append(words, "--tls="+f.Value.String())
		case name == "admin":
			addrs, _ := cmd.Flags().GetStringSlice(name) // that is its type
			words = append(words, "--admin", strings.Join(addrs, ","))
		default:
			words = append(words, "--"+name, f.Value.String())
		}
	}
	return words
}

// confirmer asks on the terminal; nil if there is none.
func confirmer(cmd *cobra.Command) func(context.Context, string) bool {
	in, isFile := cmd.InOrStdin().(*os.File)
	if !isFile || !cliutil.IsTerminal(in) || !cliutil.IsTerminal(cmd.ErrOrStderr()) {
		return nil
	}
	return func(ctx context.Context, question string) bool {
		fmt.Fprint(cmd.ErrOrStderr(), question+" [y/N] ")
		var line string
		err := concurrent.Call(ctx, func() error { // after Ctrl-C it ends with the process
			line, _ = bufio.NewReader(in).ReadString('\n') // no answer is "no"
			return nil
		})
		return err == nil && slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(line)))
	}
}
