package ark

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/test/testenv"
)

// TestManyFiles measures a cluster for each of some numbers of files.
func TestManyFiles(t *testing.T) {
	need(t)
	testenv.Long(t)
	list := os.Getenv("GOPHERWOOD_E2E_FILES")
	if list == "" {
		t.Parallel()
	}
	var sizes []int
	for word := range strings.FieldsSeq(cmp.Or(list, shortSizes)) {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 || len(sizes) > 0 && n <= sizes[len(sizes)-1] {
			t.Fatalf("GOPHERWOOD_E2E_FILES=%s: want ascending numbers of files", list)
		}
		sizes = append(sizes, n)
	}
	root, err := filepath.Abs(cmp.Or(os.Getenv("GOPHERWOOD_E2E_KEEP"), t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range sizes {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			large, limit := min(n, largeEntries), phaseLimit
			if list == "" {
				large, limit = shortEntries, stepLimit
			}
			p := startPopulation(t, filepath.Join(root, fmt.Sprint(n)), manifest{Size: n, Large: large}, limit)
			m := &measurement{population: p, short: list == ""}
			m.run(i == len(sizes)-1)
		})
	}
}

func (m *measurement) run(last bool) {
	m.populate()
	m.diskUsage()
	m.restartKilled()
	m.restartFollower()
	m.fsck()
	m.backup()
	m.automaticBackups()
	m.catchUp()
	m.Run("mount", m.list)
	m.restartTerminated() // last, because it adds many files
	if last {
		m.removeLarge()
	}
}

// measurement has a method for each phase of TestManyFiles.
type measurement struct {
	*population
	short bool // other tests run meanwhile
}

// row prints one figure.
func (m *measurement) row(what, format string, args ...any) {
	m.Helper()
	m.Logf("FIGURE | %8d | %-40s | %s", m.Files, what, fmt.Sprintf(format, args...))
}

func (m *measurement) populate() {
	m.memory("load")
	m.resetPeaks()
	began := time.Now()
	created := m.complete()
	m.row("populate", "%d files with data in %s, %.0f per second", created, since(began), float64(created)/time.Since(began).Seconds())
	m.memory("populate")
	m.awaitReady()
}

func (m *measurement) diskUsage() {
	s := m.Servers[0]
	names, chunks := int64(m.status().Files), m.total(m.Servers[:1], "ark_disk_chunks")
	for _, d := range []struct {
		parent, name, unit string
		count              int64
	}{
		{dataDir(s), "master", "file", names}, {dataDir(s), "master/database", "file", names},
		{diskDir(s), "table", "chunk", chunks}, {diskDir(s), "table/database", "chunk", chunks},
	} {
		if _, err := os.Stat(filepath.Join(d.parent, d.name)); err != nil && strings.HasSuffix(d.name, "database") {
			continue
		}
		n, err := allocatedBytes(filepath.Join(d.parent, d.name))
		m.must(err)
		m.row("on disk: "+d.name, "%s, %d bytes for each of %d %ss", size(n), n/max(d.count, 1), d.count, d.unit)
	}
}

// restartKilled also measures lookups, which need a restart for a cold cache.
func (m *measurement) restartKilled() {
	last := make([]string, rateInFlight)
	m.must(inParallel(m.Context(), len(last), 0, len(last), func(ctx context.Context, i int) error {
		last[i] = extraPath()
		return m.clients[0].WriteFile(ctx, last[i], contents(last[i]))
	}))
	m.KillAll()
	cache := m.startAll("SIGKILL")
	lookup := func(ctx context.Context) error {
		_, err := m.core.Ask(ctx, &wire.Query{Path: m.path(rand.IntN(m.Files))})
		return err
	}
	m.rate("lookups, "+cache, lookup)
	m.rate("lookups, warm cache", lookup)
	m.memory("restart and lookups")
	for _, name := range last {
		m.must(m.verify(m.Context(), name, contents(name)))
	}
	m.verifySample()
	m.awaitReady()
}

// restartTerminated also measures creates.
func (m *measurement) restartTerminated() {
	began := time.Now()
	m.terminate(m.Servers...)
	m.row("SIGTERM: all have exited", "%s", since(began))
	cache := m.startAll("SIGTERM")
	m.rate("creates, "+cache, func(ctx context.Context) error {
		_, err := m.core.Do(ctx, createCommand(m.dirs[rand.IntN(len(m.dirs))], extraName()))
		return err
	})
	m.memory("restart and creates")
	m.verifySample()
	m.awaitReady()
}

// startAll starts the servers, and times a new client's first read. It returns the state of the page cache.
func (m *measurement) startAll(after string) (cache string) {
	cache = m.dropPageCache()
	name, began := m.path(m.randomWithData()), time.Now()
	for _, s := range m.Servers {
		m.must(s.Start())
	}
	c := m.connect()
	defer c.Close()
	var found *wire.QueryResult
	m.await("the first lookup", func(ctx context.Context) (err error) {
		if found, err = c.Ask(ctx, &wire.Query{Path: name}); ctx.Err() == nil {
			m.must(err) // only a timeout is retried
		}
		return err
	})
	m.row(after+": first lookup, "+cache, "%s", since(began))
	file, got := c.Reader(found.Attr), make([]byte, found.Attr.Length)
	defer file.Release()
	m.must(file.Read(m.Context(), 0, 0, got), sameBytes(got, contents(name)))
	m.row(after+": first read, "+cache, "%s", since(began))
	return cache
}

// rate repeats an operation, with rateInFlight at a time.
func (m *measurement) rate(what string, do func(context.Context) error) {
	m.Helper()
	limit := rateTime
	if m.short {
		limit = shortRateTime
	}
	m.followLeader()
	var done atomic.Int64
	began := time.Now()
	m.must(inParallel(m.Context(), rateInFlight, 0, rateInFlight, func(ctx context.Context, _ int) (err error) {
		for ; err == nil && time.Since(began) < limit; done.Add(1) {
			err = do(ctx)
		}
		return err
	}))
	m.row(what, "%.0f per second", float64(done.Load())/time.Since(began).Seconds())
}

func (m *measurement) restartFollower() {
	_, s := m.roles()
	s.Kill()
	cache, name := m.dropPageCache(), m.path(m.randomWithData())
	link := wire.NewLink(s.Addr(), &wire.Dialer{}) // a client would turn to another server
	defer link.Close()
	began, found := time.Now(), &wire.QueryResult{}
	m.must(s.Start())
	m.await("the follower answers", func(ctx context.Context) error {
		_, err := link.Call(ctx, wire.KindQuery, &wire.Query{Path: name, POSIX: true}, nil, found, nil)
		return err
	})
	m.row("killed follower: query, "+cache, "%s", since(began))
	if found.Error != 0 || found.Attr.Length != int64(len(contents(name))) {
		m.Errorf("server %d describes %s as %+v", s.ID, name, found)
	}
	m.awaitReady()
	m.verifySample()
}

func (m *measurement) fsck() {
	m.await("all chains are whole", func(ctx context.Context) error { return errorUnless(whole(ctx, m.clients[0])) })
	m.resetPeaks()
	began := time.Now()
	out := m.program("ark", "fsck", "--json", "--servers", m.Connect())
	var got ark.CheckSummary
	m.must(json.Unmarshal(out, &got))
	m.row("fsck", "%s for %d files and %d chunk replicas", since(began), got.CheckedFiles, got.CheckedChunks)
	m.memory("fsck")
	if got.AffectedFiles+got.AbsentReplicas+got.RepairedChunks+got.OrphanedChunks+got.QuarantinedChunks > 0 ||
		got.CheckedChunks < int64(m.Files/dataEvery*maxMasters) {
		m.Errorf("fsck has found something, or missed chunks: %s", out)
	}
}

func (m *measurement) backup() {
	_, s := m.roles()
	name := filepath.Join(m.TempDir(), "backup")
	m.resetPeaks()
	began := time.Now()
	address := strings.TrimPrefix(s.AdminURL(), "http://")
	m.program("cluster", "backup", name, "--admin", address, "--timeout", m.limit.String())
	info, err := os.Stat(name)
	m.must(err)
	m.row("backup", "%s, %s, from server %d", since(began), size(info.Size()), s.ID)
	m.memory("backup")
	m.must(os.Remove(name))
}

// automaticBackups changes the namespace steadily, and measures how old the backup gets in two rounds.
func (m *measurement) automaticBackups() {
	if m.short {
		return
	}
	c, last := m.dial(), m.status().Backup.Time
	var oldest time.Duration
	for rounds, end := 0, time.Now().Add(m.limit); rounds < 3; time.Sleep(time.Second) {
		m.must(c.Mkdir(m.Context(), "/changed", 0o755), c.Remove(m.Context(), "/changed"))
		b := m.status().Backup
		if rounds > 0 {
			oldest = max(oldest, time.Duration(b.AgeMs)*time.Millisecond)
		}
		if !b.Time.Equal(last) {
			rounds, last = rounds+1, b.Time
		}
		if time.Now().After(end) || b.Problem != "" {
			m.Fatalf("after %d backups: %+v", rounds, b)
		}
	}
	m.row("automatic backup", "at most %.0f s old", oldest.Seconds())
}

// catchUp deletes a follower's metadata, and waits until it has a copy again.
func (m *measurement) catchUp() {
	leader, s := m.roles()
	before, err := raftStatus(m.Context(), leader)
	m.must(err)
	m.resetPeaks()
	m.terminate(s)
	m.must(os.RemoveAll(filepath.Join(dataDir(s), "master")))
	writes := m.whileWriting(func() {
		began := time.Now()
		m.must(s.Start())
		m.await("the wiped server catches up", func(ctx context.Context) error { return caughtUp(ctx, s, leader) })
		m.row("wiped server: a voter that has caught up", "%s, server %d", since(began), s.ID)
	})
	m.row("wiped server: longest write", "%s", writes)
	m.memory("wiped server")
	for _, s := range m.Servers {
		after, err := raftStatus(m.Context(), s)
		if m.must(err); after.Term != before.Term || after.Leader != before.Leader {
			m.Errorf("server %d has leader %d in term %d; before the catch-up, server %d led in term %d",
				s.ID, after.Leader, after.Term, before.Leader, before.Term)
		}
	}
	m.awaitReady()
	m.verifySample()
}

func (m *measurement) list(t *testing.T) {
	needFUSE(t)
	f := m.in(t)
	mounted := f.mount()
	began := time.Now()
	listing := f.tool("ls", "-U", mounted.path(largeDir))
	took := since(began)
	peak, err := mounted.PeakBytes()
	f.must(err, checkListing(listing, m.Large))
	m.row("ls -U through a mount", "%s for %d names; the mount's peak memory is %s", took, strings.Count(listing, "\n")+1, size(peak))
}

func (m *measurement) removeLarge() {
	m.must(os.Remove(m.manifestPath())) // a later run has to start over
	m.resetPeaks()
	m.program("ark", "config", "--trash", "off", "--servers", m.Connect())
	writes := m.whileWriting(func() {
		began := time.Now()
		m.program("ark", "rm", "-r", largeDir, "--servers", m.Connect(), "--timeout", m.limit.String())
		m.row("rm -r: the command", "%s", since(began))
		m.awaitCollected()
	})
	m.row("rm -r: longest write", "%s", writes)
	m.memory("rm -r")
	if _, err := m.clients[0].Stat(m.Context(), largeDir); !errors.Is(err, os.ErrNotExist) {
		m.Errorf("%s after its removal: %v", largeDir, err)
	}
}

// awaitCollected reports the time of garbage collection, or its progress.
func (m *measurement) awaitCollected() {
	began, first := time.Now(), m.status()
	for now := first; !collected(now); now = m.status() {
		if time.Since(began) > collectLimit {
			m.row("rm -r: garbage collection", "unfinished after %s: about %d of %d files", since(began), first.Files-now.Files, m.Large)
			return
		}
		time.Sleep(collectPoll)
	}
	m.row("rm -r: garbage collection", "%s for %d files", since(began), m.Large)
}

func collected(s *ark.Status) bool { return s.Removed+s.Deferred == 0 }

// whileWriting runs a phase under a light load of verified writes, and describes the longest.
func (m *measurement) whileWriting(phase func()) string {
	var stop atomic.Bool
	defer stop.Store(true)
	var longest time.Duration
	var names []string
	failed := make(chan error, 1)
	go func() {
		var err error
		for ; err == nil && (len(names) == 0 || !stop.Load()); time.Sleep(m.writePause()) {
			name, began := extraPath(), time.Now()
			err = m.clients[0].WriteFile(m.Context(), name, contents(name))
			longest, names = max(longest, time.Since(began)), append(names, name)
		}
		failed <- err
	}()
	phase()
	stop.Store(true)
	m.must(<-failed)
	m.must(inParallel(m.Context(), rateInFlight, 0, len(names), func(ctx context.Context, i int) error {
		return m.verify(ctx, names[i], contents(names[i]))
	}))
	return fmt.Sprintf("%d ms, of %d writes", longest.Milliseconds(), len(names))
}

func (m *measurement) writePause() time.Duration {
	if m.short {
		return collectPoll
	}
	return lightPause
}

// terminate stops servers at the same time. Unlike Server.Terminate, it allows for a long shutdown.
func (m *measurement) terminate(servers ...*ensemble.Server) {
	for _, s := range servers {
		m.must(s.Signal(syscall.SIGTERM))
	}
	for _, s := range servers {
		select {
		case <-s.Ended():
		case <-time.After(m.limit):
			m.must(s.Signal(syscall.SIGQUIT)) // for the stacks
			<-s.Ended()
			m.Fatalf("server %d has not ended within %v of SIGTERM:\n%s", s.ID, m.limit, s.LogTail())
		}
		if s.ExitCode() != 0 {
			m.Errorf("server %d has exited with code %d after SIGTERM:\n%s", s.ID, s.ExitCode(), s.LogTail())
		}
	}
}

// program runs a command that has to succeed, and returns its standard output.
func (m *measurement) program(args ...string) []byte {
	m.Helper()
	path, err := ensemble.Binary(ensemble.Gopherwood)
	m.must(err)
	ctx, cancel := context.WithTimeout(m.Context(), m.limit)
	defer cancel()
	var stderr strings.Builder
	c := tool(ctx, path, args...)
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		m.Fatalf("gopherwood %s: %v\n%s%s", strings.Join(args, " "), err, out[:min(len(out), toolTail)], &stderr)
	}
	return out
}
