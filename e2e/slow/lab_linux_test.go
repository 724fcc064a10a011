package slow

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
	"gopherwood/internal/platform/test/testenv"
)

// noSandbox is why the tests cannot make networks and mounts; nil in the sandbox.
var noSandbox error

// TestMain runs the tests in a sandbox, so that no server and no mount outlives them.
func TestMain(m *testing.M) {
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		os.Exit(m.Run())
	}
	if os.Getenv("GOPHERWOOD_SLOW_TARGET") != string(ensemble.ZooKeeper) {
		path, err := ensemble.Binary(ensemble.Gopherwood) // out here, where modules can be fetched
		if err == nil {
			err = os.Setenv("GOPHERWOOD_E2E_BINARY", path)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	code, isInside, err := lan.Sandbox()
	if isInside || err != nil {
		noSandbox = err
		code = m.Run()
	}
	os.Exit(code)
}

// lab is what concurrent cells share.
type lab struct {
	dir       string // of results and logs
	classPath string // of the clients
	lan       *lan.LAN
	starting  chan struct{} // a semaphore of maxStarting

	lanHosts, loopbackHosts atomic.Int32 // addresses given out
}

// newLab skips the test where it cannot run.
func newLab(t *testing.T) *lab {
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		t.Skip("end-to-end tests run with `make e2e` (GOPHERWOOD_E2E=1)")
	}
	if noSandbox != nil {
		testenv.Missing(t, noSandbox)
	}
	if _, err := os.Stat("/dev/fuse"); err != nil {
		testenv.Missing(t, "FUSE: ", err)
	}
	cache, err := ensemble.Cache()
	must(t, err)
	libraries, err := ensemble.ClassPath()
	must(t, err)
	classes := t.TempDir()
	javac := exec.Command("javac", "--release", "25", "-nowarn", "-d", classes, "-cp", libraries, "Clients.java", "Herd.java")
	if out, err := javac.CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	l := &lab{dir: filepath.Join(cache, "slow"), classPath: classes + ":" + libraries, starting: make(chan struct{}, maxStarting)}
	l.lan, err = lan.New(1, netip.MustParseAddr("10.73.0.254"))
	must(t, err)
	t.Cleanup(func() { must(t, l.lan.Close()) })
	return l
}

func (l *lab) resultDir(target ensemble.Target, c cell) string {
	return filepath.Join(l.dir, string(target), c.String())
}

// host returns an address that no other server has had, so that a killed server's clients cannot reach another cell.
// Only cells with slow links use the LAN, because forwarding its packets takes CPU time.
func (l *lab) host(t *testing.T, c cell) ensemble.Host {
	if !c.fault.isOfLinks() {
		n := l.loopbackHosts.Add(1)
		return loopback(netip.AddrFrom4([4]byte{127, 73, byte(n >> 8), byte(n)}).String())
	}
	h, err := l.lan.Host(netip.AddrFrom4([4]byte{10, 73, 0, byte(l.lanHosts.Add(1))}))
	must(t, err)
	return h
}

// loopback is an ensemble.Host in the sandbox's own network.
type loopback string

func (a loopback) Address() string          { return string(a) }
func (loopback) Enter(f func() error) error { return f() }

// mountMemory keeps a directory in memory, so that the machine's own disk adds no delay.
func mountMemory(t *testing.T, dir string) {
	must(t, os.MkdirAll(dir, 0o755))
	must(t, unix.Mount("slow", dir, "tmpfs", 0, ""))
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
}

// version identifies what a server runs, so that a table of saved results shows when they are of different builds.
func version(t *testing.T, target ensemble.Target, s *ensemble.Server) string {
	if target == ensemble.ZooKeeper {
		answer, err := ensemble.Word(s.Addr(), "srvr")
		must(t, err)
		number, _, _ := strings.Cut(strings.TrimPrefix(answer, "Zookeeper version: "), "-")
		return "ZooKeeper " + number
	}
	path, err := ensemble.Binary(target)
	must(t, err)
	binary, err := os.ReadFile(path)
	must(t, err)
	sum := sha256.Sum256(binary)
	return fmt.Sprintf("Gopherwood with SHA-256 %x", sum[:6])
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
