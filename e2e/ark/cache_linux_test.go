package ark

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/internal/platform/test/testenv"
)

const (
	cacheValue = 4 << 20
	cacheKept  = 3 // values
	resultSize = 1 << 20
)

// TestMountCacheBesideResults has a cache write and evict twenty times the capacity of small disks, while the leader is
// killed and a server is lost for good. A few removed results must outlast that, and so must a value that is open.
func TestMountCacheBesideResults(t *testing.T) {
	needFUSE(t)
	testenv.Long(t)
	f := newFleet(t, 4)
	for _, s := range f.Servers {
		f.limitDisk(s)
	}
	f.start()
	c, m := f.dial(), f.mount()
	_, err := c.Admin().Configure(t.Context(), ark.Change{HealAfter: 10 * time.Second})
	f.must(err, os.Mkdir(filepath.Join(m.dir, "kv"), 0o755), os.MkdirAll(filepath.Join(m.dir, "home/results"), 0o755))
	result := make([]byte, resultSize)
	for i := range 6 {
		fill(result, 2, uint64(i+1), 0)
		f.must(os.WriteFile(filepath.Join(m.dir, fmt.Sprint("home/results/", i)), result, 0o644))
	}
	f.must(os.RemoveAll(filepath.Join(m.dir, "home/results")))
	var df unix.Statfs_t
	f.must(unix.Statfs(m.dir, &df))
	capacity := int64(df.Blocks) * df.Frsize

	job := &cacheJob{dir: filepath.Join(m.dir, "kv"), values: int(20 * capacity / cacheValue)}
	var running errgroup.Group
	running.Go(job.run)
	reach := func(share int) {
		for job.written.Load() < int64(job.values*share/20) && !job.ended.Load() {
			time.Sleep(10 * time.Millisecond)
		}
	}
	reach(5)
	job.failovers.Add(1)
	f.killAndRestart(c, 2)
	job.failovers.Add(1)
	reach(10)
	job.failovers.Add(1)
	f.Servers[3].Kill()
	f.awaitStatus(c, "the chains fail over", func(s *ark.Status) bool { return s.Chains.Fewer > 0 })
	job.failovers.Add(1)
	f.must(running.Wait())
	t.Logf("FIGURE %d values of %s on %s; the longest write took %v, and %v in a failover", job.values, size(cacheValue),
		size(capacity), job.longest.Round(time.Millisecond), job.longestInFailover.Round(time.Millisecond))

	f.awaitStatus(c, "the cluster has healed", func(s *ark.Status) bool { return s.Chains.Whole == s.Chains.All })
	report, err := c.Trash().Restore(t.Context(), ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: "/home/results"}})
	if f.must(err); len(report.Conflicts) > 0 {
		t.Fatalf("%+v", report)
	}
	for i := range 6 {
		fill(result, 2, uint64(i+1), 0)
		f.expect(filepath.Join(m.dir, fmt.Sprint("home/results/", i)), result)
	}
}

// cacheJob writes values, and keeps the newest few.
type cacheJob struct {
	dir    string
	values int

	written   atomic.Int64
	ended     atomic.Bool
	failovers atomic.Int64 // odd during one

	longest, longestInFailover time.Duration
}

// run also opens every fiftieth value just before it evicts that, and reads it when it opens the next.
func (j *cacheJob) run() error {
	defer j.ended.Store(true)
	value, name := make([]byte, cacheValue), func(i int) string { return filepath.Join(j.dir, fmt.Sprint(i)) }
	var open *os.File
	for i := range j.values {
		fill(value, 3, uint64(i+1), 0)
		began, before := time.Now(), j.failovers.Load()
		if err := os.WriteFile(name(i), value, 0o644); err != nil {
			return err
		}
		if before%2 == 0 && before == j.failovers.Load() {
			j.longest = max(j.longest, time.Since(began))
		} else {
			j.longestInFailover = max(j.longestInFailover, time.Since(began))
		}
		j.written.Add(1)
		old := i - cacheKept
		if old < 0 {
			continue
		}
		if old%50 == 0 {
			if open != nil {
				data, err := io.ReadAll(open)
				if open.Close(); err != nil || len(data) != cacheValue || differs(data, 3, uint64(old-50+1), 0) >= 0 {
					return fmt.Errorf("an evicted value that was open has %d bytes, or wrong ones: %v", len(data), err)
				}
			}
			var err error
			if open, err = os.Open(name(old)); err != nil {
				return err
			}
		}
		if err := os.Remove(name(old)); err != nil {
			return err
		}
	}
	return open.Close()
}
