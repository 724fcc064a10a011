package ark

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/ark"
)

// TestMountMemory has many writers and readers move more data than the mount may hold.
func TestMountMemory(t *testing.T) {
	needAllMountTests(t)
	f := newFleet(t, 3)
	f.start()
	each := max(1, mountSize(t, "MIB", 128, 1024)/memoryJobs)
	jobs := func(name, rw, block string) []string {
		return strings.Fields(fmt.Sprintf("--name=%s --rw=%s --bs=%s --size=%dM --numjobs=%d --end_fsync=1 --fallocate=none",
			name, rw, block, each, memoryJobs))
	}
	for _, limit := range []int64{64 << 20, 512 << 20} {
		t.Run(fmt.Sprintf("%dMiB", limit>>20), func(t *testing.T) {
			f := f.in(t)
			m := f.mount("--memory", fmt.Sprintf("%dMiB", limit>>20))
			dir := []string{"--directory=" + m.dir, "--group_reporting"}
			f.tool("fio", slices.Concat(dir, jobs("old", "write", "1M"))...)
			f.tool("fio", slices.Concat(dir, jobs("old", "read", "1M"), jobs("new", "write", "1M"))...)
			f.tool("fio", slices.Concat(dir, jobs("old", "randread", "128k"), jobs("new", "randwrite", "128k"))...)
			peak, err := m.PeakBytes()
			f.must(err)
			t.Logf("FIGURE with --memory %s, %d writers and %[2]d readers: peak RSS %s", size(limit), memoryJobs, size(peak))
			if peak > limit {
				t.Errorf("the mount exceeded its limit by %s", size(peak-limit))
			}
		})
	}
}

// TestMountListing lists one directory with a tenth of the files and with all of them, each time through a new mount.
func TestMountListing(t *testing.T) {
	needAllMountTests(t)
	f := newFleet(t, 3)
	f.start()
	c, files, created := f.dial(), mountSize(t, "FILES", 5000, 1_000_000), 0
	f.must(c.Mkdir(t.Context(), "/many", 0o755))
	for _, n := range []int{files / 10, files} {
		began := time.Now()
		f.createEmpty(c, created, n)
		t.Logf("FIGURE created %d files in %.1f s", n-created, time.Since(began).Seconds())
		created = n
		for _, flags := range []string{"-U", "-Ul"} {
			m := f.mount()
			idle, err := m.ResidentBytes()
			f.must(err)
			began := time.Now()
			listing := f.tool("ls", flags, m.path("many"))
			took := time.Since(began)
			peak, err := m.PeakBytes()
			f.must(err, m.Terminate(), checkListing(listing, n))
			t.Logf("FIGURE ls %s of %d files: %.2f s; the mount's RSS went from %s to a peak of %s",
				flags, n, took.Seconds(), size(idle), size(peak))
		}
	}
}

// createEmpty creates the files with the numbers in [from, to).
func (f *fleet) createEmpty(c *ark.Client, from, to int) {
	f.Helper()
	g, ctx := errgroup.WithContext(f.Context())
	g.SetLimit(listingCreators)
	for i := from; i < to && ctx.Err() == nil; i++ {
		g.Go(func() error { return c.WriteFile(ctx, fmt.Sprintf("/many/file-%07d", i), nil) })
	}
	f.must(g.Wait())
}

// checkListing verifies that each of n files is listed once.
func checkListing(listing string, n int) error {
	entries := strings.Split(listing, "file-")[1:]
	numbers := make([]string, len(entries))
	for i, entry := range entries {
		numbers[i], _, _ = strings.Cut(entry, "\n")
	}
	slices.Sort(numbers)
	for i, number := range numbers {
		if number != fmt.Sprintf("%07d", i) {
			return fmt.Errorf("file-%s is listed in the place of file %d", number, i)
		}
	}
	if len(numbers) != n {
		return fmt.Errorf("%d files are listed, want %d", len(numbers), n)
	}
	return nil
}
