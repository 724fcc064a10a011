package ark

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestMountWAL uses SQLite in WAL mode from two hosts. A transaction may fail, but no acknowledged one may be lost.
// TestMountSharing covers the rollback journal.
func TestMountWAL(t *testing.T) {
	needFUSE(t)
	t.Parallel() // SQLite retries a refused lock for ten seconds
	f := startAlone(t)
	a, b := f.mount(), f.mount()
	t.Run("InUse", func(t *testing.T) { walInUse(f.in(t), a, b) })
	t.Run("Simultaneous", func(t *testing.T) { walSimultaneous(f.in(t), a, b) })
}

// walWriter is a process of sqlite_wal.py.
type walWriter struct {
	*job
	requests int
}

func (f *fleet) startWALWriter(path string) *walWriter {
	f.Helper()
	w := &walWriter{job: f.begin("python3", "testdata/sqlite_wal.py", "write", path)}
	f.awaitOutput(w.job, "ready")
	return w
}

// request has a writer try some transactions, and returns what it prints after them.
func (f *fleet) request(w *walWriter) (done string) {
	f.Helper()
	w.requests++
	_, err := fmt.Fprintln(w.input, w.requests)
	f.must(err)
	return fmt.Sprintf("done %d.", w.requests)
}

// commitOn has a writer try some transactions, and waits for them.
func (f *fleet) commitOn(w *walWriter) {
	f.Helper()
	f.awaitOutput(w.job, f.request(w))
}

// refusals counts the files whose locks a mount has refused because another host has claimed them.
func (f *fleet) refusals(m *mount) int {
	f.Helper()
	log, err := os.ReadFile(m.LogPath())
	f.must(err)
	return strings.Count(string(log), "another host uses the file as shared memory")
}

// finishWAL ends writers, and returns the keys of their acknowledged commits.
func (f *fleet) finishWAL(writers ...*walWriter) (keys []string) {
	f.Helper()
	for _, w := range writers {
		f.must(w.input.Close())
	}
	for _, w := range writers {
		for line := range strings.Lines(f.result(w.job)) {
			if key, ok := strings.CutPrefix(line, "committed "); ok {
				keys = append(keys, strings.TrimSpace(key))
			}
		}
	}
	return keys
}

// expectCommits checks that a database is intact and has some keys.
func (f *fleet) expectCommits(path string, keys []string) {
	f.Helper()
	found := strings.Fields(f.tool("python3", "testdata/sqlite_wal.py", "check", path))
	for _, key := range keys {
		if !slices.Contains(found, key) {
			f.Fatalf("the acknowledged commit %s is lost; %d were acknowledged, and %d are left",
				key, len(keys), len(found))
		}
	}
}

// walInUse opens a database that the first host is using. That commits more and closes it while the second one retries.
func walInUse(f *fleet, a, b *mount) {
	f.tool("python3", "testdata/sqlite_wal.py", "create", a.path("used.db"))
	first, second := f.startWALWriter(a.path("used.db")), f.startWALWriter(b.path("used.db"))
	f.commitOn(first)
	before := f.refusals(b)
	done := f.request(second)
	f.until("the second host is refused, or commits", func() (bool, string) {
		return f.refusals(b) > before || strings.Contains(second.said(), done), second.String()
	})
	f.commitOn(first)
	keys := f.finishWAL(second, first)
	if strings.Contains(first.said(), "refused") {
		f.Errorf("the first host was disturbed: %v", first)
	}
	later := f.startWALWriter(b.path("used.db"))
	f.commitOn(later)
	keys = append(keys, f.finishWAL(later)...)
	if strings.Contains(later.said(), "refused") {
		f.Errorf("the second host cannot use the closed database: %v", later)
	}
	f.expectCommits(a.path("used.db"), keys)
}

// walSimultaneous opens databases on both hosts at once. Either host may be refused.
func walSimultaneous(f *fleet, a, b *mount) {
	writers := map[string][]*walWriter{}
	for i := range mountSize(f.T, "DATABASES", 3, 30) {
		name := fmt.Sprint("raced", i)
		f.tool("python3", "testdata/sqlite_wal.py", "create", a.path(name))
		first, second := f.startWALWriter(a.path(name)), f.startWALWriter(b.path(name))
		f.request(first)
		f.request(second)
		writers[name] = []*walWriter{first, second}
	}
	commits := 0
	for name, pair := range writers {
		keys := f.finishWAL(pair...)
		f.expectCommits(b.path(name), keys)
		commits += len(keys)
	}
	if commits == 0 {
		f.Error("neither host has ever committed")
	}
}
