package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/raw"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

// TestBoundsSaturatedPorts: with 2,048 descriptors and idle connections beyond that on every port, a client that is
// connected writes on through new log files and a snapshot, and probes are answered.
func TestBoundsSaturatedPorts(t *testing.T) {
	need(t)
	const files, each = 2048, 2200
	var extra [2]int
	for i := range extra {
		l := listener(t)
		extra[i] = l.Addr().(*net.TCPAddr).Port
		l.Close()
	}
	e := ensemble.New(t, ensemble.Options{
		Prefix: []string{"prlimit", fmt.Sprintf("--nofile=%d:%d", files, files)}, TickMs: 2000,
		Config: []string{"snapSizeLimitInKb=8192", "metricsProvider.httpHost=127.0.0.1", "metricsProvider.httpPort=" + strconv.Itoa(extra[0])},
		Args:   []string{"--id=1", "--dns-address=127.0.0.1", "--dns-port=" + strconv.Itoa(extra[1])},
	})
	s := e.Servers[0]
	config, err := os.ReadFile(s.ConfigPath())
	if err == nil { // an ensemble of one has a port for other servers
		err = os.WriteFile(s.ConfigPath(), fmt.Appendf(config, "\nstandaloneEnabled=false\nserver.1=%s:%d\n", s.Host, s.PeerPort), 0o600)
	}
	if err = errors.Join(err, e.StartAll()); err != nil {
		t.Fatal(err)
	}
	c, err := raw.Dial(s.Addr(), raw.Session{TimeoutMs: 30_000})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ports := []int{s.AdminPort, extra[0], extra[1], s.PeerPort, s.ClientPort}
	if moreFiles(t, len(ports)*each+1000) < len(ports)*each+1000 {
		testenv.Missing(t, "a higher limit on open files; raise it with ulimit -n")
	}
	for _, port := range ports {
		for range each {
			nc, err := net.Dial("tcp", net.JoinHostPort(s.Host, strconv.Itoa(port)))
			if err != nil {
				t.Fatalf("port %d: %v", port, err)
			}
			defer nc.Close()
		}
	}
	open := metric(t, s, "open_file_descriptor_count")
	logFiles := func() []string {
		names, _ := filepath.Glob(filepath.Join(s.DataDir(), "log", "*"))
		return names
	}
	before := logFiles()
	for i := range int32(100) {
		if r, err := c.Call(raw.Create(nil, i+1, fmt.Sprintf("/n%d", i), make([]byte, 1_000_000), raw.Persistent)); err != nil || r.Err != 0 {
			t.Fatalf("write %d: error %d, %v\n%s", i, r.Err, err, s.LogTail())
		}
	}
	kinds := map[string]bool{}
	poll.NoError(t, "a snapshot is written", func() error {
		for _, name := range slices.DeleteFunc(logFiles(), func(name string) bool { return slices.Contains(before, name) }) {
			kinds[filepath.Ext(name)] = true
		}
		return poll.Expect(kinds[".snap"], "new files: %v", kinds)
	})
	r, err := http.Get(s.AdminURL() + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK || !kinds[".log"] || !kinds[".snap"] || open < files/2 {
		t.Errorf("/readyz: %s; new files: %v; open descriptors: %v\n%s", r.Status, kinds, open, s.LogTail())
	}
	t.Logf("FIGURE %v of %d descriptors are open with all ports saturated", open, files)
}
