package systems

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
)

// stepLimit is how long a system may take to start, or to replace a server that died.
const stepLimit = 2 * time.Minute

// calm is how long the system is watched after the last disturbance: longer than any of its sessions lasts without being heard.
const calm = 25 * time.Second

// stage is what a test works with: servers, a client that looks into them, and the system's programs.
type stage struct {
	*testing.T
	servers *ensemble.Ensemble
	client  *zk.Conn
	dir     string // that the system writes to
	// keys makes the systems use TLS, and their default timeouts instead of short ones.
	keys *keyFiles
}

// keyFiles are PEM files: a certificate with its key, and the CA.
type keyFiles struct{ own, ca string }

func newStage(t *testing.T) *stage {
	t.Helper()
	need(t)
	return stageOn(t, ensemble.Start(t, ensemble.Options{Target: ensemble.Target(os.Getenv("GOPHERWOOD_E2E_TARGET")), Servers: 3, TickMs: 2000}))
}

// need skips a test unless it was asked for.
func need(t *testing.T) {
	t.Helper()
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		t.Skip("these tests run with `make systems`")
	}
}

func stageOn(t *testing.T, servers *ensemble.Ensemble) *stage {
	t.Helper()
	b := &stage{T: t, servers: servers, dir: t.TempDir()}
	var err error
	b.client, _, err = zk.Connect(strings.Split(b.servers.Connect(), ","), 20*time.Second, zk.WithLogInfo(false), zk.WithLogger(silent{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.client.Close)
	return b
}

type silent struct{}

func (silent) Printf(string, ...any) {}

// get returns a node's data, empty if there is none.
func (b *stage) get(path string) string {
	data, _, err := b.client.Get(path)
	if err != nil {
		return ""
	}
	return string(data)
}

// born returns the zxid that made a node, which another node in its place does not have. 0: there is none.
func (b *stage) born(path string) int64 {
	_, st, err := b.client.Exists(path)
	if err != nil {
		return 0
	}
	return st.Czxid
}

func (b *stage) children(path string) []string {
	names, _, err := b.client.Children(path)
	if err != nil {
		return nil
	}
	return names
}

// until waits for something.
func (b *stage) until(what string, holds func() bool) {
	b.Helper()
	began := time.Now()
	poll.Options{Timeout: stepLimit, Interval: 100 * time.Millisecond}.Until(b, what, holds)
	b.Logf("%s: %.1f s", what, time.Since(began).Seconds())
}

// disturb kills the servers' leader and starts it again, and then restarts one server after the other, as an upgrade does. The nodes at these paths must outlive it.
func (b *stage) disturb(paths ...string) {
	b.Helper()
	before := b.bornAll(paths)
	leader, err := b.servers.Leader()
	if err != nil {
		b.Fatal(err)
	}
	leader.Kill()
	time.Sleep(calm / 5)
	if err := b.servers.StartAll(); err != nil {
		b.Fatal(err)
	}
	for _, s := range b.servers.Servers {
		if err := s.Terminate(); err != nil {
			b.Fatal(err)
		}
		if err := b.servers.StartAll(); err != nil {
			b.Fatal(err)
		}
	}
	time.Sleep(calm)
	b.compareBorn(before)
}

// bornAll is born of nodes that have to be there.
func (b *stage) bornAll(paths []string) map[string]int64 {
	b.Helper()
	all := map[string]int64{}
	for _, path := range paths {
		if all[path] = b.born(path); all[path] == 0 {
			b.Fatalf("there is no %s", path)
		}
	}
	return all
}

func (b *stage) compareBorn(before map[string]int64) {
	b.Helper()
	for path, born := range before {
		if now := b.born(path); now != born {
			b.Errorf("the system noticed that servers were restarted: %s was made at zxid %#x before and %#x after", path, born, now)
		}
	}
}

// program is a running process of the system's.
type program struct {
	b     *stage
	name  string
	cmd   *exec.Cmd
	in    io.WriteCloser
	log   string
	ended chan struct{}
}

// run starts a program, whose output goes to a file. It is killed with the test.
func (b *stage) run(name string, cmd *exec.Cmd) *program {
	b.Helper()
	p := &program{b: b, name: name, cmd: cmd, log: filepath.Join(b.TempDir(), name+".log"), ended: make(chan struct{})}
	log, err := os.Create(p.log)
	if err != nil {
		b.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = log, log
	ensemble.EndWithParent(cmd)
	if p.in, err = cmd.StdinPipe(); err == nil {
		err = cmd.Start()
	}
	log.Close()
	if err != nil {
		b.Fatal(err)
	}
	go func() {
		_ = cmd.Wait()
		close(p.ended)
	}()
	b.Cleanup(func() {
		p.kill()
		if b.Failed() {
			out := p.output()
			b.Logf("%s printed, in the end:\n%s", name, out[max(0, len(out)-3000):])
		}
	})
	return p
}

// kill ends the program as kill -9 does.
func (p *program) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.ended
}

func (p *program) output() []byte {
	out, _ := os.ReadFile(p.log)
	return out
}

// load starts a load program and waits until something of it is acknowledged.
func (b *stage) load(cmd *exec.Cmd) *program {
	b.Helper()
	p := b.run("load", cmd)
	b.until("the load's first acknowledgement", func() bool { return bytes.Contains(p.output(), []byte("READY")) })
	return p
}

// finish tells a load program to stop writing and to look whether everything is there.
func (p *program) finish() {
	p.b.Helper()
	if _, err := io.WriteString(p.in, "end\n"); err != nil {
		p.b.Fatal(err)
	}
	limit, stop := context.WithTimeout(p.b.Context(), poll.Scale(stepLimit))
	defer stop()
	select {
	case <-p.ended:
	case <-limit.Done():
		p.b.Fatalf("the load did not end within %v", poll.Scale(stepLimit))
	}
	lines := strings.Split(strings.TrimSpace(string(p.output())), "\n")
	p.b.Log(lines[len(lines)-1])
	if code := p.cmd.ProcessState.ExitCode(); code != 0 {
		p.b.Errorf("the load ended with code %d", code)
	}
}

// write makes a file of the system's configuration and returns its path.
func (b *stage) write(name, text string) string {
	b.Helper()
	path := filepath.Join(b.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		b.Fatal(err)
	}
	return path
}

// cached returns a path below what `make systems` has fetched for a system.
func (b *stage) cached(system string) string {
	b.Helper()
	cache, err := ensemble.Cache()
	if err != nil {
		b.Fatal(err)
	}
	dir := filepath.Join(cache, "systems", system)
	if _, err := os.Stat(dir); err != nil {
		b.Fatalf("%v: run `make systems`", err)
	}
	return dir
}

// java is a program of a system in Java. args are the virtual machine's and the program's.
func (b *stage) java(system string, args ...string) *exec.Cmd {
	b.Helper()
	dir := b.cached(system)
	args = append([]string{"-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", b.dir + ":" + dir + "/classes:" + dir + "/lib/*"}, args...)
	return exec.Command("java", args...)
}

// freeAddr returns an address on loopback that nobody listens on, and its port.
func freeAddr(t *testing.T) (addr, port string) {
	t.Helper()
	n, err := socktest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	port = strconv.Itoa(n)
	return net.JoinHostPort("127.0.0.1", port), port
}
