package ark

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gopherwood/ark"
)

// startWithFile starts three servers, and puts the local "file" at /early.
func startWithFile(t *testing.T) (*fleet, *shell, string) {
	need(t)
	t.Parallel()
	f := newFleet(t, 3)
	f.start()
	s, data := newShell(t, "GOPHERWOOD_ARK="+f.Connect()), make([]byte, 5<<20)
	fill(data, 1, 1, 0)
	s.write("file", data)
	s.ok("put", "file", "/early")
	return f, s, string(data)
}

// TestMetadataReplacedInTurn follows the manual without a pause: each metadata server loses its directory as soon as
// the previous one is ready.
func TestMetadataReplacedInTurn(t *testing.T) {
	f, s, want := startWithFile(t)
	for _, one := range f.Servers {
		one.Kill()
		f.must(os.RemoveAll(filepath.Join(dataDir(one), "master")), one.Start())
		f.awaitHTTP(one, "/readyz", http.StatusOK)
		got, err := raftStatus(t.Context(), one)
		if f.must(err); !votes(got, got.RaftID) {
			t.Fatalf("server %d is ready, but has no vote: %+v", one.ID, got)
		}
	}
	if s.ok("cat", "/early") != want {
		t.Error("the file differs")
	}
}

// TestMetadataDeletedEverywhere follows the manual after all metadata directories were deleted under running servers.
func TestMetadataDeletedEverywhere(t *testing.T) {
	f, s, want := startWithFile(t)
	master := func(i int) string { return filepath.Join(dataDir(f.Servers[i]), "master") }
	f.must(os.RemoveAll(master(0)), os.RemoveAll(master(1)), os.RemoveAll(master(2)))
	s.ok("put", "file", "/late")
	s.cluster(0, "", "backup", "ark.backup", "--admin", f.Servers[0].AdminURL())
	f.restart(func() {
		f.must(os.RemoveAll(master(0)), os.RemoveAll(master(1)), os.RemoveAll(master(2)))
		s.cluster(0, "", "restore", "ark.backup", "--data-dir", master(0), "--id", "1")
	})
	for _, one := range f.Servers {
		f.awaitHTTP(one, "/readyz", http.StatusOK)
	}
	if s.ok("cat", "/early", "/late") != want+want {
		t.Error("the files differ")
	}
}

// TestPromote: both current disks are lost, the third is promoted, and one of them turns up after all.
func TestPromote(t *testing.T) {
	f, s, want := startWithFile(t)
	c, first := f.dial(), f.Servers[0]
	s.ok("status", "--check")
	f.Servers[2].Kill()
	s.ok("put", "file", "/late\x1b")
	s.prints(11, "fewer than 3 intact replicas", "status", "--check")
	s.cluster(11, "fewer than 3 intact replicas", "doctor", "--admin", first.AdminURL())
	f.awaitStatus(c, "all chains go on with two", func(s *ark.Status) bool { return s.Chains.Fewer == s.Chains.All })

	f.replaceDisks(f.Servers[:2]...)
	f.awaitHTTP(first, "/readyz", http.StatusServiceUnavailable)
	f.checkMetrics("ark_chains_unavailable 24")
	f.checkMetrics(`ark_findings{kind="unavailable",level="error"} 1`)
	s.prints(0, `missing      /late\x1b`, "promote")
	s.prints(11, "unavailable  /early", "fsck")
	s.prints(0, "1 files are affected", "promote", "--apply")
	s.prints(11, "1 files have missing or corrupt data", "status", "--check")
	s.prints(0, "nothing to promote", "promote", "--apply")
	s.refused(1, "part of the file is missing", "cat", "/late\x1b")
	f.until("all chains are whole", func() (bool, string) { return whole(t.Context(), c) })
	f.awaitHTTP(first, "/readyz", http.StatusOK)
	s.prints(11, `missing      /late\x1b`, "fsck")

	first.Kill()
	f.must(os.RemoveAll(diskDir(first)), os.Rename(diskDir(first)+".old", diskDir(first)), first.Start())
	f.awaitStatus(c, "the file comes back from the quarantine", func(s *ark.Status) bool { return s.LastCheck.CheckedFiles == 2 && s.LastCheck.AffectedFiles == 0 })
	if s.ok("cat", "/early", "/late\x1b") != want+want {
		t.Error("the files differ")
	}
}

// checkMetrics looks for a sample, and for every metric that the alert rules use.
func (f *fleet) checkMetrics(sample string) {
	f.Helper()
	var all strings.Builder
	for _, s := range f.Servers {
		all.WriteString(f.awaitHTTP(s, "/metrics", http.StatusOK))
	}
	rules, err := os.ReadFile("../../deploy/ark/alerts.yaml")
	f.must(err)
	for _, want := range append(regexp.MustCompile(`ark_\w+`).FindAllString(string(rules), -1), sample) {
		optional := strings.HasPrefix(want, "ark_tls_") || want == "ark_findings" // a healthy cluster has none
		if !optional && !regexp.MustCompile(`(?m)^`+want+`\b`).MatchString(all.String()) {
			f.Errorf("no server has %s", want)
		}
	}
}

// TestRestore: a file that is newer than the restored backup is neither overwritten nor collected, and can be salvaged.
func TestRestore(t *testing.T) {
	f, s, want := startWithFile(t)
	s.cluster(0, "", "backup", "backup", "--admin", f.Servers[0].AdminURL())
	s.ok("put", "file", "/late")
	f.restart(func() {
		for _, one := range f.Servers {
			f.must(os.RemoveAll(filepath.Join(dataDir(one), "master")))
		}
		s.cluster(0, "", "restore", "backup", "--data-dir", filepath.Join(dataDir(f.Servers[0]), "master"), "--id", "1")
	})
	c := f.dial()
	f.until("all chains are whole", func() (bool, string) { return whole(t.Context(), c) })
	s.write("other", []byte("other"))
	s.ok("put", "other", "/new")
	s.prints(0, "2 orphaned chunks (5.0 MiB) are quarantined", "fsck")
	s.prints(0, "2 chunks were salvaged", "fsck", "--salvage")
	if s.ok("cat", "/early", "/new", "/lost+found/"+strings.TrimSpace(s.ok("ls", "/lost+found"))) != want+"other"+want {
		t.Error("the files differ")
	}
}
