package ark

import (
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/ark/common/topology"
)

// TestMountUpgrade upgrades the servers under a mount of 0.5.0 that defers its changes, and so holds delegations.
// Its files then get a snapshot.
func TestMountUpgrade(t *testing.T) {
	needFUSE(t)
	f := newFleet(t, 3)
	for _, s := range f.Servers {
		f.must(s.Use(ensemble.Released))
	}
	f.start()
	old := f.newMount("--defer-changes")
	f.must(old.Use(ensemble.Released), old.Start())
	f.superviseMount(old)
	attempt := 0
	f.until("the release defers a removal", func() (bool, string) { // a slow machine may let the delegation expire
		attempt++
		dir := fmt.Sprint("before", attempt)
		f.busyDir(old, dir)
		return f.defersRemoval(old.path(dir, "0")), ""
	})

	f.writeVersioned(old)
	f.busyDir(old, "churn")
	churn := f.begin("python3", "testdata/churn.py", old.path("churn"))
	f.upgradeUnder(churn)
	f.must(churn.input.Close())
	_, total, _ := strings.Cut(f.result(churn), "total ")
	rounds, err := strconv.Atoi(total)
	f.must(err)

	if f.defersRemoval(old.path("churn/0")) {
		t.Error("the old mount has kept its delegation")
	}
	f.busyDir(old, "after")
	if f.defersRemoval(old.path("after/0")) {
		t.Error("the old mount has got a new delegation")
	}
	f.snapshotUnder(old)
	f.must(old.Terminate())
	if old.ExitCode() != 0 {
		t.Errorf("the old mount exited with code %d:\n%s", old.ExitCode(), old.LogTail())
	}
	f.expectChurned(f.mount("--defer-changes"), rounds)
	f.expectChurned(f.mount("-o", "defer_changes,dirsync"), rounds)
}

// defersRemoval removes a file, and reports whether that has returned without the servers.
func (f *fleet) defersRemoval(path string) bool {
	f.Helper()
	f.must(statAll(path))
	return f.returnsWithoutServers(func() error { return syscall.Unlink(path) })
}

// upgradeUnder restarts one server after the other with this version. The job makes progress after each step.
func (f *fleet) upgradeUnder(churn *job) {
	f.Helper()
	awaitProgress := func() {
		f.awaitOutput(churn, fmt.Sprintf("round %d.", strings.Count(churn.said(), "round")+10))
	}
	c := f.dial()
	for _, s := range f.Servers {
		awaitProgress()
		f.must(s.Terminate(), s.Use(ensemble.Gopherwood), s.Start())
		f.awaitHTTP(s, "/readyz", http.StatusOK)
		f.until("all chains are whole", func() (bool, string) { return whole(f.Context(), c) })
	}
	f.awaitStatus(c, "the level rises", func(s *ark.Status) bool { return s.FeatureLevel == int(topology.MaxLevel) })
	awaitProgress()
}

// expectChurned checks what churn.py has left, beside two files of busyDir.
func (f *fleet) expectChurned(m *mount, rounds int) {
	f.Helper()
	entries, err := os.ReadDir(m.path("churn"))
	f.must(err)
	if len(entries) != rounds+2 {
		f.Errorf("the directory has %d files, want %d: %v", len(entries), rounds+2, entries)
	}
	for round := range rounds {
		f.expect(m.path("churn", fmt.Sprint("kept", round)), []byte(strconv.Itoa(round)))
	}
}
