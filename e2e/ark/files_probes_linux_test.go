package ark

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/replica/admin"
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
	// A wiped server has a new Raft ID, and the old one is a voter until it is replaced.
	votes := slices.ContainsFunc(want.Members, func(m admin.Member) bool { return m.RaftID == got.RaftID && m.Kind == "voter" })
	return errorUnless(votes && !want.Joint && !got.Restoring && got.Applied >= want.Commit, fmt.Sprintf("%+v", got))
}

func raftStatus(ctx context.Context, s *ensemble.Server) (status admin.Status, err error) {
	body, err := adminGet(ctx, s, admin.Prefix+"status")
	if err == nil {
		err = json.Unmarshal(body, &status)
	}
	return status, err
}

func adminGet(ctx context.Context, s *ensemble.Server, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.AdminURL()+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s of server %d: %s: %s", path, s.ID, resp.Status, body)
	}
	return body, err
}

func errorUnless(ok bool, why string) error {
	if ok {
		return nil
	}
	return errors.New(why)
}

func since(t time.Time) string { return fmt.Sprintf("%.2f s", time.Since(t).Seconds()) }
