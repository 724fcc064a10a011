package ensemble

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
)

// Options say what ensemble to run. The zero value is one Gopherwood server with a tick of 500 ms.
type Options struct {
	// Target is which servers to run; empty means Gopherwood.
	Target Target
	// Servers is how many; 0 means 1. One is a standalone server.
	Servers int
	// Joiners is how many of the servers, the last ones, the others do not list: they know the others and themselves.
	Joiners int
	// Observers is how many of the servers, the last ones before the joiners, are configured as observers.
	Observers int
	// TickMs is zoo.cfg's tickTime in ms; 0 means 500, so that session timeouts of 1 to 10 s can be had.
	TickMs int
	// InitLimit and SyncLimit are zoo.cfg's, in ticks; 0 means 20 and 10.
	InitLimit, SyncLimit int
	// ReapMs is how often containers and expired TTL nodes are looked for, in ms; 0 means 500.
	ReapMs int
	// MaxConnections is zoo.cfg's maxClientCnxns, the connections allowed from one address; 0 means no limit.
	MaxConnections int
	// Config holds further lines for zoo.cfg.
	Config []string
	// Args are further arguments of `gopherwood serve`; {id} in them is the server's number.
	Args []string
	// JavaArgs are further options of ZooKeeper's JVM, which override the defaults.
	JavaArgs []string
	// Env are further environment variables of the servers, NAME=value.
	Env []string
	// Prefix is a command that runs the servers, such as prlimit; it has to exec them.
	Prefix []string
	// Hosts are where the servers run, one for each; nil: on loopback.
	Hosts []Host
	// Version is which ZooKeeper runs, "3.4.14" and so on, from the libraries of `make migrate-deps`; empty: that of the
	// Java suites.
	Version string
	// Furnish, if not nil, is called with a server's folders made and empty, before its files are written: to mount its data's file system.
	Furnish func(*Server) error
}

// Host is a place for a server: an address, and a way to start processes there.
type Host interface {
	// Address is the host's IP address.
	Address() string
	// Enter runs f so that a process that it starts is on the host. That it ends with the test process is the host's affair: the kernel's signal
	// for that comes when the thread ends that started it, and hosts may end threads.
	Enter(f func() error) error
}

// Ensemble is a set of servers that belong together.
type Ensemble struct {
	Target  Target
	Servers []*Server
}

// New prepares an ensemble without starting it. It is ended with the test.
func New(t testing.TB, o Options) *Ensemble {
	t.Helper()
	if o.Target == "" {
		o.Target = Gopherwood
	}
	if o.Servers == 0 {
		o.Servers = 1
	}
	if o.TickMs == 0 {
		o.TickMs = 500
	}
	if o.ReapMs == 0 {
		o.ReapMs = 500
	}
	e := &Ensemble{Target: o.Target}
	base := t.TempDir()
	for id := 1; id <= o.Servers; id++ {
		s := &Server{ID: id, Host: "127.0.0.1", Dir: filepath.Join(base, fmt.Sprintf("server-%d", id))}
		for _, port := range []*int{&s.ClientPort, &s.PeerPort, &s.ElectionPort, &s.AdminPort} {
			var err error
			if *port, err = socktest.FreePort(); err != nil {
				t.Fatal(err)
			}
		}
		if o.Hosts != nil {
			s.Place(o.Hosts[id-1])
		}
		e.Servers = append(e.Servers, s)
	}
	for _, s := range e.Servers {
		if err := e.prepare(s, o); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { e.end(t) })
	return e
}

// Programs prepares servers of another kind, without starting them: processes of this repository's program, which get the arguments that args returns
// when all have their ports. PeerPort is the one after ClientPort. They are ended with the test.
func Programs(t testing.TB, servers int, args func(*Ensemble, *Server) []string) *Ensemble {
	t.Helper()
	path, err := Binary(Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	e := &Ensemble{Target: Gopherwood}
	base := t.TempDir()
	for id := 1; id <= servers; id++ {
		s := &Server{ID: id, Host: "127.0.0.1", Dir: filepath.Join(base, fmt.Sprintf("server-%d", id)), path: path}
		for s.PeerPort != s.ClientPort+1 {
			s.ClientPort = s.PeerPort
			if s.PeerPort, err = socktest.FreePort(); err != nil {
				t.Fatal(err)
			}
		}
		if s.AdminPort, err = socktest.FreePort(); err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(s.Dir, 0o755); err != nil {
			t.Fatal(err)
		}
		e.Servers = append(e.Servers, s)
	}
	for _, s := range e.Servers {
		s.args = args(e, s)
	}
	t.Cleanup(func() { e.end(t) })
	return e
}

// Start prepares an ensemble, starts it and waits until it serves.
func Start(t testing.TB, o Options) *Ensemble {
	t.Helper()
	e := New(t, o)
	if err := e.StartAll(); err != nil {
		t.Fatal(err)
	}
	return e
}

// prepare writes a server's files and sets its command line.
func (e *Ensemble) prepare(s *Server, o Options) error {
	if err := os.MkdirAll(s.DataDir(), 0o755); err != nil {
		return err
	}
	if o.Furnish != nil {
		if err := o.Furnish(s); err != nil {
			return err
		}
	}
	config := s.ConfigPath()
	if err := os.WriteFile(config, []byte(e.config(s, o)), 0o644); err != nil {
		return err
	}
	if len(e.Servers) > 1 {
		if err := os.WriteFile(filepath.Join(s.DataDir(), "myid"), fmt.Appendf(nil, "%d\n", s.ID), 0o644); err != nil {
			return err
		}
	}
	s.env, s.prefix = o.Env, o.Prefix
	var err error
	if e.Target == ZooKeeper {
		s.path, s.args, err = zookeeperCommand(config, o)
	} else {
		s.path, err = Binary(e.Target)
		s.args = []string{"serve", "--config", config}
		for _, arg := range o.Args {
			s.args = append(s.args, strings.ReplaceAll(arg, "{id}", strconv.Itoa(s.ID)))
		}
	}
	return err
}

// config returns a zoo.cfg that both kinds of server take.
func (e *Ensemble) config(s *Server, o Options) string {
	var b strings.Builder
	for _, line := range []string{
		fmt.Sprintf("tickTime=%d", o.TickMs),
		fmt.Sprintf("initLimit=%d", cmp.Or(o.InitLimit, 20)),
		fmt.Sprintf("syncLimit=%d", cmp.Or(o.SyncLimit, 10)),
		"dataDir=" + s.DataDir(),
		fmt.Sprintf("clientPort=%d", s.ClientPort),
		"clientPortAddress=" + s.Host,
		fmt.Sprintf("maxClientCnxns=%d", o.MaxConnections),
		"4lw.commands.whitelist=*",
		"extendedTypesEnabled=true",
		"admin.serverAddress=" + s.Host,
		fmt.Sprintf("admin.serverPort=%d", s.AdminPort),
		fmt.Sprintf("admin.enableServer=%t", e.Target != ZooKeeper), // ZooKeeper's wants libraries we do not fetch
		fmt.Sprintf("znode.container.checkIntervalMs=%d", o.ReapMs),
	} {
		fmt.Fprintln(&b, line)
	}
	if len(e.Servers) > 1 {
		for i, m := range e.Servers {
			role := "participant"
			switch {
			case i >= len(e.Servers)-o.Joiners && m != s:
				continue
			case i >= len(e.Servers)-o.Joiners:
			case i >= len(e.Servers)-o.Joiners-o.Observers:
				role = "observer"
			}
			line := m.Line(role)
			if strings.HasPrefix(o.Version, "3.4.") {
				line, _, _ = strings.Cut(line, ";") // it has no place for the client port yet
			}
			fmt.Fprintf(&b, "server.%d=%s\n", m.ID, line)
		}
	}
	for _, line := range o.Config {
		fmt.Fprintln(&b, line)
	}
	return b.String()
}

func zookeeperCommand(config string, o Options) (path string, args []string, err error) {
	classPath, err := ClassPath()
	if o.Version != "" {
		classPath, err = VersionClassPath(o.Version)
	}
	if err != nil {
		return "", nil, err
	}
	path, err = exec.LookPath("java")
	return path, slices.Concat([]string{
		"-Xmx512m", "-XX:+UseSerialGC", "-cp", classPath,
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		fmt.Sprintf("-Dznode.container.checkIntervalMs=%d", o.ReapMs),
	}, o.JavaArgs, []string{"org.apache.zookeeper.server.quorum.QuorumPeerMain", config}), err
}

// StartAll starts the servers that do not run and waits until all serve and have caught up with each other.
func (e *Ensemble) StartAll() error {
	for _, s := range e.Servers {
		if !s.Running() {
			if err := s.Start(); err != nil {
				return err
			}
		}
	}
	for _, s := range e.Servers {
		if _, err := s.WaitServing(context.Background()); err != nil {
			return err
		}
	}
	return e.CatchUp()
}

// CatchUp waits until every running server has applied what any of them had applied when it was called. (ZooKeeper's do not serve
// before that, and a new epoch alone moves its leader's zxid.)
func (e *Ensemble) CatchUp() error {
	if e.Target == ZooKeeper {
		return nil
	}
	var newest int64
	for _, s := range e.Servers {
		if zxid, err := Zxid(s.Addr()); err == nil { // one that is busy catching up may hang up
			newest = max(newest, zxid)
		}
	}
	for _, s := range e.Servers {
		if err := readiness.Wait("catching up", func() error {
			if !s.Running() {
				return nil
			}
			zxid, err := Zxid(s.Addr())
			return poll.Expect(err == nil && zxid >= newest, "at zxid %#x, others at %#x: %v", zxid, newest, err)
		}); err != nil {
			return fmt.Errorf("ensemble: server %d: %w", s.ID, err)
		}
	}
	return nil
}

// Connect returns the client addresses of all servers, separated by commas.
func (e *Ensemble) Connect() string {
	addrs := make([]string, len(e.Servers))
	for i, s := range e.Servers {
		addrs[i] = s.Addr()
	}
	return strings.Join(addrs, ",")
}

// PeerAddrs returns the addresses on which the servers connect to each other.
func (e *Ensemble) PeerAddrs() (all []netip.AddrPort) {
	for _, s := range e.Servers {
		host := netip.MustParseAddr(s.Host)
		all = append(all, netip.AddrPortFrom(host, uint16(s.PeerPort)), netip.AddrPortFrom(host, uint16(s.ElectionPort)))
	}
	return all
}

// Leader returns the server that says it leads, waiting for one; a standalone server counts.
func (e *Ensemble) Leader() (leader *Server, err error) {
	err = readiness.Wait("a leader", func() error {
		for _, s := range e.Servers {
			if !s.Running() {
				continue
			}
			if mode, err := Mode(s.Addr()); err == nil && (mode == "leader" || mode == "standalone") {
				leader = s
				return nil
			}
		}
		return errors.New("ensemble: no server says that it leads")
	})
	return leader, err
}

// KillAll kills every server at the same moment and waits for their ends.
func (e *Ensemble) KillAll() {
	for _, s := range e.Servers {
		s.KillNow()
	}
	for _, s := range e.Servers {
		s.wait()
	}
}

// crash is what a program prints in its last moments, or when the race detector has found something.
var crash = regexp.MustCompile(`(?m)^(panic: |fatal error: |WARNING: DATA RACE|unexpected fault address).*`)

// end ends all servers, looks for crashes in their logs, and keeps the logs after a failed test, and after any with
// GOPHERWOOD_E2E_KEEP=1.
func (e *Ensemble) end(t testing.TB) {
	e.KillAll()
	for _, s := range e.Servers {
		b, err := os.ReadFile(s.LogPath())
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Error(err)
		}
		if at := crash.FindIndex(b); at != nil {
			t.Errorf("server %d: %s", s.ID, b[at[0]:min(len(b), at[0]+logTail)])
		}
	}
	e.keepLogs(t)
}

// keepLogs copies the logs to a folder that outlives the test, if they are wanted.
func (e *Ensemble) keepLogs(t testing.TB) {
	if !t.Failed() && os.Getenv("GOPHERWOOD_E2E_KEEP") == "" {
		return
	}
	cache, err := Cache()
	if err != nil {
		t.Log(err)
		return
	}
	dir := filepath.Join(cache, "e2e-logs", strings.ReplaceAll(t.Name(), "/", "_"))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Log(err)
		return
	}
	for _, s := range e.Servers {
		b, err := os.ReadFile(s.LogPath())
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d.log", e.Target, s.ID)), b, 0o644)
		}
		if err != nil {
			t.Log(err)
		}
		if !t.Failed() {
			continue
		}
		t.Logf("end of the log of server %d (whole: %s):\n%s", s.ID, dir, s.LogTail())
	}
}
