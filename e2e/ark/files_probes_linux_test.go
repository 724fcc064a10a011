package ark

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// resetPeaks sets the servers' peak memory to their current one.
func (m *measurement) resetPeaks() {
	for _, s := range m.Servers {
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.Pid()), []byte("5"), 0); err != nil {
			m.Logf("the next peak includes earlier phases: %v", err)
		}
	}
}

// memory prints the resident memory of each server: now, and its peak since its start or resetPeaks.
func (m *measurement) memory(phase string) {
	m.Helper()
	var now, peaks []string
	for _, s := range m.Servers {
		resident, err := s.ResidentBytes()
		m.must(err)
		peak, err := s.PeakBytes()
		m.must(err)
		now, peaks = append(now, fmt.Sprint(resident>>20)), append(peaks, fmt.Sprint(peak>>20))
	}
	m.row(phase+": memory", "%s MiB, peak %s MiB; server %d leads", strings.Join(now, " / "), strings.Join(peaks, " / "), m.status().Leader)
}

// dropPageCache drops the machine's page cache if it may, and returns a label for the figures that follow.
func (m *measurement) dropPageCache() string {
	if m.short { // it would slow down the other tests
		return "page cache kept"
	}
	syscall.Sync() // dirty pages are not dropped
	if err := os.WriteFile("/proc/sys/vm/drop_caches", []byte("3"), 0); err != nil {
		m.Logf("the page cache is not dropped: %v", err)
		return "page cache kept"
	}
	return "cold cache"
}

// allocatedBytes is like du, for a directory that is in use.
func allocatedBytes(dir string) (n int64, err error) {
	err = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			n += info.Sys().(*syscall.Stat_t).Blocks * 512
		} else if path != dir && errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return n, err
}

// caughtUp returns nil if s is a voter, and has applied what another server had committed just before.
func caughtUp(ctx context.Context, s, other *ensemble.Server) error {
	want, err := raftStatus(ctx, other)
	if err != nil {
		return err
	}
	time.Sleep(lookEvery) // a follower learns of a commit later
	got, err := raftStatus(ctx, s)
	if err != nil {
		return err
	}
	return errorUnless(votes(want, got.RaftID) && !got.Restoring && got.Applied >= want.Commit, fmt.Sprintf("%+v", got))
}

func errorUnless(ok bool, why string) error {
	if ok {
		return nil
	}
	return errors.New(why)
}

func since(t time.Time) string { return fmt.Sprintf("%.2f s", time.Since(t).Seconds()) }
