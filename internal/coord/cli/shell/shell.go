package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

const (
	// ConnectRounds is how often the shell tries all servers: about a second, which outlives most elections and does
	// not make a person wait for servers that are down.
	ConnectRounds = 6
	// MaxInputBytes bounds data from a file or standard input; servers take about 1 MiB.
	MaxInputBytes = 64 << 20
)

// Commands is the commands that talk to a server as its client.
func Commands() []*cobra.Command {
	return []*cobra.Command{
		newGetCmd(), newSetCmd(), newLsCmd(), newDuCmd(), newCreateCmd(), newDeleteCmd(), newDeleteAllCmd(), newStatCmd(), newWatchCmd(),
		newACLCmd(), newSyncCmd(), newMultiCmd(), newWhoAmICmd(), newEphemeralsCmd(), newQuotaCmd(), newStatusCmd(),
		newLockCmd(), newElectCmd(), newRegisterCmd(), newServicesCmd(), newHistoryCmd(), newDiffCmd(), newUndoCmd(), newSubtreeCmd(),
	}
}

// Shell is the flags that all shell commands have, and what they print with.
type Shell struct {
	Server  string
	json    bool
	dryRun  bool // only some commands have that flag
	timeout time.Duration
	auth    []string
	sasl    string
	tls     cliutil.ClientTLS

	longRunning bool      // the timeout applies to each request; set before command is called
	progress    *Progress // of such a command, once it is connected
}

// action is what a command does once it is connected. Its context ends with the timeout.
type action func(ctx context.Context, c *client.Client) error

// runner is the body of a command. It checks the arguments before it connects.
type runner func(cmd *cobra.Command, args []string) error

// command makes a shell command.
func (s *Shell) command(use, short, long string, args cobra.PositionalArgs, run runner) *cobra.Command {
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Long:  strings.ReplaceAll(short+".\n\n"+long+"\n\n"+cliutil.ExitCodesHelp, "\n\n\n\n", "\n\n"),
		Args:  cliutil.UsageArgs(args),
		RunE:  run,
	}
	s.flags(cmd)
	return cmd
}

// onPath is the body of a command whose first argument is a path, "/" if it is left out.
func (s *Shell) onPath(do func(ctx context.Context, c *client.Client, path string, out io.Writer) error) runner {
	return func(cmd *cobra.Command, args []string) error {
		path := append(args, zk.Root)[0]
		if err := checkPath(path); err != nil {
			return err
		}
		return s.with(cmd, func(ctx context.Context, c *client.Client) error {
			return do(ctx, c, path, cmd.OutOrStdout())
		})
	}
}

func (s *Shell) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	flags.ServerVar(f, &s.Server)
	f.BoolVar(&s.json, "json", false, "print JSON")
	cliutil.DurationVar(f, &s.timeout, "timeout", cliutil.DefaultTimeout,
		"timeout for the whole command; for ls, du, deleteall and ephemerals, for each request")
	f.StringArrayVar(&s.auth, "auth", nil, "credentials, as scheme:credentials (digest:user:password); may be repeated; overrides "+cliutil.AuthVariable+
		", which keeps them out of the process list")
	f.StringVar(&s.sasl, "sasl", "", "SASL login, as mechanism:user[:password] with digest-md5 or scram-sha-256; the password is otherwise "+
		"taken from "+cliutil.PasswordVariable)
	cliutil.GroupFlags(f, "Connection", "server", "timeout", "auth", "sasl")
	s.tls.Flags(f)
}

// with connects, does it and closes the session.
func (s *Shell) with(cmd *cobra.Command, do action) error {
	if s.longRunning {
		return s.withoutDeadline(cmd, do)
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), s.timeout)
	defer cancel()
	explain := s.inquire(ctx)
	c, err := s.connect(ctx, client.Options{})
	if err != nil {
		return explain(err)
	}
	defer leave(ctx, c)
	return explain(s.blameChroot(ctx, c, do(ctx, c)))
}

// leaveGrace is what a session gets to be closed when the command's time is over.
const leaveGrace = 100 * time.Millisecond

// leave closes the session, within the command's time: a server that can't write does not answer. The session then ends
// by its timeout.
func leave(ctx context.Context, c *client.Client) {
	closeOnce := sync.OnceValue(c.Close)
	if concurrent.Call(ctx, closeOnce) != nil {
		_ = concurrent.CallWithin(leaveGrace, nil, closeOnce) // what could be told of it is told of the command
	}
}

// blameChroot names the chroot if it is what does not exist.
func (s *Shell) blameChroot(ctx context.Context, c *client.Client, err error) error {
	_, chroot, _ := client.ParseServers(s.Server)
	if chroot == "" || !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	if _, ok, lost := c.Exists(ctx, zk.Root); ok || lost != nil {
		return err
	}
	return fmt.Errorf("the chroot %s of --server does not exist: %w", chroot, err)
}

func (s *Shell) connect(ctx context.Context, o client.Options) (*client.Client, error) {
	if err := s.complete(&o); err != nil {
		return nil, err
	}
	o.ConnectRounds = ConnectRounds
	return client.Connect(ctx, s.Server, o)
}

// connectInTime connects within the timeout, and says why if that passes.
func (s *Shell) connectInTime(ctx context.Context, o client.Options) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	explain := s.inquire(ctx)
	c, err := s.connect(ctx, o)
	return c, explain(err)
}

// complete adds what the flags say of a client.
func (s *Shell) complete(o *client.Options) (err error) {
	if err := cliutil.CheckTimeout(s.timeout); err != nil {
		return err
	}
	if _, _, err := client.ParseServers(s.Server); err != nil {
		return cliutil.UsageError{Err: err}
	}
	auth := s.auth
	if v := os.Getenv(cliutil.AuthVariable); len(auth) == 0 && v != "" {
		auth = []string{v}
	}
	for _, a := range auth {
		scheme, credentials, ok := strings.Cut(a, ":")
		if !ok || scheme == "" {
			return cliutil.ErrAuthFlag
		}
		if user, password, _ := strings.Cut(credentials, ":"); scheme == "sasl" { // addauth would send the password
			o.SASL = &client.SASL{Mechanism: "SCRAM-SHA-256", User: user, Password: password}
			continue
		}
		o.Auth = append(o.Auth, client.Auth{Scheme: scheme, Auth: []byte(credentials)})
	}
	if s.sasl != "" {
		if o.SASL, err = saslLogin(s.sasl); err != nil {
			return err
		}
	}
	o.TLS, err = s.tls.Config()
	return err
}

// saslLogin reads mechanism:user[:password]. Its errors do not repeat it.
func saslLogin(text string) (*client.SASL, error) {
	mechanism, rest, _ := strings.Cut(text, ":")
	user, password, given := strings.Cut(rest, ":")
	if !given {
		password, given = os.LookupEnv(cliutil.PasswordVariable)
	}
	switch mechanism = strings.ToUpper(mechanism); {
	case user == "" || (mechanism != "DIGEST-MD5" && mechanism != "SCRAM-SHA-256"):
		return nil, cliutil.Usagef("--sasl must be mechanism:user or mechanism:user:password, with digest-md5 or scram-sha-256, as in scram-sha-256:bob")
	case !given:
		return nil, cliutil.Usagef("--sasl has no password; set the environment variable %s, or append :password", cliutil.PasswordVariable)
	}
	return &client.SASL{Mechanism: mechanism, User: user, Password: password}, nil
}

// emit prints v as one line of JSON if asked to, or else calls text.
func (s *Shell) emit(w io.Writer, v any, text func(w io.Writer)) error {
	return cliutil.EmitText(w, s.json, v, text)
}

// emitf is emit with a formatted text.
func (s *Shell) emitf(w io.Writer, v any, format string, args ...any) error {
	return s.emit(w, v, func(w io.Writer) { fmt.Fprintf(w, format, args...) })
}

// readData is data from the command line: the argument itself, "-" for standard input, "@name" for a file.
func readData(arg string, stdin io.Reader) ([]byte, error) {
	r := stdin
	if name, isFile := strings.CutPrefix(arg, "@"); isFile {
		f, err := os.Open(name)
		if err != nil {
			return nil, cliutil.UsageError{Err: err}
		}
		defer f.Close()
		r = f
	} else if arg != "-" {
		return []byte(arg), nil
	}
	data, err := io.ReadAll(io.LimitReader(r, MaxInputBytes+1))
	if err == nil && len(data) > MaxInputBytes {
		err = fmt.Errorf("more than %d bytes of data", MaxInputBytes)
	}
	return data, err
}

const dataHelp = `DATA is used literally; "-" reads standard input, and "@file" reads a file.`

// checkPath refuses a path that no node can have, before a connection is opened for it.
func checkPath(path string) error {
	if err := zk.ValidatePath(path); err != nil {
		return cliutil.UsageError{Err: err}
	}
	return nil
}
