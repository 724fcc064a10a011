package ark

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"gopherwood/internal/platform/test/poll"
)

// TestDev is the tour of docs/ark/README.md: a file system on this machine, and everything that one does with files.
func TestDev(t *testing.T) {
	need(t)
	s := newShell(t)
	said := &lines{news: make(chan string, 1000)}
	dev := s.command(t.Context(), "dev")
	dev.Stdout, dev.Stderr = said, said
	if err := dev.Start(); err != nil {
		t.Fatal(err)
	}
	data := strings.TrimSuffix(strings.TrimPrefix(said.await(t, "data in "), "data in "), "; Ctrl-C stops all")
	said.await(t, "ready:")
	s.env = []string{strings.TrimPrefix(said.await(t, "export "), "export ")}

	s.verbs()
	s.links()
	s.interrupts()

	if err := dev.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := dev.Wait(); err != nil {
		t.Errorf("after Ctrl-C: %v", err)
	}
	if _, err := os.Stat(data); !os.IsNotExist(err) {
		t.Errorf("%s is left: %v", data, err)
	}
}

// verbs does what one does with files.
func (s *shell) verbs() {
	s.Helper()
	large := make([]byte, 9<<20+5)
	fill(large, 1, 1, 0)
	s.write("photos/cat.jpg", large)
	s.write("photos/2026/dog.jpg", []byte("dog"))
	s.write("photos/2026/none", nil)

	s.ok("put", "photos/cat.jpg", "/one")
	s.ok("put", "-r", "photos", "/all/photos")
	s.ok("cp", "/one", "/all/two")
	s.ok("mv", "/all/two", "/all/three")
	s.ok("mkdir", "/empty/too")
	s.ok("get", "/all/three", "back.jpg")
	s.ok("get", "-r", "/all/photos", "back")
	s.same("photos/cat.jpg", "back.jpg", "back/cat.jpg")
	s.same("photos/2026/dog.jpg", "back/2026/dog.jpg")
	s.same("photos/2026/none", "back/2026/none")
	if got := s.ok("cat", "/all/photos/2026/dog.jpg", "/all/photos/2026/dog.jpg"); got != "dogdog" {
		s.Errorf("cat prints %q", got)
	}
	if got := s.ok("ls", "/all"); got != "photos/\nthree\n" {
		s.Errorf("ls prints %q", got)
	}
	if got := s.ok("stat", "/one"); !strings.Contains(got, fmt.Sprintf("bytes = %d\n", len(large))) {
		s.Errorf("stat prints %q", got)
	}
	var list []struct{ Name string }
	if err := json.Unmarshal([]byte(s.ok("ls", "--json", "/")), &list); err != nil || len(list) != 3 {
		s.Errorf("ls --json prints %v, %v", list, err)
	}
	if got := s.ok("status"); !strings.Contains(got, "all data has 3 replicas") {
		s.Errorf("status prints %s", got)
	}

	s.refused(3, "/nothing: file does not exist", "cat", "/nothing")
	s.refused(7, "/all: directory not empty", "rm", "/all")
	s.refused(2, "-r copies it", "get", "/all")
	s.refused(2, "-r copies it", "put", "photos", "/again")
	s.refused(2, "unknown command", "frobnicate")
	s.ok("rm", "-r", "/all", "/one", "/empty")
	if got := s.ok("ls"); got != "" {
		s.Errorf("ls prints %q when all is removed", got)
	}
}

// links checks how the commands treat symbolic links and special files.
func (s *shell) links() {
	s.write("model/v1/weights", []byte("weights"))
	dir := filepath.Join(s.dir, "model")
	if err := errors.Join(os.Symlink("v1", dir+"/latest"), os.Symlink("loop", dir+"/loop"), syscall.Mkfifo(dir+"/fifo", 0o600)); err != nil {
		s.Fatal(err)
	}
	if got := s.ok("put", "-r", "model", "/m"); got != "" {
		s.Errorf("put prints %q", got)
	}
	for args, want := range map[string]string{
		"cat /m/latest/weights": "weights", "get /m/v1/weights /dev/fd/1": "weights", "ls /m/latest": "weights", "ls /m/loop": "loop",
		"ls -l /m/latest": "latest -> v1", "ls -l /m": "prw-------", "stat /m/loop": "target = loop", "stat -L /m/latest": "type = directory",
	} {
		if got := s.ok(strings.Fields(args)...); !strings.Contains(got, want) {
			s.Errorf("%s prints %q, want %q", args, got, want)
		}
	}
	s.refused(1, "too many levels of symbolic links", "cat", "/m/loop")
	s.refused(1, "not a regular file", "cat", "/m/fifo")
	s.refused(3, "missing: no such file", "put", "missing", "model/v1/weights", "/m")
	s.ok("rm", "/m/loop", "/m/fifo", "/m/latest", "/m/weights", "/m/v1/weights")
}

// interrupts signals commands that are blocked on a pipe.
func (s *shell) interrupts() {
	data := make([]byte, 2<<20) // more than a pipe holds
	s.write("large", data)
	s.ok("put", "large", "/large")
	for sig, args := range map[syscall.Signal][]string{syscall.SIGINT: {"put", "-", "/partial"}, syscall.SIGTERM: {"cat", "/large"}} {
		ctx, cancel := context.WithTimeout(s.Context(), poll.Scale(stepLimit))
		defer cancel()
		c := s.command(ctx, args...)
		in, inErr := c.StdinPipe()
		out, outErr := c.StdoutPipe()
		err := errors.Join(inErr, outErr, c.Start())
		if err != nil {
			s.Fatal(err)
		}
		if args[0] == "put" {
			_, err = in.Write(data)
		} else {
			_, err = out.Read(data[:1])
		}
		if err := errors.Join(err, c.Process.Signal(sig)); err != nil {
			s.Fatal(err)
		}
		err = c.Wait()
		if status := c.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != sig && status.ExitStatus() != 128+int(sig) {
			s.Errorf("%s after %v: %v", args[0], sig, err)
		}
	}
	s.refused(3, "does not exist", "stat", "/partial")
}

// write makes a file in the shell's directory.
func (s *shell) write(name string, data []byte) {
	s.Helper()
	name = filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		s.Fatal(err)
	}
	if err := os.WriteFile(name, data, 0o644); err != nil {
		s.Fatal(err)
	}
}

// same compares files in the shell's directory with the first one.
func (s *shell) same(first string, others ...string) {
	s.Helper()
	want, err := os.ReadFile(filepath.Join(s.dir, first))
	if err != nil {
		s.Fatal(err)
	}
	for _, name := range others {
		if got, err := os.ReadFile(filepath.Join(s.dir, name)); err != nil || !bytes.Equal(got, want) {
			s.Errorf("%s has %d bytes that are not those of %s: %v", name, len(got), first, err)
		}
	}
}
