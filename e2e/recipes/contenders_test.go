package recipes

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gopherwood/client/recipe"
	"gopherwood/e2e/internal/ensemble"
)

// held is the event of a contender that holds. Any other event says why it has ended.
const held = "held"

// contender is somebody who has begun to contend for a path.
type contender struct {
	events  <-chan string
	release func()
}

// entrant starts a contender.
type entrant func(t *testing.T, path string) contender

// start starts a program that ends with the test, and returns its standard input and output.
func start(t *testing.T, cmd *exec.Cmd) (io.WriteCloser, *bufio.Scanner) {
	t.Helper()
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	ensemble.EndWithParent(cmd)
	check(t, cmd.Start())
	return in, bufio.NewScanner(out)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// library is a process that runs the contenders of Curator or kazoo (clients/contender.py).
type library struct {
	orders io.Writer
	events sync.Map // of chan string, by path
}

// startLibraries starts Curator and kazoo.
func startLibraries(t *testing.T, servers string) map[string]*library {
	cache, err := ensemble.Cache()
	check(t, err)
	classPath, err := ensemble.ClassPath()
	check(t, err)
	return map[string]*library{
		"kazoo": startLibrary(t, filepath.Join(cache, "venv", "bin", "python"), "clients/contender.py", servers),
		"Curator": startLibrary(t, "java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
			"-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", classPath, "Contender", servers),
	}
}

func startLibrary(t *testing.T, program string, args ...string) *library {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = os.Stderr
	in, out := start(t, cmd)
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	l := &library{orders: in}
	go func() {
		for out.Scan() {
			path, event, _ := strings.Cut(out.Text(), " ")
			if events, ok := l.events.Load(path); ok {
				events.(chan string) <- event
			}
		}
	}()
	return l
}

// entrant contends with one of the library's recipes.
func (l *library) entrant(name string) entrant {
	return func(_ *testing.T, path string) contender {
		events := make(chan string, 2)
		l.events.Store(path, events)
		fmt.Fprintln(l.orders, "take", name, path)
		return contender{events, func() { fmt.Fprintln(l.orders, "release", path) }}
	}
}

// command contends with "gopherwood lock" or "gopherwood elect".
func command(program, servers, verb, names string) entrant {
	return func(t *testing.T, path string) contender {
		cmd := exec.CommandContext(t.Context(), program, verb, path, "--server", servers, "--names", names, "--", "sh", "-c", "echo held; exec cat")
		var said strings.Builder
		cmd.Stderr = &said
		in, out := start(t, cmd)
		events := make(chan string, 2)
		go func() {
			for out.Scan() {
				events <- out.Text()
			}
			_ = cmd.Wait() // the event has the exit code
			events <- fmt.Sprintf("exit %d: %s", cmd.ProcessState.ExitCode(), said.String())
		}()
		return contender{events, func() { _ = in.Close() }}
	}
}

// inGo contends with package recipe.
func inGo(acquire func(ctx context.Context, path string) (*recipe.Held, error)) entrant {
	return func(t *testing.T, path string) contender {
		events := make(chan string, 2)
		ctx, release := context.WithCancel(t.Context())
		go func() {
			h, err := acquire(ctx, path)
			if err != nil {
				events <- err.Error()
				return
			}
			events <- held
			select {
			case <-ctx.Done():
			case <-h.Context().Done():
			}
			events <- fmt.Sprint(context.Cause(h.Context()), h.Release())
		}()
		return contender{events, release}
	}
}
