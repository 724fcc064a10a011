package configs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/test/poll"
)

// TestGopherwoodKerberosRollout enables quorum.auth by ZooKeeper's three rolling restarts, renews the servers' key without a
// restart, and has a wiped follower rejoin. A client writes throughout.
func TestGopherwoodKerberosRollout(t *testing.T) {
	skipUnlessEnabled(t)
	l := &lab{dir: t.TempDir(), kdc: startKDC(t)}
	e, servers := l.install(t, readSet(t, "testdata/quorum-kerberos-shared"), ensemble.Gopherwood)
	switches := regexp.MustCompile(`(?m)^quorum\.auth\.\w+Sasl=true\n`)
	for _, s := range servers {
		write(t, s.ConfigPath(), switches.ReplaceAllString(read(t, s.ConfigPath()), "")+"snapSizeLimitInKb=64\n")
	}
	must(t, e.StartAll())
	w := startWriter(t, e.Connect())

	for _, key := range []string{"enableSasl", "learnerRequireSasl", "serverRequireSasl"} {
		for _, s := range servers {
			must(t, s.Terminate())
			write(t, s.ConfigPath(), read(t, s.ConfigPath())+"quorum.auth."+key+"=true\n")
			must(t, e.StartAll())
			w.awaitProgress(t)
		}
	}
	for _, s := range servers {
		awaitLog(t, s.Server, 0, "SASL between servers is required")
	}

	keytab := l.kdc.renew(t, "zkquorum/localhost")
	for _, s := range servers {
		certtest.Write(t, filepath.Join(s.Dir, "quorum.keytab"), keytab)
	}
	for _, s := range servers {
		awaitLog(t, s.Server, 0, "reloaded the SASL users and keys")
	}

	leader, err := e.Leader()
	must(t, err)
	awaitLog(t, leader, 0, "snapshot written")
	wiped := servers[leader.ID%len(servers)]
	wiped.Kill()
	logged := len(read(t, wiped.LogPath()))
	must(t, os.RemoveAll(wiped.DataDir()))
	write(t, filepath.Join(wiped.DataDir(), "myid"), fmt.Sprintln(wiped.ID))
	must(t, e.StartAll())
	awaitLog(t, wiped.Server, logged, "snapshot received")
	w.awaitProgress(t)

	acknowledged := w.stop()
	for _, s := range servers {
		c := connect(t, s.Addr())
		must(t, c.Sync(t.Context(), "/"))
		children, _, err := c.Children(t.Context(), "/")
		must(t, err)
		slices.Sort(children)
		for _, name := range acknowledged {
			if _, found := slices.BinarySearch(children, name); !found {
				t.Fatalf("server %d lacks /%s, one of %d acknowledged writes", s.ID, name, len(acknowledged))
			}
		}
	}
}

// writer creates znodes in one session until it is stopped.
type writer struct {
	count atomic.Int64
	stop  func() (acknowledged []string)
}

func startWriter(t *testing.T, servers string) *writer {
	t.Helper()
	w, c := &writer{}, connect(t, servers)
	ctx, cancel := context.WithCancel(t.Context())
	var acknowledged []string
	var done sync.WaitGroup
	done.Go(func() {
		for i := 0; ; i++ {
			name := fmt.Sprint("write-", i)
			switch _, err := c.Create(ctx, "/"+name, make([]byte, 256), client.CreateOptions{}); {
			case ctx.Err() != nil:
				return
			case err == nil:
				acknowledged = append(acknowledged, name)
				w.count.Add(1)
			case !client.OutcomeUnknown(err):
				t.Errorf("create /%s: %v", name, err)
				return
			}
		}
	})
	w.stop = func() []string { cancel(); done.Wait(); return acknowledged }
	t.Cleanup(func() { w.stop() })
	return w
}

func (w *writer) awaitProgress(t *testing.T) {
	t.Helper()
	before := w.count.Load()
	poll.Until(t, "further writes", func() bool { return w.count.Load() >= before+50 })
}

func connect(t *testing.T, servers string) *client.Client {
	t.Helper()
	c, err := client.Connect(t.Context(), servers, client.Options{})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// awaitLog waits for a text after an offset in a server's log.
func awaitLog(t *testing.T, s *ensemble.Server, offset int, text string) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("%q in the log of server %d", text, s.ID), func() bool {
		return strings.Contains(read(t, s.LogPath())[offset:], text)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
