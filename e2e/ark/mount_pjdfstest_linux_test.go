package ark

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// pjdfstestDifferences explains each case whose result on the mount differs from ext4's.
var pjdfstestDifferences = map[string]string{
	"link::link_count_max": "the case needs LINK_MAX, which the C library knows for some file systems, but not for FUSE",
}

// pjdfstestResult is the outcome of a case, ok, skipped or FAILED, and what was printed with it.
type pjdfstestResult struct{ outcome, detail string }

// TestMountPjdfstest runs pjdfstest on the mount and on the file system of the temporary directory, which should be
// ext4. It fails for a difference without an explanation, and for an explanation without a difference.
func TestMountPjdfstest(t *testing.T) {
	needAllMountTests(t)
	f := newFleet(t, 3)
	f.start()
	local, m := publicDir(t), f.mount("--allow-other")
	var on unix.Statfs_t
	f.must(unix.Statfs(local, &on))
	if on.Type != unix.EXT4_SUPER_MAGIC {
		t.Fatalf("%s is not on ext4: set TMPDIR to a directory that is, and that all users can reach", local)
	}
	want, got := f.pjdfstest("ext4", local, m.dir), f.pjdfstest("the mount", m.dir, local)
	if len(got) != len(want) {
		t.Errorf("%d cases ran on the mount, %d on ext4", len(got), len(want))
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		why, isExplained := pjdfstestDifferences[name]
		switch differs := got[name].outcome != want[name].outcome; {
		case differs && isExplained:
			t.Logf("%s: %s on the mount, %s on ext4: %s", name, got[name].outcome, want[name].outcome, why)
		case differs:
			t.Errorf("%s: on the mount %v, on ext4 %v", name, got[name], want[name])
		case isExplained:
			t.Errorf("%s no longer differs: remove it from pjdfstestDifferences", name)
		case got[name].outcome != "ok":
			t.Logf("%s: on both %v", name, got[name])
		}
	}
}

// pjdfstest runs all cases in dir. Those that cross file systems use other.
func (f *fleet) pjdfstest(title, dir, other string) map[string]pjdfstestResult {
	f.Helper()
	out, err := runTool(f.Context(), "pjdfstest", "-c", "testdata/pjdfstest.toml", "-p", dir, "-s", other)
	_, summary, isComplete := strings.Cut(out, "\nSummary: ")
	results := make(map[string]pjdfstestResult)
	for _, m := range regexp.MustCompile(`(?m)^(\S+) +(ok|skipped|FAILED)$((?:\n[\t ].*)*)`).FindAllStringSubmatch(out, -1) {
		results[m[1]] = pjdfstestResult{m[2], strings.TrimSpace(m[3])}
	}
	if !isComplete || !strings.Contains(summary, fmt.Sprintf(" %d total", len(results))) { // failed cases are no reason
		f.Fatalf("pjdfstest on %s: found %d results, and the summary %q: %v", title, len(results), summary, err)
	}
	f.Logf("FIGURE pjdfstest on %s: %s", title, strings.SplitN(summary, "\n", 2)[0])
	return results
}
