package migrate

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

// TestMove takes directories from ZooKeepers of every version, compares what Gopherwood shows after an import with what
// the ZooKeeper itself shows after a restart, and the way back.
func TestMove(t *testing.T) {
	need(t)
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			all := take(t, version, someNodes)
			for _, way := range ways {
				t.Run("import "+way, func(t *testing.T) {
					testImport(t, version, all[way], restarted(t, version, all[way]))
				})
			}
			t.Run("import ensemble", func(t *testing.T) {
				from := takeEnsemble(t, version, someNodes)
				testImport(t, version, from, restarted(t, version, from))
			})
			for _, servers := range []int{1, 3} {
				t.Run(fmt.Sprintf("export for %d", servers), func(t *testing.T) {
					testExport(t, version, all["killed"], servers)
				})
			}
		})
	}
}

// testImport moves directories in and compares what is to be seen there with what their ZooKeeper showed.
func testImport(t *testing.T, version string, from taken, theirs state) {
	e := moveIn(t, ourOptions(1), from.dirs...)
	digest, err := snapshotDigest(moveOut(t, e, version), version)
	if err != nil {
		t.Error(err)
	}
	if err := e.StartAll(); err != nil {
		t.Fatal(err)
	}
	ours, err := readState(t.Context(), e.Connect())
	if err != nil {
		t.Fatal(err)
	}
	ours.Digest = digest
	report(t, compareStates(theirs, ours))
	if err := goOn(t.Context(), e.Connect(), from.sessions); err != nil {
		t.Error(err)
	}
}

// testExport moves a directory in, has clients work, and moves all out again.
func testExport(t *testing.T, version string, from taken, servers int) {
	e := moveIn(t, ourOptions(servers), from.dirs...)
	if err := e.StartAll(); err != nil {
		t.Fatal(err)
	}
	sessions := append(worked(t, e, version), from.sessions...)
	if err := e.CatchUp(); err != nil {
		t.Fatal(err)
	}
	ours, err := readState(t.Context(), e.Servers[0].Addr())
	if err != nil {
		t.Fatal(err)
	}
	back := moveBack(t, options(version, servers), moveOut(t, e, version))
	if err := back.StartAll(); err != nil {
		t.Fatal(err)
	}
	leader, err := back.Leader()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range back.Servers {
		theirs, err := readState(t.Context(), s.Addr())
		if err != nil {
			t.Fatal(err)
		}
		if s != leader {
			theirs.Sessions = ours.Sessions // a follower's list has others, too
		}
		report(t, compareStates(ours, theirs))
		if err := digestMismatches(s); err != nil {
			t.Error(err)
		}
	}
	if err := goOn(t.Context(), back.Connect(), sessions); err != nil {
		t.Error(err)
	}
}

// digestMismatches says whether a ZooKeeper has found a state that is not what its digest says; none before 3.6 looks.
func digestMismatches(s *ensemble.Server) error { return digestMismatchesBeyond(s, 0) }

// digestMismatchesBeyond is digestMismatches for a server that had already counted some.
func digestMismatchesBeyond(s *ensemble.Server, known int) error {
	n, err := countDigestMismatches(s)
	if err == nil && n > known {
		return fmt.Errorf("server %d has found %d wrong digests", s.ID, n-known)
	}
	return err
}

func countDigestMismatches(s *ensemble.Server) (int, error) {
	answer, err := ensemble.Word(s.Addr(), "mntr")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(answer) {
		if n, ok := strings.CutPrefix(line, "zk_digest_mismatches_count\t"); ok {
			return strconv.Atoi(strings.TrimSpace(n))
		}
	}
	return 0, nil
}

// report fails the test with the first differences.
func report(t *testing.T, differences []string) {
	t.Helper()
	const shown = 20
	for i, d := range differences {
		if i == shown {
			t.Errorf("and %d more", len(differences)-shown)
			return
		}
		t.Error(d)
	}
}
