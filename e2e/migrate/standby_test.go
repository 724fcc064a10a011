package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

// TestStandby has ZooKeepers follow the ensemble that has taken over from them, with clients on both sides, while leaders die.
func TestStandby(t *testing.T) {
	need(t)
	for _, version := range []string{"3.5.10", "3.9.5"} {
		t.Run(version, func(t *testing.T) { testStandby(t, version) })
	}
}

// setServers gives a ZooKeeper other server.N lines.
func setServers(s *ensemble.Server, lines string) error {
	config := filepath.Join(s.Dir, "zoo.cfg")
	text, err := os.ReadFile(config)
	if err != nil {
		return err
	}
	var b strings.Builder
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "server.") {
			b.WriteString(line)
		}
	}
	return os.WriteFile(config, []byte(b.String()+lines), 0o644)
}

// standingBy waits until so many ZooKeepers follow.
func standingBy(t *testing.T, ours *ensemble.Ensemble, n int) {
	t.Helper()
	statusPoll.NoError(t, fmt.Sprint(n, " ZooKeepers follow"), func() error {
		s, follow := moveStatus(t, ours), 0
		for _, z := range s.Standby {
			if z.Follows {
				follow++
			}
		}
		return poll.Expect(follow == n, "%+v", s)
	})
}

// takenOver is an ensemble that has taken over from ZooKeepers by stopping them.
func takenOver(t *testing.T, theirs *ensemble.Ensemble) *ensemble.Ensemble {
	t.Helper()
	ours := followers(t, theirs, 3)
	followed(t, ours)
	j := newJanitor(t, theirs)
	run(t, "migrate", "switch", "--by-stopping", "--admin", admins(ours), "--stop-command", j.command("stop"), "--start-command", j.command("start"))
	return ours
}

func testStandby(t *testing.T, version string) {
	theirs := ensemble.Start(t, options(version, 3))
	ours := takenOver(t, theirs)
	run(t, "migrate", "status", "--admin", admins(ours))
	s := moveStatus(t, ours)
	for _, z := range theirs.Servers {
		if err := setServers(z, s.Lines); err != nil {
			t.Fatal(err)
		}
		if err := z.Start(); err != nil {
			t.Fatal(err)
		}
	}
	standingBy(t, ours, 3)
	run(t, "migrate", "status", "--admin", admins(ours))

	g := group{servers: theirs.Connect()}
	g.tell(t, "to the standby")
	g.clients = survivors(t, g.servers, watched)
	writers := startWriters(t, g.servers)
	g.stay(t, "at the standby")
	for range 3 {
		killLeaders(t, 2*time.Second, ours)
	}
	standingBy(t, ours, 3)
	g.stay(t, "still at the standby")
	g.servers = ours.Connect()
	ended(t, connect(t, g.servers), writers, version+" at the standby while three leaders died")
	follow(t, ours, theirs)
}

// follow waits until ZooKeepers that follow show what the ensemble has.
func follow(t *testing.T, ours, theirs *ensemble.Ensemble) {
	t.Helper()
	followAfter(t, ours, theirs, nil)
}

// followAfter is follow for servers that have already counted some digest mismatches.
func followAfter(t *testing.T, ours, theirs *ensemble.Ensemble, mismatches map[*ensemble.Server]int) {
	t.Helper()
	for _, z := range theirs.Servers {
		what := fmt.Sprintf("ZooKeeper's server %d shows the same", z.ID)
		poll.Options{Timeout: 20 * time.Second, Interval: 200 * time.Millisecond}.NoError(t, what, func() error {
			differences, err := compare(t.Context(), ours.Servers[0], z) // each time: sessions of clients that have gone end late
			return poll.Expect(err == nil && len(differences) == 0,
				"%v\n%v", err, differences[:min(len(differences), 10)])
		})
		if err := digestMismatchesBeyond(z, mismatches[z]); err != nil {
			t.Error(err)
		}
	}
}
