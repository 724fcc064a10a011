package dev

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/concurrent"
	"gopherwood/internal/logqueue"
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/shutdown"
)

const (
	// maxDevServers bounds dev: more than this on one machine teaches nothing.
	maxDevServers = 9
	// devRestart is how long dev waits before it starts a server again that has died.
	devRestart = 3 * time.Second
	// devDNSPort is the first server's for DNS.
	devDNSPort = 8600
	// devGrace is how long dev waits for its servers to stop before it kills them.
	devGrace = shutdown.HandoverTimeout + shutdown.DrainTimeout + 5*time.Second
)

// devFlags is what dev was told.
type devFlags struct {
	servers int
	port    int
	dataDir string
	level   string
	keeper  bool
}

// NewCommand returns the command dev.
func NewCommand() *cobra.Command {
	var f devFlags
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local three-server ensemble for development",
		Long: `Run a local ensemble for development and failure testing, with one process per server.

It prints the connection string and process IDs. A server that dies is restarted after a few seconds. Ctrl-C
stops all servers. Without --data-dir the data is in a temporary directory that is removed on exit.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	f.flags(cmd, "client-port", "client port of the first server; the others use the next ones (default: 2181, or free ports if in use)")
	cmd.Flags().BoolVar(&f.keeper, "keeper-extensions", false, "offer ClickHouse Keeper's protocol extensions")
	return cmd
}

// flags are those of a command that runs several servers. What their ports are called differs.
func (f *devFlags) flags(cmd *cobra.Command, port, portUsage string) {
	fs := cmd.Flags()
	fs.IntVar(&f.servers, "servers", 3, "number of servers")
	fs.IntVar(&f.port, port, 0, portUsage)
	cliutil.Range(fs, port, 0, cliutil.MaxPort)
	fs.StringVar(&f.dataDir, "data-dir", "", "directory for persistent data (default: a temporary one)")
	fs.StringVar(&f.level, "log-level", "warn", "log level of the servers: debug, info, warn or error")
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
}

// devEnsemble is the servers of dev.
type devEnsemble struct {
	out     *prefixer
	binary  string
	args    [][]string // of each server
	addrs   []string
	console string // address of the first one's pages
	ctx     context.Context
	wg      sync.WaitGroup
}

func (f *devFlags) run(cmd *cobra.Command) error {
	logqueue.Protect()
	if err := f.check(); err != nil {
		return err
	}
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	dir, remove, err := f.dir()
	if err != nil {
		return err
	}
	defer remove()
	ports, err := f.ports()
	if err != nil {
		return err
	}
	// The children are told to stop when this thread ends (cliutil.DieWithParent), so it must not end before the command.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	e := &devEnsemble{out: &prefixer{w: logqueue.For(cmd.OutOrStdout())}, binary: binary, ctx: ctx}
	e.console = fmt.Sprintf("http://127.0.0.1:%d/", ports[0].admin)
	for i := range ports {
		e.args = append(e.args, f.serveArgs(dir, ports, i))
		e.addrs = append(e.addrs, net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[i].client)))
	}
	if f.port == 0 && ports[0].client != cliutil.DefaultClientPort {
		e.out.printf("a port from %d on is in use; using free ports instead\n", cliutil.DefaultClientPort)
	}
	e.out.printf("data in %s; Ctrl-C stops all\n", dir)
	for i := range e.args {
		c, err := e.start(i)
		if err != nil {
			return err
		}
		e.out.printf("server %d is process %d, clients on %s, admin on http://127.0.0.1:%d, DNS on %d\n", i+1, c.Process.Pid, e.addrs[i], ports[i].admin, ports[i].dns)
		e.wg.Go(func() { e.keep(i, c) })
	}
	e.wg.Go(e.welcome)
	e.wg.Wait()
	return nil
}

func (f *devFlags) check() error {
	if f.servers < 1 || f.servers > maxDevServers {
		return cliutil.Usagef("--servers %d is out of range; use 1 to %d", f.servers, maxDevServers)
	}
	_, err := cliutil.NewLogger(f.level, "text")
	return err
}

// dir is where the data go, and what is to be done with it in the end.
func (f *devFlags) dir() (dir string, remove func(), err error) {
	if f.dataDir != "" {
		dir, err = filepath.Abs(f.dataDir)
		if err == nil {
			err = os.MkdirAll(dir, 0o755)
		}
		if err != nil {
			return "", nil, cliutil.Usagef("--data-dir: %w", err)
		}
		return dir, func() {}, nil
	}
	dir, err = os.MkdirTemp("", "gopherwood-dev-")
	if err != nil {
		return "", nil, fmt.Errorf("cannot create a temporary directory: %w; correct $TMPDIR, or use --data-dir", err)
	}
	return dir, func() {
		if err := os.RemoveAll(dir); err != nil {
			fmt.Fprintln(logqueue.Stderr, "gopherwood: the data could not be removed:", err)
		}
	}, nil
}

// devPorts are one server's.
type devPorts struct{ client, peer, admin, dns int }

// ports are what was asked for, or the usual ones, or free ones.
func (f *devFlags) ports() ([]devPorts, error) {
	first := f.port
	if first == 0 {
		first = cliutil.DefaultClientPort
	}
	if last := cliutil.MaxPort - f.servers + 1; first > last {
		return nil, cliutil.Usagef("--client-port %d is out of range for %d servers; use 1 to %d", first, f.servers, last)
	}
	all := make([]devPorts, f.servers)
	free := true
	for i := range all {
		all[i] = devPorts{client: first + i, peer: first + 10_000 + i, admin: cliutil.DefaultAdminPort + i, dns: devDNSPort + i}
		free = free && isFree(all[i].client)
	}
	if !free && f.port != 0 {
		return nil, fmt.Errorf("not all ports from %d to %d are free; give another --client-port", first, first+f.servers-1)
	}
	for i := range all {
		for _, p := range []*int{&all[i].client, &all[i].peer, &all[i].admin, &all[i].dns} {
			if free && isFree(*p) {
				continue
			}
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return nil, err
			}
			*p = l.Addr().(*net.TCPAddr).Port
			defer l.Close() // all are held until all are chosen, so that none is chosen twice
		}
	}
	return all, nil
}

func isFree(port int) bool {
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return false
	}
	return l.Close() == nil
}

// serveArgs is the command line of server i.
func (f *devFlags) serveArgs(dir string, ports []devPorts, i int) []string {
	var peers []string
	for k, p := range ports {
		peers = append(peers, fmt.Sprintf("%d=127.0.0.1:%d;%d", k+1, p.peer, p.client))
	}
	args := []string{"serve", "--id", strconv.Itoa(i + 1), "--data-dir", filepath.Join(dir, "server-"+strconv.Itoa(i+1)),
		"--client-address", "127.0.0.1", "--client-port", strconv.Itoa(ports[i].client),
		"--admin-address", "127.0.0.1", "--admin-port", strconv.Itoa(ports[i].admin), "--log-level", f.level,
		"--dns-address", "127.0.0.1", "--dns-port", strconv.Itoa(ports[i].dns), "--ui-write"}
	if len(ports) > 1 {
		args = append(args, "--peers", strings.Join(peers, ","))
	}
	if f.keeper {
		args = append(args, "--keeper-extensions")
	}
	return args
}

// start starts server i. The end of ctx stops it.
func (e *devEnsemble) start(i int) (*exec.Cmd, error) {
	c := exec.CommandContext(e.ctx, e.binary, e.args[i]...)
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = devGrace
	cliutil.DieWithParent(c)
	lines := &lineWriter{out: e.out, name: strconv.Itoa(i + 1), stopping: e.ctx.Done()}
	c.Stdout, c.Stderr = lines, lines
	if err := c.Start(); err != nil {
		return nil, fmt.Errorf("server %d: %w", i+1, err)
	}
	return c, nil
}

// keep waits for server i, and starts it again when it dies.
func (e *devEnsemble) keep(i int, c *exec.Cmd) {
	for {
		began := time.Now()
		err := c.Wait()
		if e.ctx.Err() != nil {
			return
		}
		how := "exited"
		if err != nil {
			how = "exited: " + err.Error()
		}
		if code := c.ProcessState.ExitCode(); code == cliutil.ExitUsage || (code > 0 && time.Since(began) < devRestart) {
			e.out.printf("server %d %s; not restarting\n", i+1, how)
			return
		}
		e.out.printf("server %d %s; restarting in %v\n", i+1, how, devRestart)
		if !concurrent.Sleep(e.ctx, devRestart) {
			return
		}
		if c, err = e.start(i); err != nil {
			e.out.printf("server %d could not be restarted: %v\n", i+1, err)
			return
		}
		e.out.printf("server %d is back, process %d\n", i+1, c.Process.Pid)
	}
}

// welcome says how to reach the ensemble, once it has a leader.
func (e *devEnsemble) welcome() {
	connect := strings.Join(e.addrs, ",")
	for {
		for i, addr := range e.addrs {
			if mode := serverMode(e.ctx, addr); mode == "leader" || mode == "standalone" {
				e.out.printf("ready: server %d leads\n  export %s=%s\nin a browser: %s\n", i+1, cliutil.ServerVariable, connect, e.console)
				return
			}
		}
		if !concurrent.Sleep(e.ctx, 50*time.Millisecond) {
			return
		}
	}
}

// serverMode asks a server for its role; "" if it does not say.
func serverMode(ctx context.Context, addr string) string {
	d := net.Dialer{Timeout: time.Second}
	c, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return ""
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return ""
	}
	if _, err := io.WriteString(c, "srvr"); err != nil {
		return ""
	}
	text, err := io.ReadAll(io.LimitReader(c, 4096))
	if err != nil {
		return ""
	}
	return migrate.SrvrField(string(text), "Mode: ")
}

// prefixer writes whole lines of several processes to one place.
type prefixer struct {
	mu sync.Mutex
	w  io.Writer
}

func (p *prefixer) printf(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.w, format, args...)
}

// lineWriter passes on whole lines of one process, with its name in front. Only one goroutine writes to it.
type lineWriter struct {
	out  *prefixer
	name string
	part []byte // of a line that is not whole yet

	// stopping is closed once all servers are told to stop. They miss each other then: their warnings are about nothing
	// else, and left out. Nil: never.
	stopping <-chan struct{}
}

// isNews says whether a line is to be passed on.
func (l *lineWriter) isNews(line []byte) bool {
	select {
	case <-l.stopping:
		return !bytes.Contains(line, []byte(" level=WARN "))
	default:
		return true
	}
}

// maxLine bounds what is kept of a line that does not end.
const maxLine = 64 << 10

// Write implements io.Writer.
func (l *lineWriter) Write(b []byte) (int, error) {
	l.part = append(l.part, b...)
	for {
		end := bytes.IndexByte(l.part, '\n')
		next := end + 1
		if end < 0 {
			if len(l.part) < maxLine {
				return len(b), nil
			}
			end, next = len(l.part), len(l.part)
		}
		if l.isNews(l.part[:end]) {
			l.out.printf("%s | %s\n", l.name, l.part[:end])
		}
		l.part = append(l.part[:0], l.part[next:]...)
	}
}
