package ark

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gopherwood/internal/platform/sock/socktest"
)

// TestWrongDirectories: a server is started with what is another one's, or nobody's. It says so in a sentence, and
// changes nothing.
func TestWrongDirectories(t *testing.T) {
	need(t)
	s, one, other := newShell(t), newFleet(t, 1), newFleet(t, 1)
	one.start()
	other.start()
	a, b := one.Servers[0], other.Servers[0]
	if err := b.Terminate(); err != nil || b.ExitCode() != 0 {
		t.Errorf("SIGTERM: %v, exit code %d", err, b.ExitCode())
	}
	if log := b.LogTail(); strings.Contains(log, "level=WARN") {
		t.Errorf("a server warns that is told to stop: %s", log)
	}
	s.write("photos/cat.jpg", []byte("cat"))
	serve := func(id int, masters, dir string, more ...string) []string {
		port, err := socktest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		return append([]string{
			"serve", "--id", strconv.Itoa(id), "--masters", masters, "--data-dir", dir, "--admin-port", "0", "--log-level", "warn", "--address", fmt.Sprintf("127.0.0.1:%d", port),
		}, more...)
	}
	third := serve(3, masters(one.Ensemble), "three")
	s.serves(third...)

	s.refused(1, "belongs to server 1, this is server 2", serve(2, "2="+b.Addr(), dataDir(b))...)
	s.refused(1, "belongs to server 3, but this is server 4: start it with that ID, or specify an empty directory", serve(4, masters(one.Ensemble), "four", "--disk", "three/disk")...)
	s.refused(1, "belongs to another file system", serve(5, masters(one.Ensemble), "five", "--disk", filepath.Join(dataDir(b), "disk"))...)
	s.refused(1, `contains "cat.jpg" and is not an Ark disk: specify an empty directory`, serve(6, masters(one.Ensemble), "six", "--disk", "photos")...)
	s.refused(1, "is in use by another server", serve(1, "1="+b.Addr(), dataDir(a))...)
	s.refused(1, "a port of this server is in use by another process", "serve", "--masters", masters(one.Ensemble), "--data-dir", "seven", "--admin-port", "0")
	s.refused(2, "it needs --address", "serve", "--id", "7", "--masters", masters(one.Ensemble))
	if all, err := os.ReadDir(filepath.Join(s.dir, "photos")); err != nil || len(all) != 1 {
		t.Errorf("beside the cat there is something else: %v, %v", all, err)
	}

	if err := b.Start(); err != nil {
		t.Fatal(err)
	}
	c := other.dial()
	other.until("the other server works with its data as before", func() (bool, string) { return whole(t.Context(), c) })
	s.serves(third...)
}

// serves runs a server until it serves, and stops it.
func (s *shell) serves(args ...string) {
	s.Helper()
	said := &lines{news: make(chan string, 1000)}
	c := s.command(s.Context(), append(args, "--log-level", "info")...)
	c.Stdout, c.Stderr = said, said
	if err := c.Start(); err != nil {
		s.Fatal(err)
	}
	said.await(s.T, "msg=serving")
	if err := c.Process.Signal(os.Interrupt); err != nil {
		s.Fatal(err)
	}
	if err := c.Wait(); err != nil {
		s.Errorf("after Ctrl-C: %v", err)
	}
}
