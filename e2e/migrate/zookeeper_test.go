package migrate

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

// versions are the ZooKeepers that `make migrate-deps` fetches.
var versions = []string{"3.4.14", "3.5.10", "3.6.4", "3.7.2", "3.8.0", "3.9.5"}

// ways are how a directory is taken from a ZooKeeper that works.
var ways = []string{"stopped", "killed", "copied"}

// need skips the test unless end-to-end tests were asked for.
func need(t *testing.T) {
	t.Helper()
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		t.Skip("end-to-end tests run with `make migrate` (GOPHERWOOD_E2E=1)")
	}
}

// options are for servers of a version whose sessions and short-lived nodes outlive a test, and that write a snapshot
// every few hundred transactions, in the middle of a load.
func options(version string, servers int) ensemble.Options {
	o := ensemble.Options{
		Target: ensemble.ZooKeeper, Version: version, Servers: servers, ReapMs: int(time.Hour / time.Millisecond),
		Config: []string{
			superConfig, fmt.Sprintf("maxSessionTimeout=%d", sessionTimeout.Milliseconds()),
			"snapCount=600", "preAllocSize=64",
			"authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
		},
	}
	if modern(version) {
		o.Config = append(o.Config, "authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider")
	}
	return o
}

// copyData copies a ZooKeeper's data directory, also of one that runs: its snapshots first, so that the logs reach
// beyond them.
func copyData(from, to string) error {
	var names []string
	err := filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && !strings.HasSuffix(path, ".pid") {
			names = append(names, path)
		}
		return err
	})
	if err != nil {
		return err
	}
	slices.SortStableFunc(names, func(a, b string) int { return isLog(a) - isLog(b) })
	logs, err := filepath.Glob(filepath.Join(from, "version-2", "log.*"))
	if err != nil {
		return err
	}
	for _, name := range append(names[:len(names):len(names)], logs...) {
		b, err := os.ReadFile(name)
		if os.IsNotExist(err) {
			continue // it was there a moment ago
		}
		if err != nil {
			return err
		}
		target := filepath.Join(to, strings.TrimPrefix(name, from))
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(target, b, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func isLog(path string) int {
	if strings.HasPrefix(filepath.Base(path), "log.") {
		return 1
	}
	return 0
}

// taken is what a ZooKeeper left: a directory, or one for each server of an ensemble.
type taken struct {
	dirs     []string
	sessions []client.Session // that it has to know
}

// take runs a ZooKeeper under load and returns copies of its directory, by way: made while it goes on, after it was
// stopped, and after it was started again and killed.
func take(t *testing.T, version string, n amount) map[string]taken {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), takeLimit)
	defer cancel()
	e := ensemble.Start(t, options(version, 1))
	server := e.Servers[0]
	first, err := furnish(ctx, e.Connect(), version, n)
	if err != nil {
		t.Fatal(err)
	}
	sessions := []client.Session{first.Detach()}
	result := make(map[string]taken)
	keep := func(way string) { result[way] = taken{[]string{keepData(t, server)}, slices.Clone(sessions)} }
	for _, way := range []string{"stopped", "killed"} {
		if err := e.StartAll(); err != nil {
			t.Fatal(err)
		}
		l := startLoad(t, e.Connect(), version, 4)
		if err := wrote(ctx, server, 1500); err != nil {
			t.Fatal(err)
		}
		if way == "stopped" {
			keep("copied")
			err = server.Terminate()
		} else {
			server.Kill()
		}
		sessions = append(sessions, l.end()...)
		if err != nil {
			t.Fatal(err)
		}
		keep(way)
	}
	return result
}

// takeEnsemble returns the directories of three servers that changed their leader under load and were killed when their
// clients had ended: what is in their logs was committed.
func takeEnsemble(t *testing.T, version string, n amount) taken {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), takeLimit)
	defer cancel()
	e := ensemble.Start(t, options(version, 3))
	first, err := furnish(ctx, e.Connect(), version, n)
	if err != nil {
		t.Fatal(err)
	}
	result := taken{sessions: []client.Session{first.Detach()}}
	for range 2 {
		if err := e.StartAll(); err != nil {
			t.Fatal(err)
		}
		leader, err := e.Leader()
		if err != nil {
			t.Fatal(err)
		}
		l := startLoad(t, e.Connect(), version, 4)
		if err := wrote(ctx, leader, 1500); err != nil {
			t.Fatal(err)
		}
		leader.Kill()
		result.sessions = append(result.sessions, l.end()...)
	}
	if err := e.StartAll(); err != nil {
		t.Fatal(err)
	}
	e.KillAll()
	for _, s := range e.Servers {
		result.dirs = append(result.dirs, keepData(t, s))
	}
	return result
}

// takeLimit bounds how long a ZooKeeper is worked with.
var takeLimit = poll.Scale(3 * time.Minute)

// keepData copies a server's directory as it is now.
func keepData(t *testing.T, s *ensemble.Server) string {
	t.Helper()
	dir := t.TempDir()
	if err := copyData(s.DataDir(), dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// wrote waits until a server has applied a number of transactions more.
func wrote(ctx context.Context, s *ensemble.Server, more int64) error {
	first, err := ensemble.Zxid(s.Addr())
	if err != nil {
		return err
	}
	for {
		zxid, err := ensemble.Zxid(s.Addr())
		if err != nil || zxid-first >= more {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("only %d transactions: %w", zxid-first, ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}
