package migrate

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/zk"
)

// roundTripsVariable says how many round trips TestRoundTrips makes. Without it the tests of this file are skipped.
const roundTripsVariable = "GOPHERWOOD_MIGRATE_ROUND_TRIPS"

// TestRoundTrips switches a large, busy ZooKeeper to Gopherwood and back, several times.
func TestRoundTrips(t *testing.T) {
	needRoundTrips(t)
	theirs, ours := largeEnsembles(t, nil, nil, nil)
	plain := access{theirs: theirs.Connect(), ours: ours.Connect(), acl: zk.OpenACL()}
	roundTrips(t, theirs, ours, plain, setting(t, roundTripsVariable, 0))
}

func needRoundTrips(t *testing.T) {
	t.Helper()
	need(t)
	if os.Getenv(roundTripsVariable) == "" {
		t.Skip("round trips at full size run with `make migrate-round-trips`")
	}
}

// setting is a positive number from the environment.
func setting(t *testing.T, name string, fallback int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return fallback
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s=%s: want a positive number", name, text)
	}
	return n
}

// largeEnsembles prepares three ZooKeepers and three followers, with ZooKeeper's usual tick, and starts none of them.
func largeEnsembles(t *testing.T, theirConfig, theirEnv, ourConfig []string) (theirs, ours *ensemble.Ensemble) {
	const tickMs = 2000
	o := handingOver("3.9.5")
	o.TickMs = tickMs
	o.Env = append([]string{"_JAVA_OPTIONS=-Xmx2g " + timelineLogging}, theirEnv...)
	o.Config = slices.Concat(o.Config, []string{"snapCount=100000", "preAllocSize=65536"}, theirConfig)
	theirs = ensemble.New(t, o)

	o = ourOptions(3)
	o.TickMs = tickMs
	o.Config = slices.Concat(o.Config, []string{"follow=" + theirs.Connect()}, ourConfig)
	return theirs, ensemble.New(t, o)
}

// roundTrips starts both ensembles, fills ZooKeeper, and goes there and back under load.
func roundTrips(t *testing.T, theirs, ours *ensemble.Ensemble, a access, trips int) {
	nodes, sessions := setting(t, "GOPHERWOOD_MIGRATE_ZNODES", 500_000), setting(t, "GOPHERWOOD_MIGRATE_SESSIONS", 2000)
	startAll(t, theirs)
	fill(t, theirs.Connect(), nodes, 0)
	before := filledNodes(wholeTree(t, theirs.Servers[0]))
	if len(before) < nodes {
		t.Fatalf("%d znodes were made of %d; ask for a multiple of 1000", len(before), nodes)
	}
	startAll(t, ours)
	followed(t, ours)
	c := startCrowd(t, a, sessions)
	t.Logf("FIGURE %d znodes, %d sessions, %d of them writing", len(before), sessions, len(c.writers))

	c.step(t, "following", func() {})
	for trip := 1; trip <= trips; trip++ {
		pauses := c.step(t, fmt.Sprintf("switch %d", trip), func() {
			run(t, "migrate", "switch", "--admin", admins(ours), "--zookeeper-auth", "digest:"+string(super.Auth))
			standingBy(t, ours, 3)
		})
		logTimeline(t, pauses, theirs, ours)
		pauses = c.step(t, fmt.Sprintf("back %d", trip), func() {
			run(t, "migrate", "back", "--admin", admins(ours))
			followed(t, ours)
		})
		logTimeline(t, pauses, theirs, ours)
		startAll(t, theirs) // a designated leader that was too slow waits for followers until initLimit
	}
	logTimeline(t, c.step(t, "ZooKeeper's own failover", func() { failOver(t, theirs) }), theirs, ours)
	// Under load, the killed server could get a fuzzy snapshot from its leader, and would count wrong digests.
	c.stopWriting(t)
	startAll(t, theirs)
	nothingLost(t, before, theirs, ours)
	c.wantSessions(t, "at the end")
}

// failOver kills ZooKeeper's leader, and waits for the next. A rollback cannot be faster than that election.
func failOver(t *testing.T, theirs *ensemble.Ensemble) {
	t.Helper()
	leader, err := theirs.Leader()
	if err == nil {
		leader.Kill()
		_, err = theirs.Leader()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func startAll(t *testing.T, e *ensemble.Ensemble) {
	t.Helper()
	if err := e.StartAll(); err != nil {
		t.Fatal(err)
	}
}

// nothingLost wants ZooKeeper's leader to have the znodes from before unchanged, and Gopherwood to show the same tree.
// The servers within each ensemble compare their digests themselves.
func nothingLost(t *testing.T, before []node, theirs, ours *ensemble.Ensemble) {
	t.Helper()
	leader, err := theirs.Leader()
	if err != nil {
		t.Fatal(err)
	}
	after := wholeTree(t, leader)
	report(t, compareTrees(before, filledNodes(after)))
	report(t, compareTrees(after, wholeTree(t, ours.Servers[0])))
	for _, s := range theirs.Servers {
		if err := digestMismatches(s); err != nil {
			t.Error(err)
		}
	}
}

func wholeTree(t *testing.T, s *ensemble.Server) []node {
	t.Helper()
	nodes, err := readTree(t.Context(), s.Addr())
	if err != nil {
		t.Fatalf("read the tree of server %d: %v", s.ID, err)
	}
	return nodes
}

// filledNodes are those that fill has made.
func filledNodes(all []node) []node {
	return slices.DeleteFunc(slices.Clone(all), func(n node) bool { return !strings.HasPrefix(n.Path, "/size") })
}

// access is how clients reach both ensembles.
type access struct {
	theirs, ours string // connection strings
	options      client.Options
	acl          []zk.ACL // of the clients' znodes
}

// groups are the servers that the sessions know, in turn.
var groups = [...]string{"old servers", "new servers", "both"}

// connect opens session number i, with a timeout that is common in production.
func (a access) connect(t *testing.T, i int) (*client.Client, error) {
	a.options.SessionTimeout = 30 * time.Second
	return client.Connect(t.Context(), []string{a.theirs, a.ours, a.theirs + "," + a.ours}[i%len(groups)], a.options)
}
