package migrate

import (
	"bufio"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/test/poll"
)

// victims are processes of each kind that may die while the say moves.
var victims = map[string]func(theirs, ours *ensemble.Ensemble) (*ensemble.Server, error){
	"their leader":   func(theirs, _ *ensemble.Ensemble) (*ensemble.Server, error) { return theirs.Leader() },
	"their follower": func(theirs, _ *ensemble.Ensemble) (*ensemble.Server, error) { return follower(theirs) },
	"our leader":     func(_, ours *ensemble.Ensemble) (*ensemble.Server, error) { return ours.Leader() },
	"our follower":   func(_, ours *ensemble.Ensemble) (*ensemble.Server, error) { return follower(ours) },
}

func follower(e *ensemble.Ensemble) (*ensemble.Server, error) {
	leader, err := e.Leader()
	for _, s := range e.Servers {
		if s != leader {
			return s, err
		}
	}
	return nil, err
}

// TestHandoverKilled kills one process of each kind at any moment of a handover: it is done, or has never begun.
func TestHandoverKilled(t *testing.T) {
	need(t)
	for round := range rounds() {
		for _, name := range slices.Sorted(maps.Keys(victims)) {
			t.Run(fmt.Sprintf("%s %d", name, round), func(t *testing.T) {
				theirs, ours := sideBySide(t, "3.9.5")
				victim, err := victims[name](theirs, ours)
				if err != nil {
					t.Fatal(err)
				}
				writers := append(startWriters(t, theirs.Connect()), startWriters(t, ours.Connect())...)
				movedThough(t, ours, victim, "leading", "ready to vote", "migrate", "switch", "--zookeeper-auth", "digest:"+string(super.Auth))
				standingBy(t, ours, 3)
				falseAlarms := mismatchesAfterRestart(t, theirs, victim)
				ended(t, connect(t, ours.Connect()), writers, "there")
				followAfter(t, ours, theirs, falseAlarms)
			})
		}
	}
}

// mismatchesAfterRestart returns the digest mismatches that a restarted ZooKeeper server has counted so far. It may have
// caught up from a fuzzy snapshot of ZooKeeper's leader, and then counts the transactions that the snapshot already
// contains. A server that has really diverged goes on counting.
func mismatchesAfterRestart(t *testing.T, theirs *ensemble.Ensemble, restarted *ensemble.Server) map[*ensemble.Server]int {
	t.Helper()
	if !slices.Contains(theirs.Servers, restarted) {
		return nil
	}
	n, err := countDigestMismatches(restarted)
	if err != nil {
		t.Fatal(err)
	}
	return map[*ensemble.Server]int{restarted: n}
}

// TestBackKilled does the same on the way back.
func TestBackKilled(t *testing.T) {
	need(t)
	for round := range rounds() {
		for _, name := range slices.Sorted(maps.Keys(victims)) {
			t.Run(fmt.Sprintf("%s %d", name, round), func(t *testing.T) {
				theirs, ours := sideBySide(t, "3.9.5")
				run(t, "migrate", "switch", "--admin", admins(ours), "--zookeeper-auth", "digest:"+string(super.Auth))
				standingBy(t, ours, 3)
				victim := theirs.Servers[rand.IntN(3)] // none of them leads now
				if !strings.HasPrefix(name, "their") {
					var err error
					if victim, err = victims[name](theirs, ours); err != nil {
						t.Fatal(err)
					}
				}
				writers := append(startWriters(t, theirs.Connect()), startWriters(t, ours.Connect())...)
				movedThough(t, ours, victim, "following", "", "migrate", "back")
				ended(t, connect(t, theirs.Connect()), writers, "back")
				alike(t, theirs, ours)
			})
		}
	}
}

// movedThough runs a command that moves the say, kills a server for a second soon after a line of its output, or after it has
// started, and wants the state in the end. If nothing has changed the command is repeated, as it says.
func movedThough(t *testing.T, ours *ensemble.Ensemble, victim *ensemble.Server, state, line string, args ...string) {
	t.Helper()
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	after := time.Duration(rand.IntN(400)) * time.Millisecond
	kill := func() {
		time.Sleep(after)
		victim.Kill()
		t.Logf("killed after %v", after)
		time.Sleep(time.Second)
		if err := victim.Start(); err != nil {
			t.Error(err)
		}
	}
	once := func(then func()) {
		cmd := exec.Command(binary, append(args, "--admin", admins(ours), "--timeout", "30s")...)
		cmd.Dir = t.TempDir() // for the backup that migrate back writes
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		if line == "" {
			then()
		}
		for lines := bufio.NewScanner(out); lines.Scan(); {
			t.Log(lines.Text())
			if line != "" && strings.Contains(lines.Text(), line) {
				then()
			}
		}
		t.Log("the command has ended: ", cmd.Wait())
	}
	once(kill)
	poll.Options{Timeout: 90 * time.Second, Interval: statusPoll.Interval}.NoError(t, "state "+state, func() error {
		s := moveStatus(t, ours)
		if s.State == state && (state == "leading" || s.Follows) {
			return nil
		}
		if unchanged(s, state) {
			t.Log("nothing has changed; once more")
			once(func() {})
		}
		return fmt.Errorf("%+v", s)
	})
}

func unchanged(s adminserver.Migration, state string) bool {
	if state == "leading" {
		return s.State == "following" && s.Follows && !s.InDoubt
	}
	return s.State == "leading" && len(s.Standby) == 3
}
