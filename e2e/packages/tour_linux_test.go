package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"golang.org/x/sys/unix"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

// TestTourWithNothingElse takes the quickstart on a file system that has the package's files and what the kernel
// gives.
func TestTourWithNothingElse(t *testing.T) {
	need(t, made)
	for kind, unpack := range map[string]string{
		"deb": `dpkg-deb --extract "$1" "$0"`,
		"rpm": `rpm --root "$0" -i --nodeps --noscripts "$2"`,
	} {
		t.Run(kind, func(t *testing.T) {
			root := t.TempDir()
			if out, err := exec.Command("sh", "-c", unpack, root, deb(t, made), rpm(t, made)).CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", unpack, err, out)
			}
			mount(t, "proc", root+"/proc")
			mount(t, "tmpfs", root+"/tmp")
			must(t, os.Mkdir(root+"/dev", 0o755))
			must(t, unix.Mknod(root+"/dev/null", unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))))
			here := t.TempDir()
			script := "#!/bin/sh\nunset TMPDIR\nexec chroot " + root + " /usr/bin/gopherwood \"$@\"\n"
			must(t, os.WriteFile(filepath.Join(here, "gopherwood"), []byte(script), 0o755))
			tour(t, here)
		})
	}
}

// mount mounts a file system until the test ends.
func mount(t *testing.T, kind, at string) {
	t.Helper()
	must(t, os.MkdirAll(at, 0o755))
	must(t, unix.Mount(kind, at, kind, 0, ""))
	t.Cleanup(func() { must(t, unix.Unmount(at, unix.MNT_DETACH)) })
}

// readTour returns the commands of the quickstart up to the servers' start, those after it, and what they print.
func readTour(t *testing.T) (first, then, prints []string) {
	t.Helper()
	root, err := ensemble.Root()
	must(t, err)
	page, err := os.ReadFile(filepath.Join(root, "docs", "quickstart.md"))
	must(t, err)
	blocks := strings.Split(string(page), "```")
	if len(blocks) < 4 {
		t.Fatal("docs/quickstart.md has fewer than two code blocks")
	}
	for line := range strings.Lines(blocks[1]) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			first = append(first, command)
		}
	}
	for line := range strings.Lines(strings.TrimPrefix(blocks[3], "\n")) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			then = append(then, command)
		} else {
			prints = append(prints, line)
		}
	}
	return first, then, prints
}

// shell starts bash in a folder, with its output in a file, and ends with the test whatever it has started.
func shell(t *testing.T, folder, script string) (cmd *exec.Cmd, output func() string) {
	t.Helper()
	out, err := os.Create(filepath.Join(t.TempDir(), "output"))
	must(t, err)
	cmd = exec.Command("bash", "-e", "-c", script)
	cmd.Dir, cmd.Stdout, cmd.Stderr = folder, out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM)
		_ = cmd.Wait() // so that the ports are free again
		out.Close()
	})
	return cmd, func() string {
		b, err := os.ReadFile(out.Name())
		must(t, err)
		return string(b)
	}
}

// await waits until an output holds a text.
func await(t *testing.T, output func() string, text string) {
	t.Helper()
	poll.NoError(t, text, func() error {
		got := output()
		return poll.Expect(strings.Contains(got, text), "the output is:\n%s", got)
	})
}

// tour does what the quickstart says, in a folder that has ./gopherwood, or the sources.
func tour(t *testing.T, folder string) {
	t.Helper()
	first, then, prints := readTour(t)
	start := len(first) - 1
	if _, err := os.Stat(filepath.Join(folder, "Makefile")); err == nil {
		build, said := shell(t, folder, strings.Join(first[:start], ""))
		if err := build.Wait(); err != nil {
			t.Fatalf("%s: %v\n%s", first[:start], err, said())
		}
	}
	_, servers := shell(t, folder, first[start])
	address, _, _ := strings.Cut(then[0], " #") // as the quickstart says that it is printed
	await(t, servers, strings.TrimSpace(address))

	cmd, output := shell(t, folder, strings.Join(then, ""))
	if err := cmd.Wait(); err != nil {
		t.Fatalf("the tour: %v\n%s", err, output())
	}
	// On a terminal data end with a new line, in a file they don't.
	plain := func(text string) string { return strings.ReplaceAll(text, "\n", "") }
	if !strings.HasPrefix(plain(output()), plain(strings.Join(prints, ""))) {
		t.Errorf("it prints\n%s, the quickstart says\n%s", output(), strings.Join(prints, ""))
	}
	// watch may come too late for a change that nobody types, and miss one while it looks for another server.
	seen := func(n int) {
		t.Helper()
		poll.Options{Interval: 100 * time.Millisecond}.NoError(t, fmt.Sprint(n, " watched changes"), func() error {
			if strings.Count(output(), "NodeDataChanged /greeting") >= n {
				return nil
			}
			set, said := shell(t, folder, address+"\n./gopherwood set /greeting again")
			if err := set.Wait(); err != nil {
				t.Fatalf("set: %v\n%s", err, said())
			}
			return fmt.Errorf("the output is:\n%s", output())
		})
	}
	seen(1)
	readWithZooKeeperClient(t, servers())
	must(t, syscall.Kill(leader(t, servers()), syscall.SIGKILL))
	seen(strings.Count(output(), "NodeDataChanged /greeting") + 1)
}

// readWithZooKeeperClient reads the quickstart's znode with go-zookeeper.
func readWithZooKeeperClient(t *testing.T, printed string) {
	t.Helper()
	c, _, err := zk.Connect(devServer.FindStringSubmatch(printed)[2:], 10*time.Second, zk.WithLogInfo(false))
	must(t, err)
	defer c.Close()
	if data, _, err := c.Get("/greeting"); err != nil || len(data) == 0 {
		t.Errorf("go-zookeeper reads %q from /greeting: %v", data, err)
	}
}

var devServer = regexp.MustCompile(`is process (\d+), clients on (\S+),`)

// leader returns the leader's process, from what dev has printed.
func leader(t *testing.T, printed string) int {
	t.Helper()
	for _, m := range devServer.FindAllStringSubmatch(printed, -1) {
		if mode, err := ensemble.Mode(m[2]); err == nil && mode == "leader" {
			pid, err := strconv.Atoi(m[1])
			must(t, err)
			return pid
		}
	}
	t.Fatalf("nobody leads:\n%s", printed)
	return 0
}
