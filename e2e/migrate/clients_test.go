package migrate

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/cutproxy"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// survivor is a client that is to notice nothing while its servers are exchanged: it has an ephemeral node and watches
// another one.
type survivor struct {
	name  string
	lines chan string // "ready SESSION", "saw DATA", "ok", "bad: …"
	ask   func() error
}

// survivorLimit is how long a survivor may take to say what it has to.
const survivorLimit = 30 * time.Second

// startLimit is how long a client may take to start, as a JVM or Python starts slowly on a busy machine.
var startLimit = poll.Scale(3 * time.Minute)

// started waits until the survivor has its session.
func (s *survivor) started() error {
	return s.await("ready", startLimit, func(line string) bool { return strings.HasPrefix(line, "ready") })
}

// expect waits for a line and drops those before it, unless one of them says that something is wrong.
func (s *survivor) expect(want string) error {
	return s.await(want, survivorLimit, func(line string) bool { return line == want })
}

// await is expect for a line that is not known whole.
func (s *survivor) await(want string, limit time.Duration, is func(line string) bool) error {
	timedOut := time.After(limit)
	for {
		select {
		case line, ok := <-s.lines:
			if !ok {
				return fmt.Errorf("%s has ended, want %q", s.name, want)
			}
			if strings.HasPrefix(line, "bad") {
				return fmt.Errorf("%s: %s", s.name, line)
			}
			if is(line) {
				return nil
			}
		case <-timedOut:
			return fmt.Errorf("%s has not said %q for %v", s.name, want, limit)
		}
	}
}

// check makes the survivor look after its session and its node.
func (s *survivor) check() error {
	if err := s.ask(); err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	return s.expect("ok")
}

// startProgram starts a survivor of another language.
func startProgram(t *testing.T, name string, cmd *exec.Cmd) *survivor {
	t.Helper()
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var complaints strings.Builder
	cmd.Stderr = &complaints
	ensemble.EndWithParent(cmd)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s := &survivor{name: name, lines: make(chan string, 100)}
	s.ask = func() error { _, err := io.WriteString(in, "check\n"); return err }
	go func() {
		defer close(s.lines)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			s.lines <- lines.Text()
		}
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		for range s.lines {
		}
		_ = cmd.Wait() // it was killed
		if text := complaints.String(); t.Failed() && text != "" {
			t.Logf("end of the log of client %s:\n%s", name, text[max(0, len(text)-2000):])
		}
	})
	return s
}

// startKazoo starts a survivor in Python.
func startKazoo(t *testing.T, args ...string) *survivor {
	t.Helper()
	cache, err := ensemble.Cache()
	if err != nil {
		t.Fatal(err)
	}
	return startProgram(t, "kazoo", exec.Command(filepath.Join(cache, "venv", "bin", "python"), args...))
}

// startJava starts a survivor in Java.
func startJava(t *testing.T, args ...string) *survivor {
	t.Helper()
	classPath, err := ensemble.ClassPath()
	if err != nil {
		t.Fatal(err)
	}
	options := []string{"-Xmx128m", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classPath}
	return startProgram(t, "java", exec.Command("java", append(options, args...)...))
}

// survivors starts one client of each library.
func survivors(t *testing.T, servers, watched string) []*survivor {
	t.Helper()
	program := filepath.Join(t.TempDir(), "survivor")
	build := exec.Command("gcc", "-std=gnu23", "-Wall", "-Wextra", "-o", program, "clients/survivor.c",
		"-lzookeeper_mt", "-lpthread")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", build, err, out)
	}
	all := []*survivor{
		startOwn(t, servers, "/survivor own", watched),
		startGo(t, servers, "/survivor go", watched),
		startKazoo(t, "clients/survivor.py", servers, "/survivor kazoo", watched),
		startJava(t, "Survivor", servers, "/survivor java", watched),
		startProgram(t, "c", exec.Command(program, servers, "/survivor c", watched)),
	}
	for _, s := range all {
		if err := s.started(); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// TestClientsStay has a client of each library live through the move from ZooKeeper to Gopherwood, behind the same
// addresses, and back.
func TestClientsStay(t *testing.T) {
	need(t)
	for _, version := range versions {
		t.Run(version, func(t *testing.T) { testClientsStay(t, version, 1) })
	}
	t.Run("an ensemble", func(t *testing.T) { testClientsStay(t, "3.9.5", 3) })
}

func testClientsStay(t *testing.T, version string, servers int) {
	theirs := ensemble.Start(t, options(version, servers))
	var doors []*cutproxy.Proxy
	var addrs []string
	for _, s := range theirs.Servers {
		doors = append(doors, cutproxy.New(t, s.Addr()))
		addrs = append(addrs, doors[len(doors)-1].Addr())
	}
	open := func(e *ensemble.Ensemble) {
		for i, s := range e.Servers {
			doors[i].Mend(s.Addr())
		}
	}
	g := group{servers: strings.Join(addrs, ",")}
	g.tell(t, "at ZooKeeper")
	g.clients = survivors(t, g.servers, watched)
	g.stay(t, "still at ZooKeeper")

	began := time.Now()
	var dirs []string
	for _, s := range theirs.Servers {
		if err := s.Terminate(); err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, s.DataDir())
	}
	ours := moveIn(t, ourOptions(servers), dirs...)
	open(ours) // clients may come while it starts
	if err := ours.StartAll(); err != nil {
		t.Fatal(err)
	}
	t.Logf("FIGURE %s, servers: %d: nobody served for %v", version, servers, time.Since(began).Round(time.Millisecond))
	g.stay(t, "at Gopherwood")

	back := moveBack(t, options(version, servers), moveOut(t, ours, version))
	if err := back.StartAll(); err != nil {
		t.Fatal(err)
	}
	open(back) // not before: a ZooKeeper that starts may keep a connection and never answer it
	g.stay(t, "back at ZooKeeper")
}

// bothEnsembles returns a connection string with an odd number of addresses, as docs/migration/live.md advises: with an even
// number, the C client tries only every second one (ZOOKEEPER-2466).
func bothEnsembles(theirs, ours *ensemble.Ensemble) string {
	servers := theirs.Connect() + "," + ours.Connect()
	if (len(theirs.Servers)+len(ours.Servers))%2 == 0 {
		servers += "," + ours.Servers[0].Addr()
	}
	return servers
}

// watched is the node that all survivors watch.
const watched = "/watched"

// group is clients that are to notice the same.
type group struct {
	servers string
	clients []*survivor
}

// tell changes the watched node.
func (g *group) tell(t *testing.T, data string) {
	t.Helper()
	c, err := client.Connect(t.Context(), g.servers, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Set(t.Context(), watched, []byte(data), client.AnyVersion)
	if errors.Is(err, zk.ErrNoNode) {
		_, err = c.Create(t.Context(), watched, []byte(data), client.CreateOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// stay looks whether every client has its session and its node, and hears of a change.
func (g *group) stay(t *testing.T, change string) {
	t.Helper()
	for _, s := range g.clients {
		if err := s.check(); err != nil {
			t.Error(err)
		}
	}
	g.tell(t, change)
	for _, s := range g.clients {
		if err := s.expect("saw " + change); err != nil {
			t.Error(err)
		}
	}
}
