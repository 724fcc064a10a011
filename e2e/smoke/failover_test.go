package smoke

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// product is three running servers, seen as a key-value store.
type product struct {
	*ensemble.Ensemble
	valueBytes int
	// leader returns the leader once all servers are ready for its failure.
	leader func() (*ensemble.Server, error)
	put    func(key, value string) error // may be repeated
	get    func(key string) (string, error)
}

func TestFailover(t *testing.T) {
	programs := build(t, "./cmd/gopherwood", "./examples/kv")
	for _, test := range []struct {
		name, program string
		start         func(*testing.T) product
	}{{"coordination", "gopherwood", startCoordination}, {"replica", "kv", startKV}, {"ark", "gopherwood", startArk}} {
		t.Run(test.name, func(t *testing.T) {
			t.Setenv("GOPHERWOOD_E2E_BINARY", filepath.Join(programs, test.program))
			failOver(t, test.start(t))
		})
	}
}

func failOver(t *testing.T, p product) {
	acknowledged := map[string]string{}
	writeAndVerify := func(key string) {
		t.Helper()
		value := strings.Repeat(key, p.valueBytes/len(key))
		poll.NoError(t, "a write "+key, func() error { return p.put(key, value) })
		acknowledged[key] = value
		for name, want := range acknowledged {
			var got string
			poll.NoError(t, "a read "+key, func() (err error) { got, err = p.get(name); return err })
			if got != want {
				t.Fatalf("%s: %s has %d bytes, %.40q; want %d bytes, %.40q", key, name, len(got), got, len(want), want)
			}
		}
	}
	writeAndVerify("at-first")

	var leader *ensemble.Server
	findLeader := func() (err error) { leader, err = p.leader(); return err }
	poll.NoError(t, "a leader", findLeader)
	leader.Kill()
	writeAndVerify("after-failover")

	must(t, leader.Start())
	poll.NoError(t, "the old leader's return", findLeader)
	p.KillAll()
	start(t, p.Ensemble)
	writeAndVerify("after-restart")
}

func start(t *testing.T, e *ensemble.Ensemble) {
	for _, s := range e.Servers {
		must(t, s.Start())
	}
}

func server(e *ensemble.Ensemble, leader uint16) (*ensemble.Server, error) {
	if leader == 0 {
		return nil, errors.New("there is no leader")
	}
	return e.Servers[leader-1], nil
}

// members returns the servers as 1=host:port,2=host:port.
func members(e *ensemble.Ensemble) string {
	var all []string
	for _, s := range e.Servers {
		all = append(all, fmt.Sprintf("%d=%s", s.ID, s.Addr()))
	}
	return strings.Join(all, ",")
}

// build returns a directory with the programs. Without the profile, they share their compiled packages with the tests.
func build(t *testing.T, packages ...string) string {
	root, err := ensemble.Root()
	must(t, err)
	dir := t.TempDir()
	args := append([]string{"-C", root, "build", "-pgo=off", "-buildvcs=false", "-ldflags=-w", "-o", dir}, packages...)
	if out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	// go test reuses a result unless something has changed that this process has read, so read the sources' directories.
	for _, sources := range []string{"cmd", "client", "examples", "history", "internal", "replica"} {
		must(t, filepath.WalkDir(filepath.Join(root, sources), func(_ string, _ fs.DirEntry, err error) error { return err }))
	}
	_, err = os.Stat(filepath.Join(root, "go.mod"))
	must(t, err)
	return dir
}
