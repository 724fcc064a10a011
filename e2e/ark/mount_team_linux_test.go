package ark

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/test/testenv"
)

const (
	datasetDirs = 50
	teamUser    = 1234
	metricsAt   = "127.0.0.1:9409"
)

// TestMountTeam checks the trash, quotas and eviction with the commands and real mounts.
func TestMountTeam(t *testing.T) {
	needFUSE(t)
	testenv.Long(t)
	f := newFleet(t, 3)
	f.start()
	a, b := f.mount("--allow-other"), f.mount()
	for _, part := range []struct {
		name string
		run  func(f *fleet, s *shell, a, b *mount)
	}{{"Trash", restoreDataset}, {"Quota", subdirWithQuota}, {"Evict", evictMount}} {
		t.Run(part.name, func(t *testing.T) { part.run(f.in(t), newShell(t, "GOPHERWOOD_ARK="+f.Connect()), a, b) })
	}
}

func (s *shell) decode(out string, v any) {
	s.Helper()
	if err := json.NewDecoder(strings.NewReader(out)).Decode(v); err != nil {
		s.Fatal(err, out)
	}
}

func sampleName(i int) string { return fmt.Sprintf("/data/%d/%d", i%datasetDirs, i) }

// sampleData is in a chunk for one file in twenty.
func sampleData(i int) []byte {
	if i%20 == 0 {
		return pattern(uint64(i), namespace.MaxInline+8)
	}
	return pattern(uint64(i), 8+i%100*8)
}

// eachSample calls do for 0 to n-1 on eight threads.
func (f *fleet) eachSample(n int, do func(i int) error) {
	f.Helper()
	var g errgroup.Group
	g.SetLimit(8)
	for dir := range datasetDirs {
		g.Go(func() (err error) {
			for i := dir; i < n && err == nil; i += datasetDirs {
				err = do(i)
			}
			return err
		})
	}
	f.must(g.Wait())
}

// restoreDataset finds out who has removed a dataset, and restores it while a job makes some of its files again.
func restoreDataset(f *fleet, s *shell, a, b *mount) {
	n := mountSize(f.T, "TRASHED", 500, 100_000)
	f.eachSample(min(n, datasetDirs), func(i int) error { return os.MkdirAll(a.path(sampleName(i), ".."), 0o755) })
	f.tool("chmod", "-R", "0777", a.dir)
	f.eachSample(n, func(i int) error { return os.WriteFile(a.path(sampleName(i)), sampleData(i), 0o644) })
	inside := f.open(a.path("data/1"), os.O_RDONLY) // like a shell's working directory
	rm := tool(f.Context(), "rm", "-rf", a.path("data"))
	rm.SysProcAttr.Credential = &syscall.Credential{Uid: teamUser, Gid: teamUser}
	began := time.Now()
	f.must(rm.Run())
	removed := since(began)

	var list struct{ Removals []ark.Removal }
	s.decode(s.ok("trash", "list", "--json"), &list)
	if r := list.Removals; len(r) != 1 || r[0].Path != "/data" || r[0].Files != int64(n+datasetDirs+1) || *r[0].Process != (ark.Process{UID: teamUser, PID: uint32(rm.Process.Pid), Program: "rm"}) {
		f.Fatalf("%+v", r)
	}

	taken := make(map[string]bool)
	recreate := func(i int) error {
		err := os.MkdirAll(b.path(sampleName(i), ".."), 0o755)
		if err == nil {
			err = os.Link(b.path("job"), b.path(sampleName(i)))
		}
		if taken[sampleName(i)] = err == nil; errors.Is(err, os.ErrExist) {
			return nil
		}
		return err
	}
	f.must(os.WriteFile(b.path("job"), []byte("new"), 0o644), recreate(0))
	var job errgroup.Group
	job.Go(func() (err error) {
		for i := 1; i < n && err == nil; i += 97 {
			err = recreate(i)
		}
		return err
	})
	began = time.Now()
	out, code := s.run("trash", "restore", "/data", "--json")
	restored := since(began)
	var report ark.RestoreReport
	s.decode(out, &report)
	f.must(job.Wait())
	named := slices.DeleteFunc(report.Conflicts, func(c ark.Conflict) bool { return c.Reason == "attributes" })
	count := 0
	for name, byJob := range taken {
		if byJob != slices.Contains(named, ark.Conflict{Path: name, Reason: "exists"}) {
			f.Errorf("%s: made by the job: %v, but the conflicts say otherwise", name, byJob)
		} else if byJob {
			count++
		}
	}
	if code != 4 || len(named) != count {
		f.Errorf("exit code %d, and %d conflicts for %d files of the job", code, len(named), count)
	}

	s.ok("trash", "restore", "/data", "--removal", report.Removal, "--into", "/conflicts")
	f.eachSample(n, func(i int) error {
		name := sampleName(i)
		if taken[name] {
			f.expect(a.path(name), []byte("new"))
			name = strings.Replace(name, "/data", "/conflicts", 1)
		}
		got, err := os.ReadFile(a.path(name))
		return errors.Join(err, sameBytes(got, sampleData(i)))
	})
	f.must(inside.Close())
	f.expectHealthy(f.dial())
	f.Logf("FIGURE %d files were removed in %s and restored in %s, with %d conflicts; all contents are right", n, removed, restored, count)
}

func subdirWithQuota(f *fleet, s *shell, a, _ *mount) {
	const limit = 10 << 20
	s.ok("mkdir", "/projects/p")
	s.ok("quota", "/projects/p", "--bytes", "10MiB", "--files", "3")
	s.refused(3, "/projects/none", "mount", s.dir+"/m", "--subdir", "/projects/none")
	m := f.mount("-o", "subdir=/projects/p,metrics_address="+metricsAt)
	f.must(os.Mkdir(m.path("d"), 0o755), os.WriteFile(m.path("d/small"), []byte("text"), 0o644), os.Rename(m.path("d/small"), m.path("small")))
	f.expect(a.path("projects/p/small"), []byte("text"))

	file, written := f.open(m.path("large"), os.O_WRONLY|os.O_CREATE), 0
	var err error
	for n := 0; err == nil && written < 2*limit; written += n {
		n, err = file.Write(pattern(1, 1<<20))
	}
	if f.must(file.Close()); !errors.Is(err, unix.EDQUOT) || written > limit || written < limit-2<<20 {
		f.Errorf("%v after %d bytes", err, written)
	}
	if err := os.Symlink("small", m.path("fourth")); !errors.Is(err, unix.EDQUOT) {
		f.Errorf("a fourth name: %v", err)
	}
	f.until("df shows the quota", func() (bool, string) {
		var st unix.Statfs_t
		f.must(unix.Statfs(m.dir, &st))
		return st.Blocks*uint64(st.Bsize) == limit && int(st.Bavail) == (limit-written-4)/int(st.Bsize) && st.Files == 3 && st.Ffree == 0, fmt.Sprintf("%+v", st)
	})
	f.checkMetrics(fmt.Sprintf(`ark_quota_used_bytes{path="/projects/p"} %s`, strings.ReplaceAll(fmt.Sprint(float64(written+4)), "+", `\+`)))

	resp, err := http.Get("http://" + metricsAt + "/metrics")
	f.must(err)
	metrics, err := io.ReadAll(resp.Body)
	if f.must(err, resp.Body.Close()); !strings.Contains(string(metrics), `ark_mount_requests_total{op="rename"} 1`) || !strings.Contains(string(metrics), `ark_mount_errors_total{errno="EDQUOT"}`) {
		f.Errorf("%s", metrics[:bytes.Index(metrics, []byte("# HELP go_"))])
	}
}

func evictMount(f *fleet, s *shell, _, b *mount) {
	victim := f.mount()
	victim.mayFail = true
	held := f.open(victim.path("locked"), os.O_RDWR|os.O_CREATE)
	f.must(unix.Flock(int(held.Fd()), unix.LOCK_EX))
	var all []ark.Session
	s.decode(s.ok("clients", "--json"), &all)
	i := slices.IndexFunc(all, func(one ark.Session) bool { return one.Purpose == "mount "+victim.dir })
	if i < 0 || all[i].Locks != 1 {
		f.Fatalf("%+v", all)
	}
	id := fmt.Sprint(all[i].ID)
	if out := s.ok("clients", id); !strings.Contains(out, "exclusive flock") || !strings.Contains(out, "/locked") {
		f.Error(out)
	}
	if page := f.awaitHTTP(f.Servers[0], "/ui/", http.StatusOK); !strings.Contains(page, victim.dir) {
		f.Error("the status page does not list the mount")
	}
	if out := s.ok("evict", id, "--dry-run"); !strings.Contains(out, "exclusive flock") {
		f.Error(out)
	}
	s.ok("evict", id)
	// The mount learns that the length needs a recovery, which it may no longer do, unless it knows of its
	// eviction already.
	if err := statAll(held.Name()); !errors.Is(err, unix.EIO) {
		f.must(err)
	}
	f.must(unix.Flock(int(f.open(b.path("locked"), os.O_RDWR).Fd()), unix.LOCK_EX|unix.LOCK_NB))
	_, err := held.WriteString("late")
	if err = errors.Join(err, held.Close()); !errors.Is(err, unix.EIO) || !errors.Is(os.Mkdir(victim.path("again"), 0o755), unix.EIO) {
		f.Errorf("the evicted mount can still make changes: %v", err)
	}
	f.expect(b.path("locked"), nil)
	s.refused(3, "there is no client", "evict", id)
}
