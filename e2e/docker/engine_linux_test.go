package docker

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lab"
	"gopherwood/internal/platform/test/poll"
)

var (
	engine *lab.Lab
	root   string
	image  string // the official-style image; the others add a suffix
)

// TestMain starts the engine if GOPHERWOOD_DOCKER is set.
func TestMain(m *testing.M) {
	if os.Getenv("GOPHERWOOD_DOCKER") == "" {
		m.Run()
	} else if err := runInLab(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runInLab(m *testing.M) (err error) {
	if root, err = ensemble.Root(); err != nil {
		return err
	}
	text, err := os.ReadFile(root + "/VERSION")
	if err != nil {
		return err
	}
	version := strings.TrimSpace(string(text))
	image = "gopherwood:" + version
	if engine, err = lab.Up("engine"); err != nil {
		return err
	}
	defer engine.Down()
	for _, suffix := range []string{"", "-bitnami", "-confluent"} {
		archive := fmt.Sprintf("dist/image/gopherwood-%s%s-%s.tar", version, suffix, runtime.GOARCH)
		if _, err := engine.Do(nil, "run", "docker", "load", "-i", archive); err != nil {
			return err
		}
	}
	m.Run()
	return nil
}

// shell runs a test's commands in the lab, in a directory of its own. $IMAGE is the official-style image.
type shell struct {
	t   *testing.T
	dir string
}

// newShell removes all containers, volumes and networks when the test ends.
func newShell(t *testing.T) *shell {
	t.Helper()
	if engine == nil {
		t.Skip("needs a Docker engine: make image-test")
	}
	s := &shell{t: t, dir: filepath.Join(t.TempDir(), "zoo")}
	if err := os.Mkdir(s.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			logs, _ := s.try(`for c in $(docker ps -a --format '{{.Names}}'); do echo "== $c"; docker logs --tail 20 $c; done`)
			t.Log(logs)
		}
		s.run("docker ps -aq | xargs -r docker rm -fv; docker volume prune -f; docker network prune -f")
	})
	return s
}

func (s *shell) try(command string) (string, error) {
	return engine.Do(nil, "run", "env", "-C", s.dir, "IMAGE="+image, "bash", "-ec", command)
}

func (s *shell) run(command string) string {
	s.t.Helper()
	out, err := s.try(command)
	if err != nil {
		s.t.Fatal(err)
	}
	return out
}

// want runs a command whose output must contain text.
func (s *shell) want(text, command string) {
	s.t.Helper()
	if out := s.run(command); !strings.Contains(out, text) {
		s.t.Errorf("%s: got %q, want %q", command, out, text)
	}
}

// fails runs a command that must exit with code and print text.
func (s *shell) fails(code int, text, command string) {
	s.t.Helper()
	out := s.run(command + ` && echo "[exit 0]" || echo "[exit $?]"`)
	if !strings.Contains(out, text) || !strings.Contains(out, fmt.Sprintf("[exit %d]", code)) {
		s.t.Errorf("%s: got %q, want exit code %d and %q", command, out, code, text)
	}
}

// until repeats a command until it succeeds.
func (s *shell) until(command string) {
	s.t.Helper()
	poll.Options{Interval: 200 * time.Millisecond}.NoError(s.t, command, func() error {
		_, err := s.try(command)
		return err
	})
}

func (s *shell) write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// compose makes a file of testdata the shell's Compose file.
func (s *shell) compose(name string) {
	s.t.Helper()
	s.run(fmt.Sprintf("cp %q compose.yaml", filepath.Join(root, "e2e/docker/testdata", name)))
}

// wantPorts checks which of a container's client, TLS and admin ports accept a connection from outside it.
func (s *shell) wantPorts(container, want string) {
	s.t.Helper()
	ip := strings.TrimSpace(s.run("docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' " + container))
	var open []string
	for _, port := range []string{"2181", "3181", "8080"} {
		if conn, err := engine.Dial("tcp", ip+":"+port, 5*time.Second); err == nil {
			conn.Close()
			open = append(open, port)
		}
	}
	if got := strings.Join(open, " "); got != want {
		s.t.Errorf("%s has the ports [%s] open, want [%s]", container, got, want)
	}
}
