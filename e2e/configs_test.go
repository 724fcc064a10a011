package e2e

import (
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/raw"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

// outcome is what somebody sees who starts a server on a configuration file: whether it serves, and what it then says and grants.
type outcome map[string]string

// grantsSession waits only briefly, because a ZooKeeper that is starting can accept a connection and never answer it.
func grantsSession(addr string) bool {
	tcp, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return false
	}
	c, err := raw.Open(tcp, raw.Session{TimeoutMs: 1}, time.Second)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// tryConfig starts a program on a file of testdata/configs, in a folder of its own, and asks it.
func tryConfig(t *testing.T, text string, command func(config string) *exec.Cmd) outcome {
	t.Helper()
	dir := t.TempDir()
	ports := make([]int, 3)
	for i := range ports {
		var err error
		if ports[i], err = socktest.FreePort(); err != nil {
			t.Fatal(err)
		}
	}
	data := filepath.Join(dir, "data")
	for _, d := range []string{data, data + "log"} {
		if err := os.Mkdir(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	text = strings.NewReplacer("DIR", data, "PORT", fmt.Sprint(ports[0]), "PEER", fmt.Sprint(ports[1]), "ELECT", fmt.Sprint(ports[2])).Replace(text)
	config := filepath.Join(dir, "zoo.cfg")
	for name, content := range map[string]string{config: text, filepath.Join(data, "myid"): "1\n"} {
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var log strings.Builder
	cmd := command(config)
	cmd.Stdout, cmd.Stderr, cmd.Dir = &log, &log, dir
	ensemble.EndWithParent(cmd)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // its exit code is in ProcessState
		close(ended)
	}()
	defer func() {
		_ = cmd.Process.Kill() // it may have ended
		<-ended
	}()
	addr := fmt.Sprintf("127.0.0.1:%d", ports[0])
	serves := false
	if err := (poll.Options{Interval: retryEvery}).Wait("the server serves or exits", func() error {
		select {
		case <-ended:
			return nil
		default:
			serves = grantsSession(addr)
			return poll.Expect(serves, "it grants no session")
		}
	}); err != nil {
		t.Fatalf("%v\n%s", err, log.String())
	}
	if !serves {
		return outcome{"serves": "no"}
	}
	seen := outcome{"serves": "yes"}
	for _, ask := range []int32{1, 5000, 90_000_000} {
		c, err := raw.Dial(addr, raw.Session{TimeoutMs: ask})
		if err != nil {
			t.Fatal(err)
		}
		seen[fmt.Sprintf("session of %d ms", ask)] = fmt.Sprint(c.Session.TimeoutMs)
		c.Close()
	}
	for _, word := range []string{"ruok", "conf", "mntr", "cons", "wchs", "dump", "isro"} {
		answer, err := ensemble.Word(addr, word)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(answer, "not in the whitelist") {
			seen[word] = "not allowed"
			continue
		}
		seen[word] = "answered"
		if word != "conf" {
			continue
		}
		for line := range strings.Lines(answer) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			switch key {
			case "tickTime", "maxClientCnxns", "minSessionTimeout", "maxSessionTimeout", "serverId":
				seen["conf "+key] = value
			}
		}
	}
	return seen
}

// TestConfigurationFiles starts Gopherwood and ZooKeeper on the same files, as charts, images, operators and guides write them: both serve or refuse, grant the same
// sessions, answer the same words and say the same of themselves.
func TestConfigurationFiles(t *testing.T) {
	need(t)
	testenv.Long(t)
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	classPath, err := ensemble.ClassPath()
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("testdata/configs/*")
	if err != nil || len(files) < 12 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			raw, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			text := string(raw)
			if strings.Contains(file, "windows") {
				text = strings.ReplaceAll(text, "\n", "\r\n")
			}
			theirs := tryConfig(t, text, func(config string) *exec.Cmd {
				return exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classPath, "org.apache.zookeeper.server.quorum.QuorumPeerMain", config)
			})
			ours := tryConfig(t, text, func(config string) *exec.Cmd { return exec.Command(binary, "serve", "--config", config) })
			for _, key := range slices.Sorted(maps.Keys(theirs)) {
				if theirs[key] == "not allowed" && !strings.Contains(text, "\n4lw.commands.whitelist") {
					continue // without a list more words are answered than there (docs/reference/compatibility.md)
				}
				if ours[key] != theirs[key] {
					t.Errorf("%s: %q, and ZooKeeper: %q", key, ours[key], theirs[key])
				}
			}
		})
	}
}
