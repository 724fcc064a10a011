package e2e

import (
	"regexp"
	"testing"
)

// commandSkipped rebuilds the ensemble without one create. No request is known to stop a server, so this one is
// harmless, and its ID comes from a dump instead of an error.
func commandSkipped(t *testing.T, book *runbook) {
	in := newIncident(t, book, target())
	s := in.Servers[0]
	makeLeader(t, in.Servers, s)
	writes := in.load.acknowledged()
	conn := goConnect(t, s.Addr(), nil)
	before, err := clusterCommand(t, in.Servers[:1], "log", "dump", "-n", "1", "--json")
	noError(t, err)
	from := regexp.MustCompile(`"Index":(\d+)`).FindStringSubmatch(before)
	if from == nil {
		t.Fatalf("the dump has no entry:\n%s", before)
	}

	goCreate(t, conn, "/poison", 0)
	zxid := goCreate(t, conn, "/later", 0)
	conn.Close()
	for _, follower := range in.Servers[1:] { // first, so that the leader's log is the longest
		noError(t, follower.Terminate())
	}
	s.Kill()

	run := func(script string) string {
		t.Helper()
		out, err := in.shell(s, script).CombinedOutput()
		if err != nil {
			t.Fatalf("%s%v\n%s", script, err, out)
		}
		return string(out)
	}
	dump := run(`gopherwood cluster log dump --data-dir "$DATA" -n 1000 --from ` + from[1])
	found := regexp.MustCompile(`/poison.*, ID (\S+)`).FindStringSubmatch(dump)
	if found == nil {
		t.Fatalf("the command is not in the dump:\n%s", dump)
	}
	withID := func(at step) string { return in.replace(at, "1042:2:57:9f3a", found[1]) }
	shows(t, "the command", run(withID(stepShowCommand)), "/poison")
	shows(t, "the dry run", run(withID(stepCheckSkip)), "Skipped", found[1], "other results")
	in.do(stepSetAside, in.Servers...)
	run(withID(stepSkip))
	in.do(stepStart, in.Servers...)
	in.untilHealthy(stepDoctor)

	in.load.verifyExpired(in.Servers, writes)
	conn = goConnect(t, in.Servers[2].Addr(), nil)
	for path, want := range map[string]bool{"/poison": false, "/later": true} {
		if exists, _, err := conn.Exists(path); exists != want || err != nil {
			t.Errorf("%s exists: %v, %v", path, exists, err)
		}
	}
	in.createAbove("/recovered", zxid)
}
