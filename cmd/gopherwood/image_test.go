package main

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

// imageNames are the names by which newContainer has the program.
var imageNames = []string{"zkServer.sh", "zkCli.sh", "nc", "docker-entrypoint.sh"}

// TestMain makes the test program the whole program when it is called by another name.
func TestMain(m *testing.M) {
	if slices.Contains(append(imageNames, "gopherwood"), filepath.Base(os.Args[0])) {
		main()
	}
	// The servers in this process must not report to a systemd service that runs the tests.
	_, _ = os.Unsetenv("NOTIFY_SOCKET"), os.Unsetenv("RUNTIME_DIRECTORY")
	os.Exit(m.Run())
}

// container is a folder with the program under the names that an image has, and an image's variables.
type container struct {
	dir string
	env []string
}

func newContainer(t *testing.T, env ...string) *container {
	t.Helper()
	// Not in t.TempDir, which other users may not enter: started by root, the server becomes user 1000.
	dir, err := os.MkdirTemp("", "gopherwood-image-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	self, err := os.Open("/proc/self/exe")
	if err != nil {
		t.Skip("this test finds its own program in /proc:", err)
	}
	defer self.Close()
	bin := filepath.Join(dir, "bin")
	for _, d := range []string{bin, dir + "/conf", dir + "/data", dir + "/datalog", dir + "/logs"} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	program, err := os.OpenFile(filepath.Join(bin, "gopherwood"), os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		t.Fatal(err)
	}
	if _, err = io.Copy(program, self); err == nil {
		err = program.Close()
	}
	for _, name := range imageNames {
		if err == nil {
			err = os.Symlink("gopherwood", filepath.Join(bin, name))
		}
	}
	for _, name := range []string{".", "bin", "bin/gopherwood", "conf", "data", "datalog", "logs"} {
		if err == nil {
			err = os.Chmod(filepath.Join(dir, name), 0o755) // whatever the umask
		}
	}
	if err == nil && os.Getuid() == 0 {
		err = os.Chown(dir+"/conf", 1000, 1000) // as in the image
	}
	if err != nil {
		t.Fatal(err)
	}
	env = append(env, "PATH="+bin, "ZOO_CONF_DIR="+dir+"/conf", "ZOO_DATA_DIR="+dir+"/data", "ZOO_DATA_LOG_DIR="+dir+"/datalog", "ZOO_LOG_DIR="+dir+"/logs")
	return &container{dir, env}
}

func (c *container) command(stdin string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(c.dir, "bin", args[0]), args[1:]...)
	cmd.Env, cmd.Stdin = c.env, strings.NewReader(stdin)
	return cmd
}

// TestEntryPoint starts a server as the official image is started, by its entry point with variables, uses it as people use a
// container, and stops it as an engine does. The image itself is tested by `make image-test`.
func TestEntryPoint(t *testing.T) {
	if os.Getuid() == 0 {
		testenv.NeedSharedTempDir(t)
	}
	client, admin, peer := clitest.UnusedPort(t), clitest.UnusedPort(t), clitest.UnusedPort(t)
	c := newContainer(t, "ZOO_MY_ID=7", "ZOO_SERVERS=server.7=localhost:"+peer+":3888;"+client, "ZOO_CFG_EXTRA=admin.serverPort="+admin)
	server := c.command("", "docker-entrypoint.sh", "zkServer.sh", "start-foreground")
	var log bytes.Buffer
	server.Stderr = &log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Wait() }()
	defer func() { _ = server.Process.Kill() }()

	if err := (poll.Options{}).Wait("the server serves", func() error {
		out, err := c.command("", "zkServer.sh", "status").Output()
		return poll.Expect(err == nil && string(out) == "Mode: standalone\n", "%q, %v", out, err)
	}); err != nil {
		t.Fatalf("%v\n%s", err, log.String())
	}
	for _, tt := range []struct {
		stdin string
		args  []string
		want  string
	}{
		{"ruok", []string{"nc", "-w", "5", "localhost", client}, "imok"},
		{"", []string{"nc", "-z", "localhost", client}, ""},
		{"", []string{"zkCli.sh", "-server", "localhost:" + client, "create", "/greeting", "hello"}, "Created /greeting\n"},
		{"get /greeting", []string{"zkCli.sh", "-server", "localhost:" + client}, "hello\n"},
	} {
		out, err := c.command(tt.stdin, tt.args...).CombinedOutput()
		if err != nil || !strings.HasSuffix(string(out), tt.want) {
			t.Errorf("%q: %v\n%s", tt.args, err, out)
		}
	}
	if os.Getuid() == 0 {
		info, err := os.Stat(c.dir + "/data/myid")
		if err != nil || info.Sys().(*syscall.Stat_t).Uid != 1000 {
			t.Errorf("the data is not user 1000's: %v", err)
		}
	}

	if err := server.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-ended:
		if err != nil {
			t.Errorf("stopped with %v:\n%s", err, log.String())
		}
	case <-time.After(clitest.Patience):
		t.Errorf("it did not stop:\n%s", log.String())
	}
}

// TestBackground: zkServer.sh starts, restarts and stops a server in the background.
func TestBackground(t *testing.T) {
	client, admin := clitest.UnusedPort(t), clitest.UnusedPort(t)
	c := newContainer(t)
	config := filepath.Join(c.dir, "conf", "zoo.cfg")
	if err := os.WriteFile(config, []byte("dataDir="+c.dir+"/data\nclientPort="+client+"\nadmin.serverPort="+admin+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.command("", "zkServer.sh", "stop").Run() }()
	for _, tt := range []struct{ args, want string }{
		{"stop", "Stopping zookeeper ... no zookeeper to stop"},
		{"start", "Starting zookeeper ... STARTED"},
		{"start", "zkServer.sh: the server is already running as process "},
		{"restart", "Stopping zookeeper ... STOPPED\nStarting zookeeper ... STARTED"},
		{"stop", "Stopping zookeeper ... STOPPED"},
		{"status", "zkServer.sh: the server does not answer"},
	} {
		out, _ := c.command("", "zkServer.sh", tt.args, config).CombinedOutput()
		if !strings.HasPrefix(string(out), tt.want) {
			t.Errorf("%s: %s", tt.args, out)
		}
	}
}

// TestCannotWrite: who starts a container with the wrong user or disk reads what to do.
func TestCannotWrite(t *testing.T) {
	c := newContainer(t)
	if err := os.Chmod(c.dir+"/data", 0o555); err != nil {
		t.Fatal(err)
	}
	server := c.command("", "docker-entrypoint.sh", "zkServer.sh", "start-foreground")
	if os.Getuid() == 0 { // whom no permission stops
		testenv.NeedSharedTempDir(t)
		server.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 1000, Gid: 1000}}
	}
	out, err := server.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "may not write to "+c.dir+"/data. It belongs to user ") {
		t.Errorf("%v: %s", err, out)
	}
}
