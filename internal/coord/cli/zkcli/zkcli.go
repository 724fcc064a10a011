package zkcli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"gopherwood/client"
	"gopherwood/internal/coord/cli/shell"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	"gopherwood/zk"
)

// zkCli is ZooKeeper's shell (ZooKeeperMain): its arguments, commands and output, for scripts and people that are used to
// them. The commands are listed in zkcli_commands.go, who logs in is decided in zkcli_login.go.
type zkCli struct {
	server  string
	timeout time.Duration // of the session, and of each request
	wait    bool          // for a connection, until the timeout
	login   zkLogin
	command []string // "" reads commands from standard input

	release   string    // the program's version
	out, errs io.Writer // files or a terminal, which are safe for several goroutines: watches print, too
	stderr    io.Writer // the process's own, for progress
	c         *client.Client
	auth      []client.Auth // of addauth
	history   []string
	watches   watches
	muted     atomic.Bool // printwatches off

	code  int  // of the last command
	over  bool // no further one is run
	typed bool // they come from a terminal
}

const (
	zkCliServer  = "localhost:2181"
	zkCliTimeout = 30 * time.Second
)

// NewCommand returns the command zkcli.
func NewCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "zkcli [-server HOST:PORT] [COMMAND]",
		Short: "Run a shell compatible with ZooKeeper's zkCli.sh",
		Long: `Run a shell with the arguments, commands and output of ZooKeeper's zkCli.sh.

  -server HOST:PORT,...[/chroot]  default localhost:2181
  -timeout MS                     session and request timeout; default 30000
  -waitforconnection              wait up to the timeout, not about a second
  -client-configuration FILE      client properties, such as
                                  zookeeper.ssl.trustStore.location

Properties are also read as -D options from CLIENT_JVMFLAGS and JVMFLAGS. Without COMMAND, commands are read
from standard input; "help" lists them.

Exit codes, of the last command before quit: 0 success, 1 failure, 127 unknown command. Invalid shell
arguments exit with 2.`,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && (args[0] == "--help" || args[0] == "-h") {
				return cmd.Help()
			}
			z := &zkCli{release: cmd.Root().Version, out: cmd.OutOrStdout(), errs: cmd.ErrOrStderr(), stderr: cmd.ErrOrStderr()}
			if err := z.parse(args); err != nil {
				return err
			}
			return z.run(cmd.Context(), cmd.InOrStdin())
		},
	}
}

// parse reads the arguments (MyCommandOptions.parseOptions).
func (z *zkCli) parse(args []string) (err error) {
	z.server, z.timeout = zkCliServer, zkCliTimeout
	properties := ""
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		option := args[0]
		args = args[1:]
		switch {
		case option == "-waitforconnection":
			z.wait = true
		case option == "-r": // it may be a server that is read-only; this client then waits for one that is not
		case option != "-server" && option != "-timeout" && option != "-client-configuration":
			return cliutil.Usagef("there is no option %s; gopherwood help zkcli lists them", option)
		case len(args) == 0:
			return cliutil.Usagef("%s needs a value behind it", option)
		case option == "-server":
			z.server, args = args[0], args[1:]
		case option == "-client-configuration":
			properties, args = args[0], args[1:]
		case option == "-timeout":
			ms, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || ms <= 0 {
				return cliutil.Usagef("-timeout %s: give milliseconds, such as 30000", args[0])
			}
			z.timeout, args = time.Duration(ms)*time.Millisecond, args[1:]
		}
	}
	z.command = args
	if _, _, err := client.ParseServers(z.server); err != nil {
		return cliutil.UsageError{Err: err}
	}
	z.login, err = findZKLogin(os.Getenv, properties)
	return err
}

// run carries out the command, or those of standard input.
func (z *zkCli) run(ctx context.Context, in io.Reader) error {
	f, isFile := in.(*os.File)
	if len(z.command) == 0 && isFile && term.IsTerminal(int(f.Fd())) {
		return z.talk(ctx, f)
	}
	if z.finish(z.connect(ctx, z.server)); z.code != 0 {
		return z.outcome()
	}
	defer z.close()
	if len(z.command) > 0 {
		z.finish(z.do(ctx, z.command))
		return z.outcome()
	}
	fmt.Fprintln(z.out, "Welcome to ZooKeeper!\nJLine support is disabled")
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, shell.MaxInputBytes)
	for !z.over && lines.Scan() {
		z.line(ctx, lines.Text())
	}
	return cmp.Or(lines.Err(), z.outcome())
}

// talk reads commands from a terminal, with a history and completion.
func (z *zkCli) talk(ctx context.Context, f *os.File) error {
	before, err := term.MakeRaw(int(f.Fd()))
	if err != nil {
		return err
	}
	defer func() { _ = term.Restore(int(f.Fd()), before) }()
	t := term.NewTerminal(f, "")
	z.out, z.errs, z.typed = t, t, true
	t.AutoCompleteCallback = func(line string, at int, key rune) (string, int, bool) {
		if key != '\t' {
			return "", 0, false
		}
		done := z.complete(ctx, line[:at])
		return done + line[at:], len(done), true
	}
	if err := z.connect(ctx, z.server); err != nil {
		return err
	}
	defer z.close()
	for !z.over {
		t.SetPrompt(fmt.Sprintf("[zk: %s(%s) %d] ", z.server, z.state(), len(z.history)))
		text, err := t.ReadLine()
		if errors.Is(err, io.EOF) { // Ctrl-D, Ctrl-C
			break
		}
		if err != nil {
			return err
		}
		interruptible(ctx, int(f.Fd()), before, func(ctx context.Context) { z.line(ctx, text) })
	}
	return z.outcome()
}

// errQuit ends the shell.
var errQuit = errors.New("quit")

// line carries out a line that was typed.
func (z *zkCli) line(ctx context.Context, text string) {
	if words := zkWords(text); len(words) > 0 {
		z.history = append(z.history, text)
		z.finish(z.do(ctx, words))
	}
}

var zkWord = regexp.MustCompile(`"([^"]*)"|'([^']*)'|([^ \t\r]+)`)

// zkWords splits a line at spaces outside of quotes. A quote counts at the beginning of a word only, and there are no
// escapes (ARGS_PATTERN).
func zkWords(line string) []string {
	return lists.Map(zkWord.FindAllStringSubmatch(line, -1), func(m []string) string { return cmp.Or(m[1:]...) })
}

// finish says what went wrong with a command, and notes its exit code. quit leaves that of the command before it.
func (z *zkCli) finish(err error) {
	switch {
	case errors.Is(err, errQuit):
		z.over = true
	case err == nil:
		z.code = 0
	default:
		f := failureOf(err)
		fmt.Fprintln(z.errs, f.text)
		z.code, z.over = f.code, f.fatal && !z.typed
	}
}

// outcome is what ends the program with the last command's exit code.
func (z *zkCli) outcome() error {
	if z.code == 0 {
		return nil
	}
	return &cliutil.CodeError{Code: z.code}
}

// connect opens a session, in place of the one that there is.
func (z *zkCli) connect(ctx context.Context, server string) error {
	z.close()
	z.server = server
	if len(z.history) == 0 {
		fmt.Fprintln(z.out, "Connecting to "+server)
	}
	o := client.Options{SessionTimeout: z.timeout, Auth: z.auth, SASL: z.login.sasl, TLS: z.login.tls, OnState: z.stateChanged}
	o.RequestTimeout, o.MaxReplyBytes = z.timeout, shell.MaxListingBytes
	if !z.wait {
		o.ConnectRounds = shell.ConnectRounds
	}
	ctx, cancel := context.WithTimeout(ctx, z.timeout)
	defer cancel()
	c, err := client.Connect(ctx, server, o)
	if err != nil {
		return failf("%s: %s", keeperText(zk.ErrConnectionLoss, ""), cliutil.Explain(err))
	}
	z.c = c
	z.printEvent(zk.StateSyncConnected, "None", "", 0) // which scripts look for
	return nil
}

func (z *zkCli) close() {
	if z.c != nil {
		_ = z.c.Close() // the session ends by its timeout if the server does not answer
		z.c = nil
		z.watches.forget()
	}
}

func (z *zkCli) state() string {
	switch {
	case z.c == nil:
		return "CLOSED"
	case z.c.State().State == zk.StateSyncConnected:
		return "CONNECTED"
	}
	return "CONNECTING"
}

// stateChanged tells of connections that are lost. That there is one again is told by the watches.
func (z *zkCli) stateChanged(s client.StateChange) {
	if s.State == zk.StateDisconnected || s.State == zk.StateExpired {
		z.printEvent(s.State, "None", "", 0)
	}
}

// complete is what a line up to the cursor becomes: the command or the path at its end, as far as only one continues it.
func (z *zkCli) complete(ctx context.Context, line string) string {
	start := strings.LastIndexAny(line, " \t") + 1
	word := line[start:]
	var all []string
	switch {
	case start == 0:
		for name := range zkCommands {
			all = append(all, name+" ")
		}
	case strings.HasPrefix(word, "/") && z.c != nil:
		parent := word[:strings.LastIndex(word, "/")+1]
		ctx, cancel := context.WithTimeout(ctx, completionTimeout)
		defer cancel()
		names, _, err := z.c.Children(ctx, cmp.Or(strings.TrimSuffix(parent, "/"), zk.Root))
		if err != nil {
			return line
		}
		for _, n := range names {
			all = append(all, parent+n)
		}
	}
	all = slices.DeleteFunc(all, func(s string) bool { return !strings.HasPrefix(s, word) })
	if len(all) == 0 {
		return line
	}
	first, last := slices.Min(all), slices.Max(all)
	for !strings.HasPrefix(last, first) {
		first = first[:len(first)-1]
	}
	return line[:start] + first
}

// completionTimeout bounds how long a press of Tab may take.
const completionTimeout = time.Second
