package slow

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
)

// smallJVM lets dozens of JVMs share a small machine.
var smallJVM = []string{"-Xms16m", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
	"-Dorg.slf4j.simpleLogger.showDateTime=true", "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
	"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"}

// clients is a JVM that runs Clients.java or Herd.java.
type clients struct {
	t       *testing.T
	in      io.Writer
	started time.Time
	ended   chan struct{}

	mu     sync.Mutex
	events []event // timed from started
}

// startClients starts the JVM, without sessions. It ends with the test.
func startClients(t *testing.T, classPath, connect, logDir string) *clients {
	return startJVM(t, filepath.Join(logDir, "clients.log"), "-cp", classPath, "Clients", connect,
		fmt.Sprint(writePause.Milliseconds()), fmt.Sprint(writeInterval.Milliseconds()))
}

func startJVM(t *testing.T, logPath string, args ...string) *clients {
	log, err := os.Create(logPath)
	must(t, err)
	defer log.Close()
	cmd := exec.Command("java", slices.Concat(smallJVM, args)...)
	cmd.Stderr = log
	c := &clients{t: t, started: time.Now(), ended: make(chan struct{})}
	c.in, err = cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	go c.read(out)
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // an earlier end is reported by since
		<-c.ended
		_ = cmd.Wait()
	})
	return c
}

func (c *clients) read(out io.Reader) {
	defer close(c.ended)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		client, what, _ := strings.Cut(lines.Text(), " ")
		c.note(client, what)
	}
}

func (c *clients) note(client, what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events = append(c.events, event{time.Since(c.started), client, what})
}

// add starts a client of this kind at each server. The kind "writer" writes.
func (c *clients) add(kind string, servers int, timeout time.Duration) {
	for i, role := range roles[:servers] {
		_, err := fmt.Fprintf(c.in, "%s-%s %d %d %t\n", kind, role, i, timeout.Milliseconds(), kind == "writer")
		must(c.t, err)
	}
}

// setValueSize sets how many bytes the writers write from now on.
func (c *clients) setValueSize(bytes int) {
	_, err := fmt.Fprintf(c.in, "size %d\n", bytes)
	must(c.t, err)
}

// await waits until the client of this kind at each server has reported an event.
func (c *clients) await(kind string, servers int, what string) {
	for _, role := range roles[:servers] {
		client := kind + "-" + role
		reported := func(e event) bool { return e.client == client && e.what == what }
		poll.Options{Timeout: startLimit}.Until(c.t, client+" reports "+what+" before any fault", func() bool {
			return slices.ContainsFunc(c.since(c.started), reported)
		})
	}
}

// since returns all events, timed from the given moment.
func (c *clients) since(zero time.Time) []event {
	select {
	case <-c.ended:
		c.t.Fatal("the clients' JVM has ended: see clients.log and herd.log")
	default:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	events := slices.Clone(c.events)
	for i := range events {
		events[i].at -= zero.Sub(c.started)
	}
	return events
}
